/** The changes of a member's absence mark, as pure functions. Each returns `config` itself if it no longer applies. */
import { assert } from '../../base/errors.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { ALL_SLOTS } from '../../ring/slot.ts';
import {
  type Absence,
  behindSinceOf,
  isBehindIn,
  isExcused,
  partsBehind,
  SLOTS_LEFT_MAX,
  type SlotLeft,
} from './absence.ts';
import { type ClusterConfig, type Member, majority, memberNamed } from './cluster-config.ts';
import { successor } from './config-changes.ts';
import { hasPart, PARTS, partOf } from './move.ts';
import { SlotOwners } from './slot-owners.ts';

/** Excuses a member in all parts, and fences them, so that it cannot vote without knowing that. */
export function excuse(config: ClusterConfig, { name, identity }: Member, hasher: KeyHasher): ClusterConfig {
  const member = memberNamed(config, name);
  if (member?.identity !== identity) return config;
  if (member.leaving === 'dead' || isExcused(member.absence) || !hasMajorityWithout(config, member, hasher))
    return config;
  const epoch = config.epoch + 1;
  const since = new Array<number>(PARTS).fill(epoch);
  const behindSince = since.map((_, part) => member.absence?.behindSince[part] || epoch);
  const absence = { ...member.absence, epoch, behindSince, returning: 0 };
  return successor(config, { since, members: marked(config, name, absence) });
}

/**
 * Records that a member has resynced some parts, and which it resyncs next.
 * @param from the mark under which it has worked. Any other voids that work.
 * @param parts `left` lists the slots of the resynced parts that stay behind.
 */
export function advanceReturn(
  config: ClusterConfig,
  name: string,
  from: Absence,
  parts: { readonly resynced: number; readonly returning: number; readonly left?: readonly number[] },
): ClusterConfig {
  const { resynced, returning, left = [] } = parts;
  assert((resynced & ~from.returning) === 0, 'tombstone GC waits while a member resyncs a part');
  if (memberNamed(config, name)?.absence?.epoch !== from.epoch) return config;
  const behindSince = from.behindSince.map((since, part) => (hasPart(resynced, part) ? 0 : since));
  assert(
    left.every((slot) => hasPart(resynced, partOf(slot)) && isBehindIn(from, slot)),
    'only a slot that was behind can be left',
  );
  const slotsLeft = slotsLeftAfter(from, resynced, left);
  assert(slotsLeft.length <= SLOTS_LEFT_MAX, 'the mark has room for its slots');
  const absence = {
    epoch: config.epoch + 1,
    behindSince,
    returning,
    ...(slotsLeft.length > 0 && { slotsLeft }),
  };
  return successor(config, { members: marked(config, name, absence) });
}

/** The single slots that a mark lists once these parts are resynced, except for the slots `left`. */
export function slotsLeftAfter(from: Absence, resynced: number, left: readonly number[]): SlotLeft[] {
  const others = from.slotsLeft?.filter(([slot]) => !hasPart(resynced, partOf(slot))) ?? [];
  return [...others, ...left.map((slot): SlotLeft => [slot, behindSinceOf(from, slot)])];
}

/** Removes the mark of a member that is behind in no part. */
export function clearAbsence(config: ClusterConfig, name: string, from: Absence): ClusterConfig {
  assert(partsBehind(from) === 0, 'a member keeps its mark until it has resynced all slots');
  if (memberNamed(config, name)?.absence?.epoch !== from.epoch) return config;
  return successor(config, { members: marked(config, name, undefined) });
}

/** Whether each of the member's slots has a majority of other owners that are neither marked nor dead. */
function hasMajorityWithout(config: ClusterConfig, member: Member, hasher: KeyHasher): boolean {
  const slots = new SlotOwners(config, hasher);
  const index = config.members.indexOf(member);
  const counts = config.members.map(
    (each) => each !== member && each.absence === undefined && each.leaving !== 'dead',
  );
  const lists = new Set(
    ALL_SLOTS.flatMap((slot) => [slots.owners(slot), slots.previous(slot) ?? slots.owners(slot)]),
  );
  return [...lists].every(
    (owners) =>
      !owners.includes(index) || owners.filter((owner) => counts[owner]).length >= majority(owners.length),
  );
}

function marked({ members }: ClusterConfig, name: string, absence: Absence | undefined): readonly Member[] {
  return members.map((member) => {
    const { absence: _, ...unmarked } = member;
    return member.name === name ? { ...unmarked, ...(absence && { absence }) } : member;
  });
}
