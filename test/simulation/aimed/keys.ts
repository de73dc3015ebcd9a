/**
 * The keys of an aimed run. Each history has a slot to itself, because a second difference in the slot would make the replicas list
 * its keys, and so find damage that they otherwise miss. It also has a part to itself, because one blocked slot holds up its whole part.
 */
import { firstSlotOf } from '../../../src/membership/config/move.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { buildRing } from '../../../src/ring/ring.ts';
import { slotOf } from '../../../src/ring/slot.ts';

/**
 * What happens to a key, first while all replicas take part, and then while one lags. A `transient` key is set and deleted at once, so
 * that collecting its tombstone raises the slot's watermark above the other keys.
 */
export const HISTORIES = {
  added: { first: [], later: ['set'] },
  kept: { first: ['set'], later: [] },
  replaced: { first: ['set'], later: ['set'] },
  deleted: { first: ['set'], later: ['delete'] },
  transient: { first: ['set', 'delete'], later: ['set', 'delete'] },
  /** It is set at the step, just before the damage, so it is in the log tails. */
  late: { first: [], later: [] },
} as const;

export interface KeyPlan {
  readonly name: string;
  readonly history: keyof typeof HISTORIES;
  readonly slot: number;
  /** A flipped bit strikes this key's entry. */
  readonly isTarget: boolean;
  /** It is read while a node is down. Its twin in another slot is not, because a read can repair a key. */
  readonly isProbed: boolean;
}

/** The keys of each slot. The first is the target. */
const SLOT_CONTENTS: readonly (readonly KeyPlan['history'][])[] = [
  ['added', 'transient'],
  ['kept', 'transient'],
  ['replaced', 'transient'],
  ['deleted', 'deleted', 'transient'],
  ['added', 'kept', 'deleted', 'transient'],
  ['late'],
];
/** A resync takes 1, 2, 4 and then 8 parts in a step, so the parts from this one on are resynced together. */
export const FIRST_PART = 7;

const hasher = await loadKeyHasher();
let plans: readonly KeyPlan[] | undefined;

/** In their slots, a leads, b is next, and d takes the place of c when it joins. */
export function keyPlans(): readonly KeyPlan[] {
  plans ??= SLOT_CONTENTS.flatMap((histories, i) =>
    twinSlotsIn(FIRST_PART + i).flatMap((slot, twin) =>
      histories.map((history, at) => ({
        name: nameIn(slot, `${history}${at}-`),
        history,
        slot,
        isTarget: at === 0 && history !== 'late',
        isProbed: twin === 1,
      })),
    ),
  );
  return plans;
}

function twinSlotsIn(part: number): number[] {
  const ringOf = (names: string) =>
    buildRing(
      [...names].map((name) => ({ name, weight: 1, zone: '' })),
      3,
      hasher,
    );
  const [before, after] = [ringOf('abc'), ringOf('abcd')];
  const slots: number[] = [];
  for (let slot = firstSlotOf(part); slots.length < 2; slot++)
    if (before.owners(slot).join() === '0,1,2' && !after.owners(slot).includes(2)) slots.push(slot);
  return slots;
}

function nameIn(slot: number, prefix: string): string {
  for (let i = 0; ; i++) {
    hasher.hash(Buffer.from(prefix + i));
    if (slotOf(hasher.hi) === slot) return prefix + i;
  }
}
