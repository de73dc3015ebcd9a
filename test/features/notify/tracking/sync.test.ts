/** QUORAL TRACKING SYNC and DATABASES, and the kinds of change that a follower must hear of. */
import t from 'tap';
import { Fence } from '../../../../src/features/eviction/flush/fence.ts';
import type { FoundKey } from '../../../../src/ops/key-view.ts';
import { pause } from '../../../../src/ports/pause.ts';
import { Transactions } from '../../../../src/transactions/transactions.ts';
import { clientOf } from '../../../cli/restore/rig.ts';
import { formCluster } from '../../../gateway/redis/pubsub-rig.ts';
import { SecuredRig } from '../../../gateway/redis/secured-rig.ts';
import { Rig, sample } from '../../../service/transfers/rig.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import type { ClusterOptions } from '../../../support/cluster.ts';
import { RespClient, succeeded } from '../../../support/resp-client.ts';
import { sessionAt } from '../../../support/watch-recorder.ts';
import { ALL, exchange, invalidation, send, tracking } from './rig.ts';

const SYNC = 'QUORAL TRACKING SYNC';
const DATABASES = 'QUORAL TRACKING DATABASES';
const K = invalidation('k');
const isReply = (line: string) => !line.startsWith('>');

/** The follower is at node a, and the writer at the last node. */
async function rig(options: ClusterOptions = {}) {
  const cluster = await formCluster(options);
  const client = await tracking(cluster, 'BCAST');
  const writer = await RespClient.connect(cluster, cluster.names.at(-1)!);
  /** Takes what the client has received up to the next reply, without repetitions. */
  async function untilReply(): Promise<string[]> {
    await cluster.eventually(() => client.replies.some(isReply));
    return [...new Set(client.replies.splice(0, client.replies.findIndex(isReply) + 1))];
  }
  function sync(): Promise<string[]> {
    send(client, [SYNC]);
    return untilReply();
  }
  return { cluster, client, writer, sync, untilReply };
}

