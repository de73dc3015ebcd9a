/** What the other nodes do about the intents of a large transaction, and what that costs. */
import t, { type Test } from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { pause } from '../../../src/ports/pause.ts';
import { Registers } from '../../../src/transactions/protocol/registers.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import type { Cluster } from '../../support/cluster.ts';
import { inLong, sampleOf } from '../../support/long.ts';
import { longTest } from '../../support/long-test.ts';
import { leaveCommitted, leavePending, numbered, provisionalOn, transact } from '../readers/rig.ts';
import { countersOn, get, sessionOn } from '../rig.ts';
import { formed } from './rig.ts';

const N = inLong(100, 20);

/** Counts the reads and updates that transactions take on all nodes from now on. */
function countSteps(t: Test): () => number {
  const { read, update } = Registers.prototype;
  let steps = 0;
  const undo = patch(Registers.prototype, {
    read(key, pick, options) {
      steps++;
      return read.call(this, key, pick, options) as Promise<never>;
    },
    update(key, change, options) {
      steps++;
      return update.call(this, key, change, options) as Promise<never>;
    },
  });
  t.teardown(undo);
  return () => steps;
}

async function msToRead(cluster: Cluster, node: string, key: string): Promise<[string | undefined, number]> {
  const { clock } = cluster;
  const startMs = clock.monotonicMs();
  return cluster.until(
    get(sessionOn(cluster, node), key).then((value) => [value, clock.monotonicMs() - startMs]),
  );
}

const resolvedOn = (cluster: Cluster, names: string[]) =>
  names.reduce((sum, name) => sum + countersOn(cluster, name).resolved, 0);

for (const count of inLong([N, 10 * N], [N])) {
  for (const [state, leave, stepsPerKey] of [
    ['pending', leavePending, 2],
    ['committed', leaveCommitted, 1],
  ] as const)
    t.test(
      `the ${count} intents of a dead coordinator's ${state} transaction are cleared once`,
      async (t) => {
        // With this seed a sweeper finds a committed record before its intents. In the rare other order, each key takes three steps.
        const cluster = await formed({}, 2);
        await leave(cluster, numbered('k', count, 'new'));
        cluster.crash('a');
        const steps = countSteps(t);
        await cluster.eventually(() => provisionalOn(cluster, ['b', 'c']) === 0);
        t.ok(steps() <= stepsPerKey * count + 160, `${steps()} steps`);
        t.equal((await msToRead(cluster, 'b', `k${count - 1}`))[0], state === 'pending' ? undefined : 'new');
      },
    );

  longTest(`a running transaction of ${count} keys costs the sweepers a few steps per second`, async (t) => {
    const cluster = await formed();
    await leavePending(cluster, numbered('k', count, 'new'));
    const steps = countSteps(t);
    await cluster.run(10_000);
    t.ok(steps() <= 50, `${steps()} steps`);
    t.matchStrict(countersOn(cluster, 'b'), { intents: count, unresolvedIntents: 0 });
  });
}

for (const fault of sampleOf(['crash', 'pause', 'isolate'] as const, 3))
  t.test(`after a ${fault} of the coordinator, a requested key is free within two seconds`, async (t) => {
    const cluster = await formed();
    await leavePending(cluster, numbered('k', N, 'new'));
    await cluster.run(3000);
    cluster[fault]('a');
    const [value, ms] = await msToRead(cluster, 'b', `k${N - 1}`);
    t.equal(value, undefined);
    t.ok(ms < 2000, `${ms} ms`);
  });

for (const [stallMs, isRequested] of [
  [1200, true],
  [2000, false],
] as const)
  longTest(`a coordinator that stalls for ${stallMs} ms keeps its transaction`, async (t) => {
    const cluster = await formed();
    const resume = await leavePending(cluster, numbered('k', N, 'new'));
    await cluster.run(3000);
    const aborts = t.capture(Steps.prototype, 'abort', Steps.prototype.abort);
    cluster.pause('a');
    if (isRequested) get(sessionOn(cluster, 'b'), 'k0').catch(() => {});
    await cluster.run(stallMs);
    cluster.resume('a');
    await cluster.run(1000);
    resume();
    t.equal((await msToRead(cluster, 'b', 'k0'))[0], 'new');
    t.equal(aborts().length, 0);
  });

longTest(
  'during a slow cleanup, a request frees its own key at once, and nobody releases the others',
  async (t) => {
    const cluster = await formed();
    const { release } = Steps.prototype;
    const seen = new Set<string>();
    t.teardown(
      patch(Steps.prototype, {
        async release(key, ...rest) {
          const isFirst = !seen.has(latin1(key));
          seen.add(latin1(key));
          if (isFirst) await pause(cluster.clock, (seen.size * 8000) / N);
          return release.call(this, key, ...rest);
        },
      }),
    );
    await cluster.until(transact(cluster, numbered('k', N, 'new')));
    for (const [node, key] of [
      ['a', 'k18'],
      ['b', 'k19'],
    ] as const) {
      const [value, ms] = await msToRead(cluster, node, key);
      t.equal(value, 'new');
      t.ok(ms < 100, `${ms} ms on ${node}`);
    }
    await cluster.eventually(() => provisionalOn(cluster) === 0);
    t.equal(resolvedOn(cluster, cluster.names), 2);
  },
);
