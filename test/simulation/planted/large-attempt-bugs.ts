/** Rules for the rounds of a large attempt (`src/docs/large-transactions.md`). */

import { latin1 } from '../../../src/base/bytes.ts';
import { definite, type KvError } from '../../../src/base/errors.ts';
import { DroppedState } from '../../../src/transactions/dropped-state.ts';
import { Claimant } from '../../../src/transactions/large/claimant.ts';
import { HeldValues } from '../../../src/transactions/large/held-values.ts';
import { LargeLocks } from '../../../src/transactions/large/large-locks.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { type Interleaving, interleaved } from './interleaving.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { append, appendBoth, get, set } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { acquire } = LargeLocks.prototype;
const { isSame } = HeldValues.prototype;
const { isUnchanged, lock } = Steps.prototype;

/** Every transaction on both keys is large, and its claim is lost. */
function bug(
  name: string,
  script: (run: Interleaving) => Promise<void>,
  plant: () => () => void,
  heldBytesMax?: number,
): PlantedBug {
  const unclaimed = (run: Interleaving) => script(run).finally(patch(Claimant.prototype, { async add() {} }));
  const run = interleaved(unclaimed, {
    transactionLimits: { small: { keysMax: 1 }, large: { heldBytesMax } },
  });
  return { name: `a large attempt ${name}`, run, violation: NOT_SERIALIZABLE, plant };
}

const validatedOnce = bug(
  'does not validate its other keys again after a new lock',
  async (run) => {
    const validateY = run.hold('isLocked', 'y');
    await run.start('a', get('x'), append('y', 'v1'));
    await run.start('b', set('x', 'v2'));
    await run.start('b', set('y', 'v3'));
    await validateY.proceed();
  },
  () => {
    const valid = new Set<string>();
    return patch(Steps.prototype, {
      async isUnchanged(key, ...rest) {
        if (await isUnchanged.call(this, key, ...rest)) valid.add(latin1(key));
        return valid.has(latin1(key));
      },
    });
  },
);

const changeIgnored = bug(
  'keeps its run though a lock found another state than the first read',
  async (run) => {
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), append('y', 'v1'));
    await run.start('b', set('y', 'v2'));
    await lockY.proceed();
  },
  () =>
    patch(LargeLocks.prototype, {
      async acquire(writes) {
        await acquire.call(this, writes);
        this.hasChanged = false;
      },
    }),
);

const droppedVersionIgnored = bug(
  'does not compare the version of a dropped value',
  async (run) => {
    await run.start('b', set('y', 'v1'));
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), append('y', 'v2'));
    await run.start('b', set('y', 'v3'));
    await lockY.proceed();
  },
  () =>
    patch(HeldValues.prototype, {
      isSame(found, held) {
        return held instanceof DroppedState || isSame.call(this, found, held);
      },
    }),
  0,
);

const droppedNotReloaded = bug(
  'runs on what it has kept of a dropped value',
  async (run) => {
    await run.start('b', set('y', 'v1'));
    await run.start('a', get('x'), append('y', 'v2'));
  },
  () =>
    patch(LargeLocks.prototype, {
      async reload() {
        return this.states;
      },
    }),
  0,
);

const observedWrite = bug(
  'does not lock an observed key that it writes',
  (run) => run.start('a', ...appendBoth('v1')),
  () =>
    patch(LargeLocks.prototype, {
      acquire() {
        return acquire.call(this);
      },
    }),
);

const lockRepeated = bug(
  'repeats a Lock whose outcome is unknown',
  async (run) => {
    const [lockX, validateX] = [run.hold('lock', 'x'), run.hold('isLocked', 'x')];
    await run.start('a', ...appendBoth('v1'));
    await lockX.timeOut();
    await run.pass();
    await run.start('b', set('x', 'v2'));
    await lockX.takeEffect();
    await validateX.proceed();
  },
  () =>
    patch(Steps.prototype, {
      lock(...args) {
        return lock
          .apply(this, args)
          .catch(({ code, message }: KvError) => Promise.reject(definite(code, message)));
      },
    }),
);

const earlyException = bug(
  'keeps a locked key from expiring in its first 10 s',
  async (run) => {
    await run.start('a', set('x', 'v1', 150));
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), get('y'), append('y', 'v2'));
    await run.start('b', set('y', 'v3'));
    await lockY.proceed();
  },
  () => patch(LargeLocks.prototype, { async expireAll() {} }),
);

export const LARGE_ATTEMPT_BUGS: readonly PlantedBug[] = [
  validatedOnce,
  changeIgnored,
  droppedVersionIgnored,
  droppedNotReloaded,
  observedWrite,
  lockRepeated,
  earlyException,
];
