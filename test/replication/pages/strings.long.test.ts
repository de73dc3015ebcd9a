/** A paged string looks like a plain one through every interface, also on a node that does not store it. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { holdsPagedString } from '../../../src/version/record.ts';
import { kvcli } from '../../cli/virtual-kvcli.ts';
import { show } from '../../clients/resp-reply.ts';
import { openLibrary } from '../../simulation/port.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { setCapacity } from '../../support/capacity.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const TEXT = Array.from({ length: 200 }, (_, i) => `${i}.`).join('');
const VALUE = `${TEXT}!`;

/** The same bytes under `paged` and under `plain`. */
async function twins(options: ClusterOptions = {}) {
  const nodes = ['a', 'b', 'c', 'd'];
  const cluster = await Cluster.formed({
    nodes,
    ...options,
    options: { pageBytes: 16, ...options.options },
  });
  const redis = await RespClient.connect(cluster, 'a');
  const reset = () =>
    redis.lines('FLUSHALL', `SET paged ${TEXT}`, 'APPEND paged !', `SET plain ${VALUE}`, 'SET small s');
  const isPaged = async (key: string) => {
    await cluster.run(100);
    return cluster.names.some((name) =>
      holdsPagedString(cluster.storedBytes(name, key) ?? new Uint8Array(17)),
    );
  };
  await reset();
  const stranger = cluster.names.find((name) => cluster.storedBytes(name, 'paged') === undefined)!;
  return { cluster, redis, reset, isPaged, stranger };
}

const COMMANDS =
  `GET k; MGET k; MGET small k k none; EXISTS k small; TYPE k; STRLEN k; OBJECT ENCODING k; GETRANGE k 100 300
  GETDEL k; GETEX k EX 100; GETSET k new; SET k new GET; SET k new IFEQ ${VALUE}; DELIFEQ k ${VALUE}; INCR k; PFADD k a; PFCOUNT k small
  PFMERGE other k; LCS k small; BITOP NOT other k; BITCOUNT k; BITPOS k 0; EXPIRE k 100; RENAME k other; COPY k other; MOVE k 1; DEL k
  LPUSH k a; HGET k a; SUNION k; ZUNION 1 k; BLPOP k 0.01; XREAD STREAMS k 0; SORT k; SSCAN k 0; GEOSEARCH k FROMLONLAT 0 0 BYRADIUS 1 m
  SETBIT k 9000 1; SETRANGE k 500 abc; BITFIELD k INCRBY u16 801 7; APPEND k more`
    .split(/\s*[;\n]\s*/)
    .map((line) => line.split(' '));

for (const form of ['alone', 'in MULTI', 'in a script', 'in a strict pipeline'])
  t.test(`Redis commands ${form}`, async (t) => {
    const { cluster, reset, stranger } = await twins(
      form.includes('strict') ? { options: { redisPipeline: 'strict' } } : {},
    );
    const redis = await RespClient.connect(cluster, stranger);
    const repliesTo = async (words: string[], key: string) => {
      await reset();
      const command = words.map((word) => (word === 'k' ? key : word));
      const script = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...command];
      const sent =
        form === 'in MULTI' ? [['MULTI'], command, ['EXEC']] : [form === 'in a script' ? script : command];
      const replies = await cluster.until(
        redis.pipeline([['GET', key], ...sent, ['GET', key], ['GET', 'other']]),
      );
      return replies.map((reply) => show(reply!).replace(key, 'k'));
    };
    for (const words of COMMANDS)
      t.strictSame(
        await repliesTo(words, 'paged'),
        await repliesTo(words, 'plain'),
        words.join(' ').slice(0, 40),
      );
  });

t.test('only an edit pages a string, and a SET makes it plain again', async (t) => {
  const { redis, isPaged } = await twins();
  t.strictSame([await isPaged('paged'), await isPaged('plain')], [true, false]);
  await redis.lines(
    'APPEND small s',
    `SET paged ${VALUE}`,
    'MULTI',
    'SETBIT plain 3 1',
    'SETBIT far 80000 1',
    'EXEC',
  );
  const states = [];
  for (const key of ['small', 'paged', 'plain', 'far']) states.push(await isPaged(key));
  t.strictSame(states, [false, false, true, true]);
});

t.test('the library, kvcli, scans, SORT and backups see the bytes', async (t) => {
  const { cluster, redis, stranger } = await twins();
  const client = await cluster.until(openLibrary(cluster, new SeededRandom(1), 'library'));
  const texts = async () => {
    const scanned = [];
    for await (const { value } of client.scan({ prefix: 'paged', values: true })) scanned.push(value);
    return [
      await client.get('paged'),
      await client.get('paged', { r: 1 }),
      (await client.getAny('paged'))!.value,
      (await client.getMany(['paged', 'small']))[0],
      ...scanned,
      await client.transaction((tx) => tx.get('paged')),
    ].map((bytes) => Buffer.from(bytes as string | Uint8Array).toString());
  };
  t.strictSame(await cluster.until(texts()), Array(6).fill(VALUE));
  t.equal(await cluster.until(client.exists('paged')), true);
  await t.rejects(cluster.until(client.readParts('paged')), { code: 'WRONG_TYPE' });
  await cluster.until(client.close());
  for (const command of ['get paged', 'export', 'list --values', 'scan --values'])
    t.matchStrict(
      (await kvcli(cluster, stranger, ...command.split(' '))).text,
      /198\.199\.!|paged +.*0\.1\.2\./,
      command,
    );
  t.matchStrict(
    await redis.lines('SCAN 0 TYPE string MATCH pag* COUNT 9999', 'RPUSH l ged', 'SORT l BY nosort GET pa*'),
    [/paged/, ':1', /0\.1\.2\./],
  );
  t.equal((await (await new BackupClient(cluster, stranger).begin()).read()).get('paged'), VALUE);
});

t.test('a full node refuses to fill a hole, because that adds pages', async (t) => {
  const { cluster, redis } = await twins({ nodes: ['a', 'b', 'c'] });
  await redis.run('SETBIT', 'sparse', '800000', '1');
  for (const name of cluster.names) setCapacity(cluster, name, 2);
  await cluster.run(2000);
  t.matchStrict(await redis.lines('SETBIT sparse 8000 1', 'SETBIT sparse 800000 0'), [/^-OOM/, ':1']);
});
