/**
 * Schedules in which an atomic operation is attempted more than once. In each it must take effect at most once, and the reply must be
 * true. The tests use only the client library and the Redis protocol, so they do not depend on how attempts are recognised.
 *
 * A, B and C are the key's replicas in preference order: the library sends its first attempt to A.
 */
import t, { type Test } from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import { CLIENT, KEY, outcomeOf, RetryRig } from './retry-rig.ts';

interface Schedule {
  readonly name: string;
  readonly nodeCount?: number;
  readonly run: (t: Test, rig: RetryRig) => Promise<void>;
}

/** Long enough for a node to rejoin between two attempts. */
const PATIENT = { timeoutMs: 10_000 };

/** A is paused with the first attempt unread. The retry changes nothing, and then a plain write makes the condition true. */
function conditionBecomesTrue(
  name: string,
  operation: (kv: KvClient) => Promise<unknown>,
  values: { readonly before: string | null; readonly after: string | null },
): Schedule {
  const write = (rig: RetryRig, value: string | null): Promise<string> =>
    value === null ? rig.redis(rig.b, 'DEL', KEY) : rig.redis(rig.b, 'SET', KEY, value);
  return {
    name: `${name} that returned null does not run when its first attempt arrives after a plain write`,
    async run(t, rig) {
      if (values.before !== null) await write(rig, values.before);
      rig.cluster.pause(rig.a);
      t.equal(await rig.outcome(operation(rig.kv)), null);
      t.matchStrict(await write(rig, values.after), /^(\+OK|:1)$/);
      t.equal(await rig.finalValue(), values.after);
    },
  };
}

/** Increments until A has been the key's only coordinator for seconds, which allows its fast path. Returns the number of increments. */
async function incrementSteadily(rig: RetryRig, increment: () => Promise<unknown>): Promise<number> {
  const count = 14;
  for (let i = 0; i < count; i++) {
    await rig.cluster.run(450);
    await increment();
  }
  return count;
}

/** Delays what A sends to B and C by 0.9 s during `operation`, while reads through the fourth node repair B and C from A. */
async function withReadRepair<T>(rig: RetryRig, operation: () => Promise<T>): Promise<T> {
  const { cluster, a, b, c } = rig;
  const reader = cluster.client(rig.nonReplica);
  for (const peer of [b, c]) cluster.network.setDelayOneWay(a, peer, [900, 900]);
  for (const afterMs of [100, 200, 300])
    cluster.clock.setTimer(afterMs, () => void reader.get(KEY, { quorum: 3 }));
  const result = await operation();
  for (const peer of [b, c]) cluster.network.setDelayOneWay(a, peer, undefined);
  return result;
}

