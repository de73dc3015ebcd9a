/** Rules for locking and validating the keys of a transaction. */

import { ABSENT, type KeyState } from '../../../src/ops/key-view.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { NODE_TERMS } from '../../../src/scheduling/request-terms.ts';
import { Job } from '../../../src/transactions/job.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { Locks } from '../../../src/transactions/sharing/locks.ts';
import { SpeculativeSeries } from '../../../src/transactions/sharing/speculation.ts';
import { copyOf } from '../../../src/transactions/snapshot.ts';
import { NO_VERSION } from '../../../src/version/version.ts';
import type { Step } from '../transactions/port.ts';
import { simulated } from './finders.ts';
import type { Interleaving } from './interleaving.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { append, appendBoth, bug, commitWithoutRelease, get, SMALL_RUN, set } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { lock } = Steps.prototype;
const { acquire, expire, validate } = Locks.prototype;

/** The keys that the participants will write, from runs on absent keys. */
function writesAhead({ batch }: Locks): Set<string> {
  const states = { size: 0, get: () => ({ ...ABSENT, version: NO_VERSION }) };
  const runs = batch.participants().map(({ job }) => job.runner.runAt({ states, nowMs: 0, stateBytes: 0 }));
  return new Set(runs.flatMap((run) => ('writes' in run ? [...run.writes.keys()] : [])));
}

/** Validates only the keys that `isValidated` chooses. */
function validating(isValidated: (isWritten: boolean, name: string, locks: Locks) => boolean): () => void {
  return patch(Locks.prototype, {
    async validate() {
      const writes = writesAhead(this);
      const skipped = [...this.states].filter(([name]) => !isValidated(writes.has(name), name, this));
      for (const [name] of skipped) this.states.delete(name);
      const isValid = await validate.call(this);
      for (const [name, state] of skipped) this.states.set(name, state);
      return isValid;
    },
  });
}

/** Plain writes replace the intent on `x`, and then change `y` before the transaction locks it. */
async function writesBetweenLocks(run: Interleaving, ...steps: Step[]): Promise<void> {
  const lockY = run.hold('lock', 'y');
  await run.start('a', ...steps);
  await run.start('b', set('x', 'v2'));
  await run.start('b', set('y', 'v3'));
  await lockY.proceed();
}

const noValidation = bug(
  'a transaction does not validate its locks',
  NOT_SERIALIZABLE,
  (run) => writesBetweenLocks(run, get('x'), append('y', 'v1')),
  () => validating(() => false),
);

const overwritesNotValidated = bug(
  'a transaction does not validate the keys that it overwrites',
  NOT_SERIALIZABLE,
  (run) => writesBetweenLocks(run, set('x', 'v1'), set('y', 'v1')),
  () => validating((isWritten) => !isWritten),
);

const readsNotLocked = bug(
  'a transaction does not lock the keys that it only reads',
  NOT_SERIALIZABLE,
  async (run) => {
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), append('y', 'v1'));
    await run.start('b', get('y'), append('x', 'v2'));
    await lockY.proceed();
  },
  () => {
    // These keys stay unvalidated even if a late participant writes them, because an assertion would find the bug before the checker.
    const unlocked = new WeakMap<Locks, Set<string>>();
    return undoAll(
      validating((isWritten, name, locks) => isWritten && !unlocked.get(locks)?.has(name)),
      patch(Locks.prototype, {
        async acquire() {
          const writes = writesAhead(this);
          for (const [name, key] of this.batch.keys) {
            if (writes.has(name) || this.states.has(name)) continue;
            unlocked.set(this, new Set(unlocked.get(this)).add(name));
            this.states.set(name, await this.steps.registers.read(key, copyOf, { waitsForIntents: true }));
          }
          return acquire.call(this);
        },
      }),
    );
  },
);

const lockRepeated = bug(
  'a transaction repeats a Lock whose outcome is unknown',
  NOT_SERIALIZABLE,
  async (run) => {
    const [lockX, lockY] = [run.hold('lock', 'x'), run.hold('lock', 'y')];
    await run.start('a', ...appendBoth('v1'));
    await lockX.timeOut();
    await run.start('b', set('x', 'v2'));
    await run.start('b', set('y', 'v3'));
    await lockX.takeEffect();
    await lockY.proceed();
  },
  () =>
    patch(Steps.prototype, {
      lock(...args) {
        return lock.apply(this, args).catch(() => lock.apply(this, args));
      },
    }),
);

/** `x` expires after a transaction has locked it. Then `y` is written, before the transaction locks that. */
async function expiryBetweenLocks(run: Interleaving): Promise<void> {
  await run.start('a', set('x', 'v1', 150));
  const lockY = run.hold('lock', 'y');
  await run.start('a', get('x'), get('y'), append('y', 'v2'));
  await run.start('b', set('y', 'v3'));
  await lockY.proceed();
}

const expiryPerLock = bug(
  'a transaction evaluates expiry only as it locks each key',
  NOT_SERIALIZABLE,
  expiryBetweenLocks,
  () => patch(Locks.prototype, { expire: () => [] }),
);

const expiryNotCommitted = bug(
  'a transaction does not commit an expiry that it has seen',
  NOT_SERIALIZABLE,
  (run) => {
    run.cluster.believeOwnClocks();
    run.cluster.skew('c', -60_000);
    return expiryBetweenLocks(run);
  },
  () =>
    patch(Locks.prototype, {
      expire(...args) {
        const dueHashes = expire.apply(this, args);
        this.expired.clear();
        return dueHashes;
      },
    }),
);

const rewriteDropsFlag = bug(
  'an internal rewrite turns the intent of a transaction into a value',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    await run.rewrite('y');
    await releaseY.proceed();
  },
  () =>
    patch(Coordinator.prototype, {
      async rewrite(key) {
        const apply = ({ value, expiryMs }: KeyState): KeyState => ({ value, expiryMs });
        this.executeAtomic(
          key,
          { terms: NODE_TERMS, seesIntents: true, apply, onDone() {}, onError() {} },
          0,
        );
      },
    }),
);

const predictionTrusted = bug(
  'a speculative run counts though a lock found another state',
  NOT_SERIALIZABLE,
  async (run) => {
    await run.startAs('script with undeclared keys', 'a', ...appendBoth('v1'));
    const lockY = run.hold('lock', 'y');
    await run.start('a', ...appendBoth('v2'));
    await run.start('b', append('y', 'v3'));
    await lockY.proceed();
  },
  () => patch(SpeculativeSeries.prototype, { holdsAt: () => true }),
);

const watchIgnored: PlantedBug = {
  name: 'a transaction locks a key without checking its WATCH',
  run: simulated({ ...SMALL_RUN, delayMs: [1, 10] }),
  violation: NOT_SERIALIZABLE,
  plant: () => patch(Job.prototype, { hasWatchChanged: () => false }),
};

export const LOCK_BUGS: readonly PlantedBug[] = [
  noValidation,
  overwritesNotValidated,
  readsNotLocked,
  lockRepeated,
  expiryPerLock,
  expiryNotCommitted,
  rewriteDropsFlag,
  predictionTrusted,
  watchIgnored,
];
