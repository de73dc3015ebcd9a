/** Space reports on virtual clusters, with limits so low that a few thousand keys are sampled. */
import t, { type Test } from 'tap';
import { withGrowth } from '../../../cli/text/space-text.ts';
import type { SpaceReport } from '../../../src/wire/requests/space.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { AccessRig, PASSWORD } from '../../service/access/rig.ts';
import type { ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const surveyLimits = { exactKeys: 400, sampleKeys: 250 };

async function start(options: ClusterOptions) {
  const rig = await HttpRig.formed({ ...options, options: { surveyLimits, ...options.options } });
  const { cluster } = rig;
  const redis = await RespClient.connect(cluster, 'a');
  const write = async (count: number, command: (i: number) => string) => {
    await cluster.until(redis.pipeline(Array.from({ length: count }, (_, i) => command(i).split(' '))));
    // The third replica may lag behind the reply.
    await cluster.run(100);
  };
  const space = async (query = '') => (await rig.ask(`GET /v1/space?${query}`)).json() as SpaceReport;
  const usage = async (key: string) => Number(/\d+/.exec(await redis.run('MEMORY', 'USAGE', key)));
  return { rig, cluster, redis, write, space, usage };
}

function rowsOf({ prefixes }: SpaceReport): string[] {
  return prefixes.map(
    ({ db, prefix, prefixBase64, keys, keysWithoutTtl, isExact }) =>
      `${db} ${prefix ?? prefixBase64} ${isExact ? `${keysWithoutTtl}/${keys}` : '~'}`,
  );
}

function isNear(t: Test, found: number, wanted: number): void {
  t.ok(Math.abs(found - wanted) < 0.2 * wanted, `${found} is near ${wanted}`);
}

await t.test('one cluster, as it fills', async (t) => {
  const { rig, cluster, redis, write, space, usage } = await start({});

  await t.test('a small store is exact in all databases, without deleted and expired keys', async (t) => {
    t.matchStrict((await space()).total, { keys: 0, isExact: true });
    await redis.lines('SET gone:1 v', 'DEL gone:1', 'SET past:1 v PX 1', `SET blob ${'v'.repeat(70_000)}`);
    await rig.ask('PUT /v1/kv/%FF:1?db=3', { body: 'v' });
    await write(30, (i) => `SET cart:${i % 2}/${i} v${i < 10 ? '' : ' EX 9999'}`);
    const report = await space();
    t.strictSame(rowsOf(report), ['0  1/1', '0 cart: 10/30', '3 /zo= 1/1']);
    t.strictSame(report.largest[0], { db: 0, key: 'blob', type: 'string', bytes: await usage('blob') });
    t.strictSame(rowsOf(await space('prefix=cart:')), ['0 cart:0/ 5/15', '0 cart:1/ 5/15']);
    t.strictSame(rowsOf(await space('db=3&delimiter=.')), ['3  1/1']);
    t.matchStrict(await space('limit=1'), { rest: { keys: 31 }, total: { keys: 32, isExact: true } });
  });

  await t.test('a sample counts a large stream once, and leaves small prefixes exact', async (t) => {
    const client = cluster.client('a');
    await cluster.until(
      Promise.all(
        Array.from({ length: 2400 }, (_, i) => client.set(`session:${i}:data`, 'v', { ttlMs: 1e7 })),
      ),
    );
    await write(30, () => `XADD session:z * f ${'v'.repeat(10_000)}`);
    const [report, bytes] = [await space(), await usage('session:z')];
    t.strictSame(rowsOf(report), ['0 session: ~', '0  1/1', '0 cart: 10/30', '3 /zo= 1/1']);
    t.strictSame(report.largest[0], { db: 0, key: 'session:z', type: 'stream', bytes });
    t.matchStrict(report.prefixes[0], { keysWithoutTtl: 1, bytesWithoutTtl: bytes });
    isNear(t, report.total.keys, 2433);
    t.ok(report.measuredKeys < 1000, `measured ${report.measuredKeys} keys`);
    t.equal(report.warnings.length, 0);
    const inner = await space('prefix=session:');
    t.strictSame(
      inner.prefixes.filter(({ keys }) => keys !== 1),
      [],
      'no folder is a multiplied key',
    );
    isNear(t, inner.rest.keys, 2400);
  });

  await t.test('only the prefix that was written grows', async (t) => {
    const before = await space();
    await write(20, (i) => `SET leak:${i} v`);
    const grown = withGrowth(await space(), before).prefixes.filter(({ growth }) => growth?.bytes !== 0);
    t.strictSame(
      grown.map(({ prefix, growth }) => [prefix, growth?.keys]),
      [['leak:', 20]],
    );
  });

  await t.test('listings have the sizes of values on request', async (t) => {
    const sizes = async (path: string) =>
      (await rig.ask(`GET /v1/${path}`)).text.match(/(?<="valueBytes":)\d+/g)?.map(Number);
    t.strictSame(await sizes('keys?delimiter=:&sizes=true'), [70_000]);
    t.strictSame(await sizes('kv?db=3&sizes=true'), [1]);
    isNear(t, (await sizes('keys?prefix=session:z&sizes=true'))![0]!, 300_000);
    t.equal(await sizes('keys?delimiter=:'), undefined);
  });

  await t.test('a large string among sampled keys counts once', async (t) => {
    await write(1, () => `SET session:y ${'v'.repeat(20_000)}`);
    const bytesWithoutTtl = (await usage('session:y')) + (await usage('session:z'));
    t.matchStrict((await space()).prefixes[0], { keysWithoutTtl: 2, bytesWithoutTtl });
  });

  await t.test('other replicas answer for a member that is down, or freezes', async (t) => {
    cluster.crash('b');
    await cluster.run(100);
    cluster.pause('c');
    t.matchStrict(await space('prefix=cart:&db=0'), {
      total: { keys: 30, isExact: true },
      warnings: [/^b was left out: it is down or unreachable; other/, /^c was left out/],
    });
  });
});

await t.test('keys without a live replica are reported as missing', async (t) => {
  const { cluster, write, space } = await start({ options: { replicas: 1 } });
  await write(60, (i) => `SET k:${i} v`);
  t.strictSame(rowsOf(await space()), ['0 k: 60/60']);
  cluster.crash('c');
  const report = await space();
  t.matchStrict(report, {
    total: { isExact: false },
    warnings: [/^c was/, /^about 3\d\.\d % of the keys are missing/],
  });
  t.ok(report.total.keys < 60);
});

await t.test('a user learns nothing of keys and databases that it may not read', async (t) => {
  const { http: rig, cluster } = await AccessRig.formed({ nodes: ['a'] });
  const redis = await RespClient.connect(cluster, 'a');
  await redis.lines(
    `AUTH ${PASSWORD}`,
    'SET cart:1 v',
    'SELECT 3',
    'SET cart:2 v',
    'ACL SETUSER shop on >password ~cart:* +scan',
  );
  const headers = { authorization: `Basic ${btoa('shop:password')}` };
  const ask = (query: string) => rig.ask(`GET /v1/space?${query}`, { headers });
  for (const query of ['', 'prefix=cart', 'prefix=cart:&db=3'])
    t.equal((await ask(query)).status, 403, query);
  t.matchStrict((await ask('prefix=cart:')).json(), { total: { keys: 1 }, warnings: [/only database 0/] });
});
