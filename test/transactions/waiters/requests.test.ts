/** Requests for keys that a transaction holds for longer than any timeout. */

import t, { type Test } from 'tap';
import { ContendedKeys } from '../../../src/replication/coordinator/contended-keys.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { clientMemoryLimit } from '../../../src/scheduling/memory/ledger.ts';
import { Claims } from '../../../src/transactions/contention/claims.ts';
import {
  HolderWaits,
  WAIT_BYTES,
  WAITING_REQUEST_BYTES,
} from '../../../src/transactions/contention/holder-waits.ts';
import { connected, outcome } from '../../client/on-cluster.ts';
import { show } from '../../clients/resp-reply.ts';
import { type Asked, answerOf, HttpRig } from '../../gateway/http/rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { BackupClient } from '../../support/backup-client.ts';
import type { Cluster } from '../../support/cluster.ts';
import { IS_LONG } from '../../support/long.ts';
import { longTest } from '../../support/long-test.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { hostOf } from '../../support/sessions.ts';
import { leavePending, numbered, provisionalOn } from '../readers/rig.ts';
import { sessionOn, text } from '../rig.ts';
import { blockedBytesOn, formed, HOLD_MS, SMALL_KEYS_MAX } from './rig.ts';

const HELD = numbered('k', 3 * SMALL_KEYS_MAX, '10');
const TOUCH = "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1])";

/** Sends commands on a new connection. @returns the client, whose `replies` fill up. */
async function send(cluster: Cluster, node: string, ...commands: string[][]): Promise<RespClient> {
  const client = await RespClient.connect(cluster, node);
  client.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
  return client;
}

/** Counts the waits that begin from now on, until they end. */
function countWaits(t: Test): () => number {
  const { behind } = HolderWaits.prototype;
  let count = 0;
  const undo = patch(HolderWaits.prototype, {
    behind(...args) {
      count++;
      return behind.apply(this, args).finally(() => count--);
    },
  });
  t.teardown(undo);
  return () => count;
}

const words = (...lines: string[]) => lines.map((line) => line.split(' '));

for (const node of IS_LONG ? ['a', 'b'] : ['b'])
  t.test(`every kind of Redis request on ${node} outlasts the holder, and sees its writes`, async (t) => {
    const cluster = await formed();
    const resume = await leavePending(cluster, { ...HELD, list: null });
    const cases: [commands: string[][], last: RegExp][] = [
      [words('GET k0'), /10/],
      [words('STRLEN k1'), /^:2$/],
      [words('INCR k2'), /^:11$/],
      [words('SET k3 plain', 'GET k3'), /plain/],
      [words('MGET k4 free k5'), /10.*10/],
      [words('MULTI', 'INCR k6', 'INCR k7', 'EXEC'), /11.*11/],
      [words('MULTI', 'GET k8', 'GET k9', 'EXEC'), /10.*10/],
      [words('WATCH k10', 'MULTI', 'INCR k10', 'EXEC'), /11/],
      [[['EVAL', TOUCH, '1', 'k11', 'k12']], /^:11$/],
      [[['EVAL', TOUCH, '1', 'mine', 'k13']], /^:11$/],
      [[['EVAL_RO', "return redis.call('GET', KEYS[1]) + redis.call('GET', 'k15')", '1', 'k14']], /^:20$/],
      [words('BLPOP list 1'), /^\*-1$/],
      [words('KEYS k2?'), /k23/],
    ];
    const clients: RespClient[] = [];
    for (const [commands] of cases) clients.push(await send(cluster, node, ...commands));
    await cluster.run(HOLD_MS);
    const other = await RespClient.connect(cluster, node);
    t.strictSame(await other.lines('INCR mine', 'MSET free2 1 mine 5'), [':1', '+OK'], 'other keys are free');
    t.matchStrict(await other.run('DBSIZE'), /^:\d+$/);
    resume();
    await cluster.eventually(() => clients.every(({ replies }, i) => replies.length === cases[i]![0].length));
    for (const [i, [commands, last]] of cases.entries())
      t.matchStrict(clients[i]!.replies.at(-1), last, commands.flat().join(' '));
    t.equal(blockedBytesOn(cluster, node), 0);
  });

