/** DUMP and RESTORE on a virtual cluster. `test/clients/differential-dump.test.ts` compares them with Redis. */
import t from 'tap';
import { Space } from '../../../src/storage/space/space.ts';
import { wordsOf } from '../../cli/migration/rig.ts';
import { show } from '../../clients/resp-reply.ts';
import { RECORDED_PAYLOADS } from '../../rdb/recorded-payloads.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { pipeline } from './pubsub-rig.ts';
import { SecuredRig } from './secured-rig.ts';

async function start(options: ClusterOptions = { nodes: ['a'] }) {
  const cluster = await Cluster.formed(options);
  cluster.network.pieceBytesMax = 0;
  const client = await RespClient.connect(cluster, 'a');
  const ask = async (...words: readonly (string | Uint8Array)[]) =>
    (await cluster.until(client.ask(...words)))!;
  async function dump(key: string): Promise<Buffer> {
    const reply = await ask('DUMP', key);
    if (reply.kind !== 'bulk') throw new Error(show(reply));
    return reply.bytes;
  }
  return { cluster, client, ask, dump };
}

const versionOf = (payload: Buffer) => payload.readUInt16LE(payload.length - 10);
const { cluster, client, ask, dump } = await start();

t.test('the payloads of other servers restore, and so do their dumps', async (t) => {
  for (const { name, reads, replies, payload } of RECORDED_PAYLOADS)
    for (const round of ['recorded', 'dumped']) {
      const status = await client.run(
        'RESTORE',
        'k',
        '0',
        round === 'dumped' ? await dump('k') : payload,
        'REPLACE',
      );
      const words: string[] = [];
      for (const read of reads) words.push(...wordsOf(await ask(...read)));
      t.strictSame([status, words.join(' ').replace('$-1', 'nil')], ['+OK', replies], `${name}, ${round}`);
    }
});

t.test('a payload has the lowest version that holds its value', async (t) => {
  for (const [version, ...lines] of [
    [6, 'SET k 1'],
    [6, 'ZADD k 0.1 a'],
    [12, 'HSET k a 1', 'HEXPIRE k 100 FIELDS 1 a'],
    [6, 'HSET k a 1', 'HEXPIRE k 100 FIELDS 1 a', 'HPERSIST k FIELDS 1 a'],
    [9, 'XADD k 1 a 1'],
    [9, 'XADD k 1 a 1', 'XGROUP CREATE k g 0', 'XREADGROUP GROUP g c STREAMS k >'],
    [10, 'XADD k 1 a 1', 'XGROUP CREATE k g 0'],
    [10, 'XADD k 1 a 1', 'XTRIM k MAXLEN 0'],
  ] as const) {
    await client.lines('DEL k', ...lines);
    t.equal(versionOf(await dump('k')), version, lines.join('; '));
  }
});

t.test('RESTORE drops expired fields, and announces only what it changes', async (t) => {
  await client.lines('DEL k', 'HSET k b 1 a 2', 'HPEXPIRE k 1000 FIELDS 1 b', 'HPEXPIRE k 3000 FIELDS 1 a');
  const payload = await dump('k');
  const listener = await RespClient.connect(cluster, 'a');
  await client.lines('DEL k', 'CONFIG SET notify-keyspace-events Kgn');
  await listener.run('SUBSCRIBE', '__keyspace@0__:k');
  await cluster.run(1500);
  await client.run('RESTORE', 'k', '0', payload);
  t.strictSame(await client.lines('HKEYS k', 'HPERSIST k FIELDS 1 a'), ['["a"]', '[:1]']);
  await cluster.run(2000);
  for (const _ of [1, 2]) t.equal(await client.run('RESTORE', 'k', '0', payload, 'REPLACE'), '+OK');
  t.equal(await client.run('EXISTS', 'k'), ':0');
  t.strictSame(
    listener.replies.slice(1).map((message) => /"(\w+)"]$/.exec(message)![1]),
    ['new', 'restore', 'del'],
  );
});

