/** What a command on 300 keys costs. */
import t from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import { BatchedReads } from '../../src/replication/coordinator/batched-reads.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import type { KeyRef } from '../../src/ring/key-ref.ts';
import { patch, undoAll } from '../simulation/planted/planted-bug.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { RespClient } from '../support/resp-client.ts';
import { countersOn } from '../transactions/rig.ts';
import { steadyCluster } from './meter.ts';

const IDS = Array.from({ length: 300 }, (_, i) => String(i));
const STRINGS = IDS.map((id) => `k:string${id}`);
const SUM = "local n = 0 for _, key in ipairs(KEYS) do n = n + redis.call('get', key) end return n";
/** Two reads of each weight, and three of the list. */
const SORT_READS_MAX = 2 * IDS.length + 3;
const listOf = (items: readonly string[]) => `["${items.join('", "')}"]`;

const cluster = await steadyCluster();
const client = await RespClient.connect(cluster, 'a');
await client.run('RPUSH', 'k:ids', ...IDS);
await cluster.until(client.pipeline(IDS.map((id) => ['SET', `k:string${id}`, id])));
await cluster.until(client.pipeline(IDS.map((id) => ['HSET', `k:hash${id}`, 'weight', `-${id}`])));
// A record that is not cached may be read on its own.
await client.run('MGET', ...STRINGS, ...IDS.map((id) => `k:hash${id}`));

/** A batch is one message to a peer, and its reply. */
async function countSteps(...words: string[]) {
  await cluster.run(50);
  const counts = { reads: 0, largestBatch: 0, updates: 0 };
  const { get, executeAtomic } = Coordinator.prototype;
  const { onAnswers } = BatchedReads.prototype;
  const isOwn = (key: KeyRef) => latin1(key.key()).startsWith('k:');
  const undo = undoAll(
    patch(Coordinator.prototype, {
      get(key, ...rest) {
        if (isOwn(key)) counts.reads++;
        get.call(this, key, ...rest);
      },
      executeAtomic(key, ...rest) {
        if (isOwn(key)) counts.updates++;
        executeAtomic.call(this, key, ...rest);
      },
    }),
    patch(BatchedReads.prototype, {
      onAnswers(batch, frame) {
        counts.largestBatch = Math.max(counts.largestBatch, batch.count);
        onAnswers.call(this, batch, frame);
      },
    }),
  );
  const reply = await client.run(...words);
  // Releases may follow the reply.
  await cluster.run(50).finally(undo);
  return { reply, ...counts };
}

await t.test('a read-only script reads each key twice', async (t) => {
  const expected = { reply: ':44850', reads: 600, largestBatch: 128, updates: 0 };
  t.strictSame(await countSteps('EVAL_RO', SUM, '300', ...STRINGS), expected);
});

await t.test('a read-only script finds 300 undeclared keys in at most three runs', async (t) => {
  const script =
    "local n = 0 for i = 0, 299 do n = n + (redis.call('get', 'k:string' .. i) or 0) end return n";
  const { reply, reads } = await countSteps('EVAL_RO', script, '0');
  t.equal(reply, ':44850');
  checkAtMost(t, reads, 2 * (16 + 144 + 300), 'reads');
});

await t.test('SORT reads each weight at most twice', async (t) => {
  const { reads, ...rest } = await countSteps('SORT', 'k:ids', 'BY', 'k:hash*->weight');
  t.strictSame(rest, { reply: listOf([...IDS].reverse()), largestBatch: 128, updates: 0 });
  checkAtMost(t, reads, SORT_READS_MAX, 'reads');
});

await t.test('absent weights are read in batches, and need no atomic operation', async (t) => {
  const { reads, ...rest } = await countSteps('SORT', 'k:ids', 'BY', 'k:absent*');
  t.strictSame(rest, { reply: listOf([...IDS].sort()), largestBatch: 128, updates: 0 });
  checkAtMost(t, reads, SORT_READS_MAX, 'reads');
});

await t.test('a script that may write locks the keys that it reads only in its first call', async (t) => {
  const stepsOn = async (keys: readonly string[]) => {
    const { reply, reads, updates } = await countSteps('EVAL', SUM, String(keys.length), ...keys);
    return { reply, reads, hasLocks: updates > 0 };
  };
  t.strictSame(await stepsOn(STRINGS.slice(1, 33)), { reply: ':528', reads: 32, hasLocks: true });
  t.strictSame(await stepsOn(STRINGS), { reply: ':44850', reads: 600, hasLocks: false });
});

await t.test('a script needs no attempt from its second call until its first write', async (t) => {
  const script = `if ARGV[1] then redis.call('incr', KEYS[1]) end ${SUM}`;
  const call = async (...args: string[]) => {
    const before = countersOn(cluster, 'a').attempts;
    const { reply, reads } = await countSteps('EVAL', script, '40', ...STRINGS.slice(0, 40), ...args);
    return { reply, reads, attempts: countersOn(cluster, 'a').attempts - before };
  };
  t.strictSame(await call(), { reply: ':780', reads: 40, attempts: 1 });
  t.strictSame(await call(), { reply: ':780', reads: 80, attempts: 0 });
  const { reads, ...firstWrite } = await call('write');
  t.strictSame(firstWrite, { reply: ':781', attempts: 1 });
  checkAtMost(t, reads, 80 + 79, 'reads of the first call that writes');
  for (let i = 0; i < 2; i++) t.strictSame(await call(), { reply: ':781', reads: 80, attempts: 1 });
});

await t.test('a MULTI and a DEL lock, validate and release each key once', async (t) => {
  await cluster.until(client.pipeline([['MULTI'], ...STRINGS.map((key) => ['SET', key, 'new'])]));
  const { reads, updates } = await countSteps('EXEC');
  t.strictSame({ reads, updates }, { reads: 300, updates: 600 });
  t.strictSame(await countSteps('DEL', ...STRINGS), {
    reply: ':300',
    reads: 300,
    largestBatch: 128,
    updates: 600,
  });
});