const SCHEDULES: readonly Schedule[] = [
  conditionBecomesTrue('a getAndDelete', (kv) => kv.getAndDelete(KEY), { before: null, after: 'kept' }),
  conditionBecomesTrue('a setIfAbsent', (kv) => kv.setIfAbsent(KEY, 'late'), { before: 'old', after: null }),
  conditionBecomesTrue('a lock', (kv) => kv.lock(KEY, { ttlMs: 60_000 }), { before: 'held', after: null }),
  {
    name: 'a forwarded INCR that returned an error does not run when its first attempt arrives after a SET',
    async run(t, rig) {
      const { cluster, a, b } = rig;
      await rig.contend();
      await rig.redis(b, 'SET', KEY, 'word');
      t.not(await rig.counted(a, 'atomics', () => rig.redis(b, 'INCR', KEY)), 0, 'B forwards to A');
      cluster.pause(a);
      t.matchStrict(await rig.redis(b, 'INCR', KEY), /ERR value is not an integer/);
      t.equal(await rig.redis(b, 'SET', KEY, '10'), '+OK');
      t.equal(await rig.finalValue(), '10');
    },
  },
  {
    name: 'a forwarded INCR counts once when read repair spreads its first attempt',
    nodeCount: 4,
    async run(t, rig) {
      const increment = () => rig.redis(rig.b, 'INCR', KEY);
      const count = (await rig.contend()) + (await incrementSteadily(rig, increment));
      t.equal(await rig.counted(rig.a, 'atomics', increment), 1, 'B forwards to A');
      t.equal(await withReadRepair(rig, increment), `:${count + 2}`);
      t.equal(await rig.finalValue(), String(count + 2));
    },
  },
  {
    name: 'a library increment counts once when read repair spreads its first attempt',
    nodeCount: 4,
    async run(t, rig) {
      const increment = () => rig.outcome(rig.kv.increment(KEY));
      const count = await incrementSteadily(rig, increment);
      t.equal(await withReadRepair(rig, increment), count + 1);
      t.equal(await rig.finalValue(), String(count + 1));
    },
  },
  {
    name: 'an append is applied once when two attempts reach only their own nodes and another append builds on the first',
    async run(t, rig) {
      const { cluster, a, b, c } = rig;
      const token = '<retried>';
      const outcome = outcomeOf(rig.kv.append(KEY, token, PATIENT));
      await rig.isolateWhenProposing(a, token);
      await cluster.run(5);
      rig.disconnect(a);
      await rig.isolateWhenProposing(b, token);
      for (const node of [a, b, c]) cluster.network.cutOneWay(CLIENT, node);
      await cluster.run(5);
      rig.disconnect(b);
      t.strictSame(cluster.storedValues(KEY, [a, b]), [token, token], 'both attempts are stored');
      cluster.network.heal(a, c);
      await cluster.eventually(async () => (await rig.redis(a, 'APPEND', KEY, '<other>')).startsWith(':'));
      t.strictSame(cluster.storedValues(KEY, [a, c]), [`${token}<other>`, `${token}<other>`]);
      for (const node of [a, c]) cluster.network.heal(b, node);
      await cluster.linked();
      cluster.heal();
      const reply = await cluster.until(outcome);
      t.equal(reply, token.length);
      t.equal(await rig.finalValue(), `${token}<other>`);
    },
  },
  {
    name: 'an append is applied once when a replica is wiped between two attempts',
    async run(t, rig) {
      const { cluster, a, b, c } = rig;
      rig.disconnect(c);
      cluster.network.cutOneWay(a, CLIENT);
      for (const node of [b, c]) cluster.network.cutOneWay(CLIENT, node);
      const outcome = outcomeOf(rig.kv.append(KEY, 'X', PATIENT));
      await cluster.run(20);
      t.strictSame(cluster.storedValues(KEY, [a, b, c]), ['X', 'X', ''], 'the first attempt took effect');
      cluster.loseDisk(b);
      for (const node of [a, b]) cluster.network.heal(c, node);
      await cluster.until(cluster.start(b));
      await cluster.eventually(async () => (await cluster.status(b)).state === 'serving');
      await cluster.linked();
      // The retry finds only the wiped replica, and the one that never saw the first attempt.
      cluster.isolate(a);
      cluster.network.heal(CLIENT, c);
      await cluster.run(200);
      for (const node of [b, c]) cluster.network.heal(a, node);
      t.equal(await cluster.until(outcome), 1);
      t.equal(await rig.finalValue(), 'X');
    },
  },
  {
    name: 'an append is applied once when its first attempt is held for 2.5 s while another replica restarts',
    async run(t, rig) {
      const { cluster, a, b } = rig;
      cluster.network.cutOneWay(CLIENT, a);
      rig.disconnect(a);
      t.equal(await rig.outcome(rig.kv.append(KEY, 'X')), 1);
      await cluster.restart(b);
      cluster.network.heal(a, b);
      await cluster.run(2000);
      t.equal(await rig.redis(a, 'GET', KEY), '"X"', 'A and B form a quorum');
      cluster.network.heal(CLIENT, a);
      await cluster.run(100);
      t.equal(await rig.finalValue(), 'X');
    },
  },
  {
    name: 'an append is applied once when its first attempt is held for 12 s',
    async run(t, rig) {
      rig.cluster.network.cutOneWay(CLIENT, rig.a);
      t.equal(await rig.outcome(rig.kv.append(KEY, 'X')), 1);
      await rig.cluster.run(11_500);
      t.equal(await rig.finalValue(), 'X');
    },
  },
];

for (const { name, nodeCount, run } of SCHEDULES)
  t.test(name, async (t) => run(t, await RetryRig.start({}, nodeCount)));
