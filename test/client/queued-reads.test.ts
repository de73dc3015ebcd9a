/** Reads among one client's waiting writes to a key run in their round, on real nodes that run on a virtual clock. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { NodePool } from '../../src/client/transport/node-pool.ts';
import { AccessRig } from '../service/access/rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';
import { onWrites } from './on-writes.ts';

const PAIRS = 40;
const NUMBERS = Array.from({ length: PAIRS }, (_, i) => i + 1);

/** Calls `write` and `read` in turn without awaiting them. @returns the results of the reads, and the codes of all definite errors. */
async function alternate(
  cluster: Cluster,
  write: (n: number) => Promise<unknown>,
  read: (n: number) => Promise<unknown>,
) {
  const startMs = cluster.clock.monotonicMs();
  const codeOf = (error: KvError) => (error.definite ? error.code : error);
  const calls = NUMBERS.map((n) => Promise.all([write(n).catch(codeOf), read(n).catch(codeOf)]));
  const pairs = await cluster.until(Promise.all(calls));
  return {
    writes: pairs.map(([written]) => written),
    reads: pairs.map(([, found]) => found),
    tookMs: cluster.clock.monotonicMs() - startMs,
  };
}

t.test('calls that alternate between writing and reading share round trips', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster, 'library', { db: 3 });
  const apart = await alternate(
    cluster,
    () => kv.increment('apart'),
    () => kv.get('apart', { r: 2 }),
  );
  const counter = await alternate(
    cluster,
    () => kv.increment('n'),
    () => kv.get('n'),
  );
  const hash = await alternate(
    cluster,
    (n) => kv.hashSet('h', { f: `${n}` }),
    () => kv.hashGet('h', 'f'),
  );
  for (const { reads } of [apart, counter, hash]) t.strictSame(reads, NUMBERS.map(String));
  for (const { tookMs } of [counter, hash])
    t.ok(
      tookMs < apart.tookMs / 5,
      `${tookMs} ms, and ${apart.tookMs} ms with reads that have their own quorum`,
    );

  const absent = await alternate(
    cluster,
    () => kv.getAndDelete('none'),
    () => kv.getBuffer('none'),
  );
  t.strictSame(absent.reads, Array(PAIRS).fill(null));
  const redis = await alternate(
    cluster,
    () => kv.increment('redis'),
    () => kv.command('GETEX', 'redis'),
  );
  t.strictSame(redis.reads, NUMBERS.map(String), 'a writing command that only reads');
});

t.test('a read that is too long for a receipt keeps its place', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const text = await alternate(
    cluster,
    () => kv.append('s', 'x'.repeat(100)),
    async () => (await kv.get('s'))!.length / 100,
  );
  t.strictSame(text.reads, NUMBERS);
  const list = await alternate(
    cluster,
    () => kv.listPush('l', ['x'.repeat(5000)]),
    async () => (await kv.listRange('l', 0, -1)).length,
  );
  t.strictSame(list.reads, NUMBERS);
});

for (const bytes of [1, 100]) {
  t.test(`a read whose reply is lost does not see later writes of ${bytes} bytes`, async (t) => {
    const cluster = await Cluster.formed();
    const kv = await connected(cluster);
    for (const cutAt of [3, 12, 25, 40]) {
      const key = `cut at ${cutAt}`;
      const node = (await cluster.until(kv.owners(key))).owners[0]!.name;
      let isCut = false;
      const restore = onWrites((count) => {
        if (count !== cutAt) return;
        cluster.network.cut('library', node);
        isCut = true;
      });
      const { reads } = await alternate(
        cluster,
        () => kv.append(key, 'x'.repeat(bytes)),
        async () => (await kv.get(key))!.length / bytes,
      ).finally(restore);
      t.strictSame([reads, isCut], [NUMBERS, true], key);
      cluster.heal();
      await cluster.run(4000);
    }
  });
}

t.test('a read that no write follows starts over if its receipt is gone', async (t) => {
  const cluster = await Cluster.formed();
  const [kv, other] = [await connected(cluster), await connected(cluster, 'other')];
  const node = (await cluster.until(kv.owners('k'))).owners[0]!.name;
  const first = kv.get('k').then(() => cluster.network.cut('library', node));
  const [increment, last] = [kv.increment('k').catch((error: KvError) => error.definite), kv.get('k')];
  await cluster.until(first);
  await cluster.run(5);
  await cluster.until(other.set('k', '50'));
  t.strictSame(await cluster.until(Promise.all([increment, last])), [false, '50']);
});

