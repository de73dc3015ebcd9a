/** Rules for the keys that a speculating transaction reads without a lock (`src/docs/transactions.md`). */

import { latin1 } from '../../../src/base/bytes.ts';
import { type FoundKey, provisionalBytes } from '../../../src/ops/key-view.ts';
import { ReadQuorum } from '../../../src/replication/coordinator/read-quorum.ts';
import { HeldVersions } from '../../../src/replication/replica/held-versions.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { LocalStates } from '../../../src/transactions/local-states.ts';
import { decodeIntent } from '../../../src/transactions/protocol/intent.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { Locks } from '../../../src/transactions/sharing/locks.ts';
import { copyOf } from '../../../src/transactions/snapshot.ts';
import { isSameVersion } from '../../../src/version/version.ts';
import type { Step } from '../transactions/port.ts';
import { type Interleaving, interleaved } from './interleaving.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { append, bug, get, set } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { apply } = Replica.prototype;
const { peek } = LocalStates.prototype;

const GRACE_MS = 100;
/** Tombstone GC leaves a slot alone for this long after a round. */
const NEXT_ROUND_MS = 5000;

const remove = (key: string): Step => ({ kind: 'delete', key });

/** Makes node `a` speculate on the transactions whose first key is `x`. */
function speculating(run: Interleaving): Promise<void> {
  return run.startAs('script with undeclared keys', 'a', get('x'), append('y', 'v1'));
}

/** One transaction reads `x` and writes `y`. Before these of its steps, another does the opposite, and leaves its intent on `x`. */
async function writeSkew(run: Interleaving, ...steps: Parameters<Interleaving['hold']>[]): Promise<void> {
  await speculating(run);
  const held = steps.map((step) => run.hold(...step));
  await run.start('a', get('x'), append('y', 'v2'));
  const releaseX = run.hold('release', 'x');
  await run.start('b', get('y'), append('x', 'v3'));
  for (const step of held) await step.proceed();
  await releaseX.proceed();
}

function beneathIntent(found: FoundKey): FoundKey {
  return found.isProvisional === true ? decodeIntent(provisionalBytes(found)).previous : found;
}

const noSecondRead = bug(
  'a transaction does not read an unlocked key again',
  NOT_SERIALIZABLE,
  async (run) => {
    await speculating(run);
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), append('y', 'v2'));
    await run.start('b', set('x', 'v3'));
    await run.start('b', set('y', 'v4'));
    await lockY.proceed();
  },
  () => patch(Steps.prototype, { isUnchanged: async () => true }),
);

const localFirstRead = bug(
  "a transaction takes the first read of an unlocked key from its node's replica",
  NOT_SERIALIZABLE,
  async (run) => {
    await speculating(run);
    const deliver = patch(Replica.prototype, {
      apply(key, record, isRepair, client, ...rest) {
        if (latin1(key.key()) !== 'x' || client.peer === undefined)
          apply.call(this, key, record, isRepair, client, ...rest);
      },
    });
    await run.start('a', set('x', 'v2'));
    const rereadX = run.hold('isUnchanged', 'x');
    await run.start('a', get('x'), append('y', 'v3'));
    await run.start('b', set('y', 'v4'));
    await run.start('b', get('x'));
    deliver();
    await rereadX.proceed();
  },
  () => {
    let local: LocalStates;
    return undoAll(
      patch(LocalStates.prototype, {
        peek(...args) {
          local = this;
          return peek.apply(this, args);
        },
      }),
      patch(Steps.prototype, {
        async observe(key) {
          const state = local.peek(key);
          return state && { state: copyOf(state), record: state.version };
        },
      }),
    );
  },
);

const firstReadPassesIntent = bug(
  'a transaction reads the previous state of an unlocked key from an intent',
  NOT_SERIALIZABLE,
  (run) => writeSkew(run, ['observe', 'x'], ['lock', 'y']),
  () =>
    patch(Steps.prototype, {
      observe(key) {
        return this.registers.read(key, (found, record) => ({ state: copyOf(beneathIntent(found)), record }));
      },
      isUnchanged(key, first) {
        return this.registers.read(key, (_, record) => isSameVersion(record, first.record));
      },
    }),
);

const secondReadPassesIntent = bug(
  'a transaction takes an unlocked key for unchanged while another holds it',
  NOT_SERIALIZABLE,
  (run) => writeSkew(run, ['lock', 'y']),
  () =>
    patch(Steps.prototype, {
      isUnchanged(key, { state }) {
        return this.registers.read(key, (found) =>
          isSameVersion(beneathIntent(found).version, state.version),
        );
      },
    }),
);

const unlockedWrite = bug(
  'a run counts though it writes an unlocked key',
  NOT_SERIALIZABLE,
  async (run) => {
    await speculating(run);
    const readX = run.hold('observe', 'x');
    await run.start('a', remove('x'), append('y', 'v2'));
    await run.start('b', set('x', 'v3'));
    await readX.proceed();
  },
  () => patch(Locks.prototype, { mayWrite: () => true }),
);

/** The script writes nothing, so the sweeper cannot abort it during the collection. */
async function collectedBetweenReads(run: Interleaving): Promise<void> {
  const { cluster } = run;
  const collected = () => cluster.eventually(() => cluster.names.every((name) => !cluster.stored(name, 'x')));
  await speculating(run);
  await collected();
  await run.pass(NEXT_ROUND_MS);
  const [readY, rereadX] = [run.hold('observe', 'y'), run.hold('isUnchanged', 'x')];
  await run.startAs('script', 'a', get('x'), get('y'));
  await run.start('b', set('x', 'v2'));
  await run.start('b', set('y', 'v3'));
  await readY.proceed();
  await run.start('b', set('y', 'v4'));
  await run.start('b', remove('x'));
  await collected();
  await rereadX.proceed();
}

const watermarkIgnored: PlantedBug = {
  name: 'a transaction takes an absent key for unchanged though the GC watermark has risen',
  run: interleaved(collectedBetweenReads, { tombstoneGraceMs: GRACE_MS }),
  violation: NOT_SERIALIZABLE,
  plant: () =>
    undoAll(
      patch(HeldVersions.prototype, { watermarkOf: () => 0 }),
      patch(ReadQuorum.prototype, {
        onWatermark() {
          this.watermark = 0;
        },
      }),
    ),
};

export const UNLOCKED_READ_BUGS: readonly PlantedBug[] = [
  noSecondRead,
  localFirstRead,
  firstReadPassesIntent,
  secondReadPassesIntent,
  unlockedWrite,
  watermarkIgnored,
];
