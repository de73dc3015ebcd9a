/** The per-slot status: the owners and their changes, and the state and key counts of the local replica. */

import type { MoveStep, SlotMap, SlotMove, SlotState } from '../../base/slot-map.ts';
import type { SlotOwners } from '../../membership/config/slot-owners.ts';
import type { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import { ALL_SLOTS, type Slot, slotOf } from '../../ring/slot.ts';
import type { Body } from '../../wire/body.ts';
import { notAMember } from './member-lookup.ts';
import type { ClusterParts } from './parts.ts';

export function slotViews(parts: ClusterParts, antiEntropy: AntiEntropy): readonly Body[] {
  const { coordinator, trees, dueIndex } = parts;
  const transactionRecords = new Uint32Array(ALL_SLOTS.length);
  for (const { hashHi } of dueIndex.provisional.transactionRecordKeys())
    transactionRecords[slotOf(hashHi)]!++;
  return ALL_SLOTS.map((slot) => {
    const owners = coordinator.placement.owners(slot);
    const names = owners.map(({ name }) => name);
    if (!owners.some(({ isSelf }) => isSelf)) return { slot, owners: names };
    const { records, tombstones } = trees.counts(slot);
    const state = stateOf(parts, antiEntropy, slot);
    const keys = Math.max(0, records - tombstones - transactionRecords[slot]!);
    return { slot, owners: names, state, keys, tombstones };
  });
}

/** @throws KvError `NOT_A_MEMBER`. */
export function slotMap(parts: ClusterParts, antiEntropy: AntiEntropy): SlotMap {
  const { slots } = parts;
  const { config, identity } = parts.state;
  if (config === undefined || slots === undefined) throw notAMember();
  const members = config.members.map(({ name }) => name);
  const self = members.indexOf(identity.name);
  const owners = ALL_SLOTS.map((slot) => slots.owners(slot));
  const states: Record<SlotState, Slot[]> = { in_sync: [], divergent: [], unbuilt: [], unsynced: [] };
  for (const slot of ALL_SLOTS)
    if (owners[slot]!.includes(self)) states[stateOf(parts, antiEntropy, slot)].push(slot);
  return { node: identity.name, epoch: config.epoch, members, owners, states, moves: slotMoves(slots) };
}

function stateOf({ votes, trees }: ClusterParts, antiEntropy: AntiEntropy, slot: Slot): SlotState {
  if (votes.isSyncing(slot)) return 'unsynced';
  if (!trees.isBuilt(slot)) return 'unbuilt';
  return antiEntropy.differs(slot) ? 'divergent' : 'in_sync';
}

export function slotMoves(slots: SlotOwners): SlotMove[] {
  const groups = new Map<string, SlotMove & { slots: Slot[] }>();
  for (const slot of ALL_SLOTS) {
    const move = moveOf(slots, slot);
    if (move === undefined) continue;
    const key = `${move.step} ${move.gaining} ${move.losing}`;
    if (!groups.has(key)) groups.set(key, { ...move, slots: [] });
    groups.get(key)!.slots.push(slot);
  }
  return [...groups.values()];
}

/** A slot that has moved, but has to move again, counts as queued. */
function moveOf(slots: SlotOwners, slot: Slot): Omit<SlotMove, 'slots'> | undefined {
  const owners = slots.owners(slot);
  const { from, to } = slots.transition(slot);
  return (
    ownerChange('catching_up', slots.previous(slot) ?? owners, owners) ??
    ownerChange('copying', owners, to) ??
    ownerChange('queued', owners, slots.target(slot)) ??
    ownerChange('moved', from, owners)
  );
}

/** Undefined if the owners are the same, in any order. */
function ownerChange(step: MoveStep, before: readonly number[], after: readonly number[]) {
  if (before === after) return undefined;
  const gaining = after.filter((member) => !before.includes(member));
  const losing = before.filter((member) => !after.includes(member));
  return gaining.length + losing.length === 0 ? undefined : { step, gaining, losing };
}
