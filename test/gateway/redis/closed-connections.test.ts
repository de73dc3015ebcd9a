/** What becomes of the commands of a client that closes, half-closes or resets its connection. */
import t, { type Test } from 'tap';
import { Flushes } from '../../../src/features/eviction/flush/flushes.ts';
import { pause } from '../../../src/ports/pause.ts';
import { RecordTrees } from '../../../src/transactions/protocol/record-trees.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster } from '../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { leavePending } from '../../transactions/readers/rig.ts';

const SMALL_KEYS_MAX = 8;
const cluster = await Cluster.formed({
  options: { transactionLimits: { small: { keysMax: SMALL_KEYS_MAX } } },
});
const reader = await RespClient.connect(cluster, 'b');
const { host } = cluster.machine('a').node!;
const { memory } = host!.service;

const LEAVING = {
  closes: (client: RespClient) => client.hangUp(),
  'half-closes': (client: RespClient) => client.end(),
};
const DROPPED = /CONNECTION_LOST the request was dropped/;

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const multi = (...lines: string[]) => ['MULTI', ...lines, 'EXEC'];
const bytesOf = (lines: readonly string[]) =>
  Buffer.concat(lines.map((line) => encodeCommand(line.split(' '))));

/** Deletes all keys, and counts the dropped commands from now on. */
async function reset(): Promise<() => number> {
  await reader.run('FLUSHALL');
  const before = memory.counters.abandoned;
  return () => memory.counters.abandoned - before;
}

async function send(lines: readonly string[], mode = 'STRICT'): Promise<RespClient> {
  const client = await RespClient.connect(cluster, 'a');
  await cluster.until(client.ask('QUORAL', 'PIPELINE', mode));
  client.send(bytesOf(lines));
  return client;
}

async function ended(): Promise<void> {
  await cluster.run(10);
  await cluster.eventually(() => host!.redis.clients.count === 0);
  await cluster.run(100);
}