longTest('the library waits with its default timeout, and keeps a given one', async (t) => {
  const cluster = await formed();
  const [kv, hasty] = [await connected(cluster), await connected(cluster, 'hasty', { timeoutMs: 3000 })];
  const resume = await leavePending(cluster, HELD);
  const waiting = Promise.all([
    kv.get('k0'),
    kv.increment('k1'),
    kv.eval(TOUCH, { keys: ['k2'], args: ['k3'] }),
  ]);
  t.matchStrict(await outcome(cluster, kv.increment('k4', 1, { timeoutMs: 3000 })), /TIMEOUT/);
  t.matchStrict(await outcome(cluster, hasty.increment('k4')), /TIMEOUT/);
  await cluster.run(HOLD_MS);
  resume();
  t.strictSame(await outcome(cluster, waiting), ['10', 11, 11]);
  t.equal(await outcome(cluster, kv.get('k4')), '10', 'the requests that timed out do not run later');
});

t.test('a plain write that has waited for a claim still outlasts the holder', async (t) => {
  const cluster = await formed();
  const kv = await connected(cluster);
  const resume = await leavePending(cluster, { k0: '10', k1: '10' });
  t.teardown(patch(Claims.prototype, { holdsWrite: () => true }));
  t.teardown(patch(Coordinator.prototype, { prefersAtomicWrite: () => true }));
  const writing = kv.set('k0', 'late').then(() => 'written', String);
  await cluster.run(HOLD_MS);
  resume();
  t.equal(await cluster.until(writing), 'written');
});

t.test('requests that wait leave the window of the library to other keys', async (t) => {
  const cluster = await formed();
  const kv = await connected(cluster, 'library', { inFlightMax: 4 });
  const resume = await leavePending(cluster, HELD);
  const waiting = Promise.all(Array.from({ length: 8 }, (_, i) => kv.get(`k${i}`)));
  t.equal(await outcome(cluster, kv.increment('free')), 1);
  resume();
  t.strictSame(await outcome(cluster, waiting), Array(8).fill('10'));
});

t.test('a transaction that has waited for its turn is dropped if its client has left', async (t) => {
  const cluster = await formed();
  const resume = await leavePending(cluster, { k0: '10', k1: '10' });
  const commands = words('MULTI', 'INCR k0', 'INCR k1', 'EXEC');
  const [leaving, staying] = [await send(cluster, 'a', ...commands), await send(cluster, 'a', ...commands)];
  await cluster.run(2000);
  leaving.close();
  await cluster.run(100);
  resume();
  await cluster.eventually(() => staying.replies.length === commands.length);
  t.matchStrict(await staying.run('GET', 'k0'), /11/);
});

longTest('the library gives up on a node that freezes while a request waits', async (t) => {
  const cluster = await formed();
  const kv = await connected(cluster);
  await leavePending(cluster, HELD);
  const waiting = kv.get('k0');
  await cluster.run(5000);
  for (const name of cluster.names) cluster.pause(name);
  t.matchStrict(await cluster.until(waiting.catch(String), 3000), /within 2000 ms|timed out/);
});

longTest('HTTP waits unless the request has a timeout', async (t) => {
  const cluster = await formed();
  const gateway = new HttpRig(cluster).gateway('b');
  const ask = (line: string, asked?: Asked) => answerOf(gateway, line, asked);
  const resume = await leavePending(cluster, HELD);
  const waiting = Promise.all([ask('GET /v1/kv/k0'), ask('POST /redis', { body: '["INCR","k1"]' })]);
  t.matchStrict((await cluster.until(ask('GET /v1/kv/k2?timeout=3s'))).text, /has locked the key/);
  await cluster.run(HOLD_MS);
  resume();
  t.strictSame(
    (await cluster.until(waiting)).map(({ text }) => text.trim()),
    ['10', '{"result":11}'],
  );
});