t.test('DUMP needs read access, and RESTORE write access and the category dangerous', async (t) => {
  const rig = await SecuredRig.formed();
  await rig.admin.lines(
    'ACL SETUSER u on nopass %R~r %W~w +@all',
    'ACL SETUSER v on nopass ~* +@all -@dangerous',
  );
  const replies = await rig.admin.lines(
    ...['u dump r', 'u dump w', 'u restore w 0 x', 'u restore r 0 x', 'v dump k', 'v restore k 0 x'].map(
      (line) => `ACL DRYRUN ${line}`,
    ),
  );
  t.strictSame(
    replies.map((reply) => reply === '+OK'),
    [true, false, true, false, true, false],
  );
});

longTest('paged values pass through the worker', async (t) => {
  const { client, dump } = await start({ options: { workLimits: { loopSteps: 20_000 } } });
  const names = Array.from({ length: 3000 }, (_, i) => `name-${i}`);
  await client.run('HSET', 'hash', ...names.flatMap((name) => [name, name]));
  await client.run('HEXPIRE', 'hash', '9000', 'FIELDS', '2000', ...names.slice(1000));
  await client.run('ZADD', 'zset', ...names.flatMap((name, i) => [`${i / 7}`, name]));
  await client.run('SETBIT', 'bits', '8000000', '1');
  const runs = t.capture(VirtualWorker.prototype, 'run', VirtualWorker.prototype.run);
  for (const key of ['hash', 'zset', 'bits']) {
    const payload = await dump(key);
    t.ok(runs().length > 0, `DUMP of ${key} leaves the event loop`);
    t.equal(await client.run('RESTORE', 'copy', '0', payload, 'REPLACE'), '+OK');
    t.ok(runs().length > 0, 'so does RESTORE');
    t.ok(payload.equals(await dump('copy')));
    runs();
  }
});

t.test('pipelined DUMPs share round trips, and write nothing', async (t) => {
  const { cluster, client } = await start({ nodes: ['a', 'b', 'c'] });
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
  await client.run('MSET', ...keys.slice(1).flatMap((key) => [key, key]));
  await client.lines('DEL k7 k8', 'HSET k7 f v', 'SETRANGE k8 300000 x');
  const lines = keys.flatMap((key) => [`DUMP ${key}`, `PTTL ${key}`]);
  const watcher = await RespClient.connect(cluster, 'b');
  await watcher.lines('WATCH k1 k0', 'MULTI');
  const startMs = cluster.clock.monotonicMs();
  const replies = await pipeline(cluster, client, lines);
  const tookMs = cluster.clock.monotonicMs() - startMs;
  t.ok(tookMs < lines.length, `they took ${tookMs} ms`);
  t.strictSame(replies.slice(0, 20), await client.lines(...lines.slice(0, 20)));
  t.equal(await watcher.run('EXEC'), '[]');
});

longTest('a value beyond a limit is refused, and the key stays', async (t) => {
  const payload = await client.run('RPUSH', 'long', 'x'.repeat(2000)).then(() => dump('long'));
  const small = await start({ nodes: ['a'], options: { collectionBytesMax: 1024 } });
  await small.client.run('SET', 'k', 'old');
  t.matchStrict(await small.client.run('RESTORE', 'k', '0', payload, 'REPLACE'), /^-ERR .*1024/);
  t.equal(await small.client.run('GET', 'k'), '"old"');
  await client.run('SETRANGE', 'huge', '16711679', 'x');
  t.matchStrict(await client.run('DUMP', 'huge'), /^-ERR the payload would have over 16711680 bytes; copy/);
});

longTest('a full node dumps, and refuses to restore', async (t) => {
  for (const resource of ['memory', 'disk'] as const) {
    const { cluster, client, dump } = await start();
    await client.run('SADD', 'k', 'a');
    const space = cluster.machine('a').node!.space!;
    // The node's own monitors would take the report back.
    space.report = () => {};
    Space.prototype.report.call(space, resource, 'short');
    await cluster.run(1000);
    t.matchStrict(await client.run('RESTORE', 'new', '0', await dump('k')), /^-OOM /, resource);
  }
});