async function valuesOf(...keys: string[]): Promise<string> {
  return show((await cluster.until(reader.ask('MGET', ...keys)))!)
    .replace(/["[\],]/g, '')
    .replaceAll('$-1', 'nil');
}

/** Until the test ends, each such step of a transaction starts late. */
function delay(t: Test, step: 'lock' | 'isLocked' | 'commit', ms: number): () => void {
  const original = Steps.prototype[step] as (...args: unknown[]) => Promise<never>;
  const undo = patch(Steps.prototype, {
    async [step](this: Steps, ...args: unknown[]) {
      await pause(cluster.clock, ms);
      return original.apply(this, args);
    },
  });
  t.teardown(undo);
  return undo;
}

for (const [how, leave] of Object.entries(LEAVING)) {
  for (const mode of ['STRICT', 'FENCED'])
    await t.test(`a client that ${how} at once loses no command, in ${mode} mode`, async (t) => {
      const dropped = await reset();
      await reader.lines('RPUSH a old', 'RPUSH b old', 'RPUSH c old');
      const lines = [
        ...['a', 'b', 'c'].flatMap((key) => [`DEL ${key}`, `RPUSH ${key} new`, `LLEN ${key}`]),
        ...times(5, () => multi('INCR x', 'INCR y')).flat(),
        ...times(300, (i) => [`SET k${i} ${'v'.repeat(100)}`, 'INCR n']).flat(),
        'SET last 1',
      ];
      const client = await send(lines, mode);
      leave(client);
      await ended();
      t.strictSame(await reader.lines('LRANGE c 0 -1', 'DBSIZE'), ['["new"]', ':307']);
      t.equal(await valuesOf('x', 'y', 'n', 'last'), '5 5 300 1');
      t.equal(client.replies.length, how === 'closes' ? 0 : lines.length);
      t.strictSame([dropped(), memory.ledger.usedBytes], [0, 0]);
    });

  for (const blocking of ['BLPOP empty 0', 'XREAD BLOCK 0 STREAMS empty $'])
    await t.test(`the commands of a client that ${how} run up to ${blocking}`, async (t) => {
      await reset();
      leave(await send(['DEL a', 'SET a 1', 'DEL b', 'SET b 1', blocking, 'SET c 1']));
      await ended();
      t.equal(await valuesOf('a', 'b', 'c'), '1 1 nil');
    });

  for (const keyCount of [2, 3 * SMALL_KEYS_MAX])
    for (const [step, ms, values, count] of [
      ['lock', 600, '1 1 1', 0],
      ['lock', 1200, '1 nil nil', 2],
      ['isLocked', 1200, '1 nil nil', 2],
      ['commit', 1200, '1 1 nil', 1],
    ] as const)
      await t.test(`a client ${how}, and ${step} takes ${ms} ms for ${keyCount} keys`, async (t) => {
        const dropped = await reset();
        const undo = delay(t, step, ms);
        const client = await send(['INCR before']);
        await cluster.run(20);
        client.send(bytesOf(multi(...times(keyCount, (i) => `INCR k${i}`))));
        await cluster.run(100);
        client.send(bytesOf(['INCR after']));
        await cluster.run(100);
        leave(client);
        await ended();
        await cluster.run(500);
        undo();
        t.strictSame([await valuesOf('before', 'k1', 'after'), dropped()], [values, count]);
        if (how === 'half-closes') t.equal(client.replies.filter((each) => DROPPED.test(each)).length, count);
      });

  await t.test(`a client ${how} behind a paused socket, while a transaction holds its locks`, async (t) => {
    const dropped = await reset();
    const undo = delay(t, 'isLocked', 1200);
    const client = await send(multi('INCR x', 'INCR y'));
    await cluster.run(100);
    client.send(bytesOf(times(2000, () => 'INCR after')));
    leave(client);
    await ended();
    await cluster.run(500);
    undo();
    t.strictSame([await valuesOf('x', 'after'), dropped()], ['nil nil', 2001]);
  });

  await t.test(`a client ${how}, and an atomic write waits for slow disks`, async (t) => {
    const dropped = await reset();
    const setSyncMs = (ms: number) => cluster.names.map((name) => (cluster.disk(name).syncMs = ms));
    setSyncMs(1200);
    leave(await send([...times(3, () => `INCR ${how}`), 'SELECT 0']));
    await cluster.run(100);
    setSyncMs(0);
    await cluster.run(3000);
    t.strictSame([await valuesOf(how), dropped()], ['nil', 4]);
  });

  await t.test(`a client ${how}, and the commands in front of one that waits for a key run`, async (t) => {
    const dropped = await reset();
    const others = Object.fromEntries(times(SMALL_KEYS_MAX, (i) => [`other${i}`, '1']));
    const resume = await leavePending(cluster, { held: '1', ...others });
    leave(await send(['MSET e 1 f 1', 'INCR g', 'SET held 9', 'SET after 1']));
    await cluster.run(1500);
    resume();
    await ended();
    t.strictSame([await valuesOf('e', 'f', 'g', 'held', 'after'), dropped()], ['1 1 1 1 nil', 2]);
  });

  await t.test(`a flush goes on after its client ${how}, even if it must wait for a key`, async (t) => {
    const dropped = await reset();
    await reader.lines('SET free 1', 'SET held 1', 'SET other 1');
    const resume = await leavePending(cluster, { held: '2', other: '2' });
    const { run } = Flushes.prototype;
    const undo = patch(Flushes.prototype, {
      async run(request) {
        await pause(cluster.clock, 1200);
        await request.deletePlainly([Buffer.from('held')]);
        return run.call(this, request);
      },
    });
    const client = await send(['FLUSHALL', 'SET after 1']);
    leave(client);
    await cluster.run(3000).finally(undo);
    resume();
    await cluster.run(3000);
    t.strictSame([await valuesOf('free', 'held', 'after'), dropped()], ['nil nil nil', 1]);
    if (how === 'half-closes') t.matchStrict(client.replies, ['+OK', DROPPED]);
  });
}

await t.test('a reset loses no command that waits in the node', async (t) => {
  await reset();
  delay(t, 'commit', 50);
  await send(times(10, (i) => [...multi('INCR x', 'INCR y'), `SELECT ${i < 9 ? 0 : 1}`]).flat());
  await cluster.run(20);
  cluster.network.reset('redis-client', 'a');
  await ended();
  t.equal(await valuesOf('x', 'y'), '10 10');
});

await t.test('a commit begins only once its paged record is uploaded', async (t) => {
  const dropped = await reset();
  const undo = patch(RecordTrees.prototype, {
    needsTree: () => true,
    uploadEarly: () => pause(cluster.clock, 1200),
  });
  (await send(multi(...times(3 * SMALL_KEYS_MAX, (i) => `INCR k${i}`)))).hangUp();
  await cluster.run(2000).finally(undo);
  t.strictSame([await valuesOf('k0', 'k23'), dropped()], ['nil nil', 1]);
});

await t.test('a pipeline of short commands has no limit in time', async (t) => {
  const dropped = await reset();
  delay(t, 'commit', 400);
  (await send(times(8, () => [...multi('INCR x', 'INCR y'), 'SELECT 0']).flat())).hangUp();
  await ended();
  t.strictSame([await valuesOf('x', 'y'), dropped()], ['8 8', 0]);
});

await t.test('a transaction that times out and is resent takes effect once', async (t) => {
  const dropped = await reset();
  const lines = multi(...times(3 * SMALL_KEYS_MAX, (i) => `INCR k${i}`));
  const undo = delay(t, 'isLocked', 2500);
  for (let i = 0; i < 3; i++) {
    const client = await send(lines);
    await cluster.run(2000);
    client.hangUp();
  }
  undo();
  const client = await send(lines);
  await cluster.eventually(() => client.replies.length === lines.length);
  await cluster.run(10_000);
  client.end();
  t.strictSame([await valuesOf('k0', 'k23'), dropped()], ['1 1', 3]);
});

await t.test('the commands of a killed client do not start', async (t) => {
  await reset();
  delay(t, 'lock', 300);
  await send([...multi('INCR x', 'INCR y'), 'INCR after']);
  await cluster.run(100);
  await (await RespClient.connect(cluster, 'a')).run('CLIENT', 'KILL', 'TYPE', 'normal');
  await cluster.run(2000);
  const other = await RespClient.connect(cluster, 'b');
  t.equal(await other.run('EXISTS', 'x', 'after'), ':0');
});