for (const close of ['close', 'end'] as const)
  t.test(`after a client's ${close}, its waiting requests are dropped, and the others run`, async (t) => {
    const cluster = await formed();
    const resume = await leavePending(cluster, HELD);
    const waits = countWaits(t);
    const script = ['EVAL', TOUCH, '2', 'k1', 'k2', 'k2'];
    const clients = [
      await send(cluster, 'b', ...words('INCR before', 'INCR k0', 'INCR after')),
      await send(cluster, 'b', script, ...words('MSET k3 0 k4 0')),
    ];
    await cluster.run(100);
    // The socket is paused at this, because an earlier request waits in the parser.
    clients[1]!.send(encodeCommand(['INCR', 'k5']));
    await cluster.run(3000);
    t.ok(waits() >= 2);
    for (const client of clients) client[close]();
    await cluster.run(500);
    t.equal(waits(), 0);
    t.equal(blockedBytesOn(cluster, 'b'), 0);
    resume();
    await cluster.run(1000);
    const reader = await RespClient.connect(cluster, 'b');
    const read = await cluster.until(reader.pipeline(words('MGET k0 k1 k2 k3 k4 k5', 'MGET before after')));
    t.strictSame(
      read.map((reply) => show(reply!).match(/\d+/g)!.join()),
      ['10,10,10,10,10,10', '1,1'],
    );
  });

t.test('the commands of a cancelled batch do not run again alone', async (t) => {
  const cluster = await formed();
  cluster.network.pieceBytesMax = 0;
  await leavePending(cluster, HELD);
  const touch = (first: string, second: string) => ['EVAL', TOUCH, '2', first, second, second];
  const leaving = await send(cluster, 'b', touch('k0', 'k1'), touch('free', 'other'));
  const staying = await send(cluster, 'b', ...Array(50).fill(['INCR', 'k0']));
  await cluster.run(1200);
  leaving.end();
  await cluster.eventually(() => leaving.isClosed);
  t.matchStrict(leaving.replies, [/^-CONNECTION_LOST/, /^-CONNECTION_LOST/]);
  await cluster.stop('b');
  t.equal(staying.replies.filter((reply) => reply.startsWith('-BUSY')).length, 50);
});

t.test('a client that has only closed its side gets the reply to a request that waits briefly', async (t) => {
  const cluster = await formed();
  const resume = await leavePending(cluster, HELD);
  const client = await send(cluster, 'b', ['INCR', 'k0']);
  client.end();
  await cluster.run(700);
  resume();
  await cluster.eventually(() => client.isClosed);
  t.strictSame(client.replies, [':11']);
});

t.test('a write that has waited a second is dropped with its client, and counted', async (t) => {
  const cluster = await formed();
  const abandoned = async () => ((await cluster.status('b')).clientMemory as { abandoned: number }).abandoned;
  const resume = await leavePending(cluster, HELD);
  const client = await send(cluster, 'b', ['INCR', 'k0']);
  await cluster.run(500);
  client.end();
  t.equal(await abandoned(), 0);
  await cluster.run(1000);
  t.equal(await abandoned(), 1);
  resume();
  t.equal(await (await RespClient.connect(cluster, 'b')).run('GET', 'k0'), '"10"');
});

/** A budget with room for this many charged waits. */
const CHARGED = 20;
const BUDGET_BYTES = 8 * CHARGED * WAIT_BYTES;
const isTimeout = (reply: string | undefined) => /has locked the key/.test(reply ?? '');

longTest(
  'waits beyond the exempt ones take an eighth of the budget, and further ones time out',
  async (t) => {
    const room = BUDGET_BYTES / WAITING_REQUEST_BYTES + CHARGED;
    const cluster = await formed({ clientMemoryBytes: BUDGET_BYTES });
    for (const round of ['at first', 'after the room was released']) {
      const resume = await leavePending(cluster, HELD);
      const clients: RespClient[] = [];
      for (let i = 0; i < room + 10; i++) clients.push(await send(cluster, 'b', ['GET', 'k0']));
      await cluster.run(5000);
      t.equal(blockedBytesOn(cluster, 'b'), CHARGED * WAIT_BYTES);
      t.equal(clients.filter(({ replies }) => isTimeout(replies[0])).length, 10, round);
      t.matchStrict(await (await RespClient.connect(cluster, 'b')).run('BLPOP', 'empty', '0.1'), /^\*-1$/);
      resume();
      await cluster.eventually(() => clients.every(({ replies }) => replies.length === 1));
      await cluster.eventually(() => provisionalOn(cluster) === 0);
    }
  },
);

