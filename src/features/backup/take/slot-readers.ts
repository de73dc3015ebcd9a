/** Decides for each slot how an increment finds its changed keys, and whether one is needed at all (`src/docs/backup.md`). */
import { equalBytes } from '../../../base/bytes.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import { TREE_HASH_BYTES } from '../../../storage/trees/slot-trees.ts';
import type { ReplyOf } from '../../../wire/peer-rpc.ts';
import { type BACKUP_POLL, type BACKUP_SLOTS, HAS_HASH, IN_STEP, VOTES } from '../notes/rpcs.ts';

export type Summary = ReplyOf<typeof BACKUP_SLOTS>;
export type Poll = ReplyOf<typeof BACKUP_POLL>;

/** The views of one slot that an increment accounts for. Together they are a majority. */
export interface SlotReaders {
  /** Their notes name the keys that have changed on them. For a full backup, this is any one view. */
  readonly inStep: readonly string[];
  /** Each has the same records as one of those, by its hash, whether it is in step itself or not. */
  readonly equal: readonly string[];
  /** Their keys must be compared with those of the first view that is in step. */
  readonly compared: readonly string[];
}

export const membersOf = ({ inStep, equal, compared }: SlotReaders) => [...inStep, ...equal, ...compared];

/**
 * An increment compares views only if it needs them for a majority. One that lags, and is left out, comes into step through its hash
 * once it has caught up. A full backup accounts for every view, because its scan may read any of them.
 * @returns undefined if no view is in step, or too few vote.
 */
export function readersOf(
  slot: number,
  owners: readonly string[],
  summaries: ReadonlyMap<string, Summary>,
  kind: 'full' | 'increment',
): SlotReaders | undefined {
  const has = (name: string, flag: number) => ((summaries.get(name)?.slots[slot] ?? 0) & flag) !== 0;
  const hashOf = (name: string) =>
    summaries.get(name)!.hashes.subarray(slot * TREE_HASH_BYTES, (slot + 1) * TREE_HASH_BYTES);
  const isEqual = (a: string, b: string) =>
    has(a, HAS_HASH) && has(b, HAS_HASH) && equalBytes(hashOf(a), hashOf(b));
  const needed = majority(owners.length);
  const voters = owners.filter((name) => has(name, VOTES));
  const candidates = kind === 'full' ? voters.slice(0, 1) : voters.filter((name) => has(name, IN_STEP));
  const inStep = candidates.filter(
    (name, i) => !candidates.slice(0, i).some((other) => isEqual(name, other)),
  );
  if (voters.length < needed || inStep.length === 0) return undefined;
  const others = voters.filter((name) => !inStep.includes(name));
  const equal = others.filter((name) => inStep.some((reference) => isEqual(name, reference)));
  const needsAll = kind === 'full' || inStep.length + equal.length < needed;
  return { inStep, equal, compared: needsAll ? others.filter((name) => !equal.includes(name)) : [] };
}

/**
 * - `gap`: a slot has a majority of voters, but none is in step, and no live owner is silent.
 * - `urgent`: a member is out of step, or its notes are filling up. Waiting could lead to a gap.
 * - `unchanged`: every slot has a majority that is in step, and no member has notes.
 * - `changed`: anything else, including too few replies to tell.
 *
 * @param polls has undefined for a member that is live, but has not replied.
 */
export function verdictOf(
  ownersOf: (slot: number) => readonly string[],
  polls: ReadonlyMap<string, Poll | undefined>,
): 'gap' | 'urgent' | 'unchanged' | 'changed' {
  const replies = [...polls.values()];
  let isUrgent = replies.some((poll) => poll?.isFilling);
  let isUnchanged = !replies.some((poll) => poll?.hasNotes);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owners = ownersOf(slot);
    let [voters, inStep, silent] = [0, 0, 0];
    for (const name of owners) {
      const flags = polls.get(name)?.slots[slot];
      if (flags === undefined) silent += polls.has(name) ? 1 : 0;
      else [voters, inStep] = [voters + (flags & VOTES ? 1 : 0), inStep + (flags & IN_STEP ? 1 : 0)];
    }
    const needed = majority(owners.length);
    if (inStep === 0 && silent === 0 && voters >= needed) return 'gap';
    isUrgent ||= inStep < voters;
    isUnchanged &&= inStep >= needed;
  }
  return isUrgent ? 'urgent' : isUnchanged ? 'unchanged' : 'changed';
}