t.test('both need BCAST, and the invalidations on their own connection', async (t) => {
  const cluster = await formCluster({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  const id = (await client.run('CLIENT', 'ID')).slice(1);
  for (const [setup, expected] of [
    [['PING'], /^-ERR .* needs CLIENT TRACKING ON BCAST/],
    [['HELLO 3', 'CLIENT TRACKING ON'], /^-ERR .* needs CLIENT TRACKING ON BCAST/],
    [['CLIENT TRACKING ON BCAST'], /^-ERR .* use HELLO 3 and no REDIRECT/],
    [['HELLO 3', `CLIENT TRACKING ON BCAST REDIRECT ${id}`], /^-ERR .* use HELLO 3 and no REDIRECT/],
    [['HELLO 3', 'CLIENT TRACKING ON BCAST'], /^\+OK$/],
  ] as const) {
    await client.lines('RESET', ...setup);
    for (const reply of await client.lines(SYNC, DATABASES)) t.matchStrict(reply, expected);
  }
  t.strictSame(await client.lines('QUORAL TRACKING OTHER'), ['-ERR syntax error']);
});

t.test('both are in the categories of CLIENT TRACKING', async (t) => {
  const secured = await SecuredRig.formed();
  const client = await secured.user('app', '+@connection ~*');
  const replies = await client.lines('HELLO 3', 'CLIENT TRACKING ON BCAST', DATABASES, SYNC);
  t.strictSame(replies.slice(1), ['+OK', '+OK', '+OK']);
});

t.test('FLUSHING is 1 from the first delete of a flush at another node until its reset', async (t) => {
  const { cluster, client, writer, sync } = await rig();
  await writer.lines('SET k 1');
  await sync();
  const { requireUnbreached } = Fence.prototype;
  t.capture(Fence.prototype, 'requireUnbreached', function (this: Fence) {
    return pause(cluster.clock, 5000).then(() => requireUnbreached.call(this));
  });
  send(writer, ['FLUSHALL']);
  await cluster.eventually(() => client.replies.includes(K));
  t.equal((await exchange(cluster, client, 'QUORAL TRACKING FLUSHING')).filter(isReply)[0], ':1');
  await cluster.eventually(() => client.replies.includes(ALL));
  t.strictSame(await exchange(cluster, client, 'QUORAL TRACKING FLUSHING'), [ALL, ':0']);
});

t.test('DATABASES applies to one connection, until tracking is turned off', async (t) => {
  const { cluster, client, writer, sync } = await rig({ nodes: ['a'] });
  const other = await tracking(cluster, 'BCAST');
  await exchange(cluster, client, DATABASES);
  await writer.lines('SET k 1', 'SELECT 12', 'SET 3:k 1');
  t.strictSame(await sync(), [invalidation('0:k'), invalidation('12:3:k'), '+OK']);
  t.strictSame(await exchange(cluster, other), [K, invalidation('3:k')]);
  await exchange(cluster, client, 'CLIENT TRACKING OFF', 'CLIENT TRACKING ON BCAST');
  await writer.lines('SET k 2');
  t.strictSame(await sync(), [K, '+OK']);
});

t.test('SYNC waits for notifications and checks on slow links', async (t) => {
  const { cluster, writer, sync } = await rig();
  for (const peer of ['b', 'c']) cluster.network.setDelayOneWay(peer, 'a', [60, 60]);
  cluster.network.setDelayOneWay('c', 'a', [120, 120]);
  await writer.lines('SET k 1');
  t.strictSame(await sync(), [K, '+OK']);
  t.strictSame(await sync(), ['+OK']);
});

t.test('SYNC waits for a check that follows the one in flight', async (t) => {
  const { cluster, writer, sync } = await rig({ nodes: ['a'] });
  const { read } = Transactions.prototype;
  const restore = patch(Transactions.prototype, {
    async read<T>(this: Transactions, key: Uint8Array, pick: (found: FoundKey) => T) {
      const found = await (read<T>).call(this, key, pick);
      await pause(cluster.clock, 200);
      return found;
    },
  });
  await writer.lines('SET k 1');
  await cluster.run(1000);
  await sync();
  // The lock starts a check that finds nothing new.
  await writer.lines('MULTI', 'SETNX k 2', 'SET other 1', 'EXEC');
  await cluster.run(50);
  await writer.lines('SET k 3');
  const replies = await sync();
  restore();
  t.strictSame(replies.sort(), ['+OK', K, invalidation('other')]);
});

for (const fault of ['crash', 'pause', 'isolate'] as const)
  t.test(`SYNC after a member's ${fault}`, async (t) => {
    const { cluster, writer, sync } = await rig();
    cluster[fault]('b');
    t.strictSame(
      await sync(),
      [ALL, '+OK'],
      'it waits for the reset, because a read may depend on that member',
    );
    for (let i = 0; i < 12; i++) {
      await cluster.run(700);
      await writer.lines(`SET k ${i}`);
      const startMs = cluster.clock.monotonicMs();
      t.strictSame(await sync(), [K, '+OK']);
      t.ok(cluster.clock.monotonicMs() - startMs < 500);
    }
  });

t.test('SYNC fails without a majority, and works again afterwards', async (t) => {
  const { cluster, client, writer, sync } = await rig();
  cluster.isolate('a');
  await cluster.run(10_000);
  await exchange(cluster, client);
  await writer.lines('SET k 1');
  const startMs = cluster.clock.monotonicMs();
  t.matchStrict((await sync()).join(), /^-QUORUM_TIMEOUT .* use another node$/);
  t.ok(cluster.clock.monotonicMs() - startMs < 8500);
  cluster.heal();
  await cluster.linked();
  t.strictSame(await sync(), [ALL, '+OK']);
});

t.test('SYNC covers each write while a member joins', async (t) => {
  const { cluster, writer, sync } = await rig({ delayMs: [0.1, 20] });
  cluster.add('d');
  void cluster.start('d');
  const seen = { resets: 0, missed: 0 };
  for (let i = 0; i < 40; i++) {
    await writer.lines(`SET k${i} v`);
    const replies = await sync();
    if (replies.includes(ALL)) seen.resets++;
    if (replies.at(-1) !== '+OK' || !(replies.includes(ALL) || replies.includes(invalidation(`k${i}`))))
      seen.missed++;
  }
  t.ok(seen.resets > 0);
  t.equal(seen.missed, 0);
});

t.test('SYNC ends while writes continue, and thousands of invalidations cause no reset', async (t) => {
  const { cluster, client, writer } = await rig();
  for (const peer of ['b', 'c']) cluster.network.setDelay('a', peer, [10, 10]);
  let [count, completed] = [0, -1];
  // 20,000 writes a second, which one strict connection does not reach over such links.
  await writer.lines('QUORAL PIPELINE FENCED');
  for (let step = 0; step < 60 && !client.replies.some(isReply); step++) {
    send(
      writer,
      Array.from({ length: 100 }, () => `SET k${count++} v`),
    );
    await cluster.run(5);
    if (step !== 4) continue;
    completed = writer.replies.length;
    send(client, [SYNC]);
  }
  const before = new Set(client.replies.slice(0, client.replies.indexOf('+OK') + 1));
  t.ok(before.has('+OK') && !before.has(ALL));
  t.ok(completed > 0 && before.size > 1000, `${completed} writes, ${before.size} messages`);
  t.ok(Array.from({ length: completed }, (_, i) => invalidation(`k${i}`)).every((each) => before.has(each)));
});

t.test('BCAST reports every kind of change through another node', async (t) => {
  const { cluster, writer, sync } = await rig({ options: { pageBytes: 64 } });
  for (const lines of [
    'XADD k 1-1 f v',
    'XGROUP CREATE k g 0',
    'XGROUP CREATECONSUMER k g one',
    'XREADGROUP GROUP g one STREAMS k >',
    'XREADGROUP GROUP g one STREAMS k 0',
    'XCLAIM k g two 0 1-1',
    'XAUTOCLAIM k g one 0 0',
    'XACK k g 1-1',
    'XGROUP SETID k g 0',
    'XGROUP DELCONSUMER k g two',
    'XSETID k 5-5',
    'XGROUP DESTROY k g',
    'EXPIRE k 100',
    'PERSIST k',
    'DEL k',
    "EVAL redis.call('set','k',5) 0",
    'GETEX k EX 100',
    'MULTI; GET other; EXPIRE k 200; EXEC',
  ]) {
    t.ok((await writer.lines(...lines.split('; '))).every(succeeded), lines);
    t.strictSame(
      (await sync()).filter((line) => line !== invalidation('other')),
      [K, '+OK'],
      lines,
    );
  }

  const [session, key] = [sessionAt(cluster, 'b'), Buffer.from('k')];
  const { version } = await cluster.until(session.execute(key, { op: 'describe' }));
  const expiry = cluster.clock.wallMs() + 500_000;
  await cluster.until(session.execute(key, { op: 'renew', if: [version.time, version.node], expiry }));
  t.strictSame(await sync(), [K, '+OK'], 'a renewal, which keeps the version');

  const library = new Rig(cluster, await clientOf(cluster));
  await library.write('k', sample('hash', 300));
  t.strictSame(await sync(), [K, '+OK'], 'an upload in parts');
  await writer.lines('HSET k field v');
  t.strictSame(await sync(), [K, '+OK'], 'a change to the uploaded collection');

  for (const flush of ['FLUSHALL', 'FLUSHDB']) {
    await writer.lines('SET k 1');
    await sync();
    await writer.lines(flush);
    t.ok((await sync()).includes(ALL), flush);
  }
});