longTest("one connection's many waits leave room for those of other connections", async (t) => {
  // Only a fenced connection waits for several keys at once.
  const cluster = await formed({ clientMemoryBytes: BUDGET_BYTES, redisPipeline: 'fenced' });
  const resume = await leavePending(cluster, HELD);
  const keys = Object.keys(HELD);
  const pipeline = await send(cluster, 'b', ...keys.map((key) => ['INCR', key]));
  await cluster.run(1000);
  const other = await send(cluster, 'b', ['GET', 'k0']);
  await cluster.run(HOLD_MS);
  resume();
  await cluster.eventually(() => pipeline.replies.length === keys.length && other.replies.length === 1);
  t.equal(pipeline.replies.filter(isTimeout).length, keys.length - 1 - CHARGED);
  t.matchStrict(other.replies[0], /1[01]/);
});

longTest('the scripts of 5,000 workers outlast the holder on a node of 512 MiB', async (t) => {
  const cluster = await formed({ clientMemoryBytes: clientMemoryLimit(512 * 2 ** 20) });
  const resume = await leavePending(cluster, HELD);
  const clients: RespClient[] = [];
  for (let i = 0; i < 5000; i++)
    clients.push(await send(cluster, 'b', ['EVAL', TOUCH, '2', 'k0', 'k1', 'k1']));
  await cluster.run(HOLD_MS);
  resume();
  await cluster.eventually(() => clients.every(({ replies }) => replies.length === 1));
  t.matchStrict(await clients[0]!.run('GET', 'k0'), /5010/);
});

longTest('writes that were forwarded for a contended key wait too', async (t) => {
  const cluster = await formed();
  const resume = await leavePending(cluster, { k0: '10', k1: '10' });
  const clients: RespClient[] = [];
  t.teardown(patch(ContendedKeys.prototype, { isEmpty: false, has: () => true }));
  for (const name of cluster.names) clients.push(await send(cluster, name, ['INCR', 'k0']));
  await cluster.run(HOLD_MS);
  resume();
  await cluster.eventually(() => clients.every(({ replies }) => replies.length === 1));
  t.strictSame(clients.map(({ replies }) => replies[0]).sort(), [':11', ':12', ':13']);
});

longTest('slots move and a backup completes while a request waits', async (t) => {
  const cluster = await formed();
  const resume = await leavePending(cluster, HELD);
  const client = await send(cluster, 'b', ['INCR', 'k0']);
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.equal([...(await (await new BackupClient(cluster, 'c').begin()).read())].length, 0);
  t.strictSame(client.replies, []);
  resume();
  await cluster.eventually(() => client.replies.length === 1 && provisionalOn(cluster) === 0);
  t.strictSame(client.replies, [':11']);
});

longTest('a watch outlasts the holder, and a stopping node sends its waiters elsewhere', async (t) => {
  const cluster = await formed();
  const events: string[] = [];
  const watcher = sessionOn(cluster, 'c');
  hostOf(watcher).notify.watch(
    watcher,
    { key: Buffer.from('k0') },
    {
      onEvent: (event) => events.push(event.kind === 'state' ? String(text(event.value)) : event.kind) > 0,
      onEnd: ({ code }) => void events.push(code),
    },
  );
  const resume = await leavePending(cluster, HELD);
  const client = await send(cluster, 'b', ['INCR', 'k0']);
  await cluster.run(HOLD_MS);
  await cluster.stop('b');
  t.matchStrict(client.replies[0], /stopping/);
  resume();
  await cluster.run(3000);
  t.equal(
    events.findLast((event) => event !== 'synced'),
    '10',
  );
});