t.test('reads leave room for the receipt of another client’s write', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const readers = [
    await connected(cluster, 'b'),
    await connected(cluster, 'c'),
    await connected(cluster, 'd'),
  ];
  await cluster.until(kv.hashSet('h', { doc: 'x'.repeat(990) }));
  const node = (await cluster.until(kv.owners('h'))).owners[0]!.name;
  const restore = onWrites(() => void cluster.network.cut('library', node));
  const sum = kv.command('HINCRBY', 'h', 'n', 1);
  await cluster.run(10).finally(restore);
  const bursts = readers.map((reader) => [
    reader.command('HLEN', 'h'),
    ...NUMBERS.slice(0, 16).flatMap(() => [
      reader.command('HINCRBY', 'h', 'm', 1),
      reader.hashGet('h', 'doc'),
    ]),
  ]);
  t.equal((await cluster.until(Promise.all([sum, ...bursts.flat()])))[0], 1);
});

t.test('a read keeps a default quorum that is no majority', async (t) => {
  const cluster = await Cluster.formed({ options: { readQuorum: 3, writeQuorum: 1 } });
  const kv = await connected(cluster);
  await cluster.until(kv.set('k', 'old', { w: 3 }));
  cluster.crash((await cluster.until(kv.owners('k'))).owners[2]!.name);
  const read = async () => {
    const calls = [
      kv.exists('k', { r: 1 }),
      kv.persist('k'),
      kv.get('k').catch((error: KvError) => error.code),
    ];
    return (await cluster.until(Promise.all(calls)))[2];
  };
  t.equal(await read(), 'QUORUM_UNAVAILABLE');
  const { get } = Object.getOwnPropertyDescriptor(NodePool.prototype, 'config')!;
  t.teardown(
    patch(NodePool.prototype, {
      get config() {
        return { ...get!.call(this), readQuorum: 0 };
      },
    }),
  );
  t.equal(await read(), 'QUORUM_UNAVAILABLE', 'also if the client has not learned of it');
});

t.test('a read follows the writes that wait for a blocked client', async (t) => {
  const cluster = await Cluster.formed();
  const [kv, reader] = [await connected(cluster), await connected(cluster, 'reader')];
  await cluster.until(Promise.all(NUMBERS.map((n) => kv.command('XADD', 'log', `${n}-0`, 'f', 'v'))));
  const waiting = reader.streamRead('log', { after: '99-0', waitMs: 5000 });
  await cluster.run(100);
  const { reads } = await alternate(
    cluster,
    (n) => kv.command('XDEL', 'log', `${n}-0`),
    () => kv.command('XLEN', 'log'),
  );
  t.strictSame(
    reads,
    NUMBERS.map((n) => PAIRS - n),
  );
  t.strictSame(await cluster.until(waiting), []);
});

t.test('a read that fails leaves the writes around it', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('app', 'on >p +@all ~both:* %R~read:* %W~write:*');
  const kv = await connected(rig.cluster, 'app', { username: 'app', password: 'p' });
  const outcomes = async (key: string, read: () => Promise<unknown>) => {
    const { writes, reads } = await alternate(rig.cluster, () => kv.append(key, 'x'), read);
    return [writes, reads];
  };
  const always = (result: unknown) => Array(PAIRS).fill(result);
  t.strictSame(await outcomes('both:', () => kv.hashGet('both:', 'f')), [NUMBERS, always('WRONG_TYPE')]);
  t.strictSame(await outcomes('write:', () => kv.get('write:')), [NUMBERS, always('PERMISSION_DENIED')]);
  t.strictSame(await outcomes('read:', () => kv.get('read:')), [always('PERMISSION_DENIED'), always(null)]);
});

t.test('below feature level 12, a read takes a round trip of its own', async (t) => {
  const cluster = await Cluster.formed({ options: { holdFeatureLevel: true } });
  const kv = await connected(cluster);
  const plain = await alternate(
    cluster,
    () => kv.increment('apart'),
    () => kv.get('apart', { r: 2 }),
  );
  const { reads, tookMs } = await alternate(
    cluster,
    () => kv.increment('n'),
    () => kv.get('n'),
  );
  t.strictSame(reads, NUMBERS.map(String));
  t.ok(tookMs > plain.tookMs / 2, `${tookMs} and ${plain.tookMs} ms`);
});
