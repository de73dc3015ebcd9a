/** Large transactions on a virtual cluster, where more than two keys make one. */
import type { Test } from 'tap';
import { LargeAttempt } from '../../../src/transactions/large/large-attempt.ts';
import { LargeSeries } from '../../../src/transactions/large/large-series.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import type { TransactionView } from '../../../src/transactions/view.ts';
import { patch, undoAll } from '../../simulation/planted/planted-bug.ts';
import { Cluster } from '../../support/cluster.ts';
import { bytes, type Session, text } from '../rig.ts';

export function largeCluster(nodes = ['a', 'b', 'c'], tombstoneGraceMs = 60_000): Promise<Cluster> {
  return Cluster.formed({
    nodes,
    delayMs: [0.5, 0.5],
    hasLargeFiles: true,
    options: { tombstoneGraceMs, transactionLimits: { small: { keysMax: 2 } } },
  });
}

export const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

export const put = (view: TransactionView, key: string, value: string) =>
  view.write(bytes(key), { value: bytes(value), expiryMs: 0 });

/** Declares the keys, and appends to each. */
export function appendAll(session: Session, keys: readonly string[], suffix: string) {
  const run = (view: TransactionView) => {
    for (const key of keys) put(view, key, (text(view.read(bytes(key)).value) ?? '') + suffix);
  };
  return session.transact({ keys: keys.map(bytes), run });
}

/** Counts the steps, the large attempts and their runs until the test ends. */
export function counting(t: Test) {
  const counts = { attempts: 0, runs: 0, observe: 0, lock: 0, isUnchanged: 0, isLocked: 0, release: 0 };
  const count = (prototype: object, method: string, name: keyof typeof counts) => {
    const real = Reflect.get(prototype, method) as (...args: unknown[]) => unknown;
    return patch(prototype, {
      [method](this: unknown, ...args: unknown[]) {
        counts[name]++;
        return real.apply(this, args);
      },
    });
  };
  const steps = ['observe', 'lock', 'isUnchanged', 'isLocked', 'release'] as const;
  t.teardown(
    undoAll(
      count(LargeAttempt.prototype, 'prepare', 'attempts'),
      count(LargeSeries.prototype, 'run', 'runs'),
      ...steps.map((step) => count(Steps.prototype, step, step)),
    ),
  );
  return counts;
}

/** Runs `act` before the next lock of this key. */
export function beforeLock(
  t: Test,
  name: string,
  act: (steps: Steps, ...args: Parameters<Steps['lock']>) => Promise<unknown>,
) {
  const { lock } = Steps.prototype;
  let isDue = true;
  t.teardown(
    patch(Steps.prototype, {
      lock(...args) {
        if (!isDue || text(args[0]) !== name) return lock.apply(this, args);
        isDue = false;
        return act(this, ...args).then(() => lock.apply(this, args));
      },
    }),
  );
}
