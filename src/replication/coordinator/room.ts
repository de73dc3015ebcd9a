/**
 * Decides from the shortages that replicas advertise whether a write can reach its quorum. The coordinator refuses it
 * before sending anything, which makes NO_SPACE definite. `replica/growth-gate.ts` is the replicas' side.
 */

import { definite, type KvError } from '../../base/errors.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { isPaged, storedBytesOf } from '../../collections/collection.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import type { KeyState } from '../../ops/key-view.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { noSpaceMessage } from '../../storage/space/space.ts';
import { hasSelf, type Placement, type ReplicaPeer } from '../peer.ts';

/** What a write adds: a key or pages, which take memory and disk, or only bytes on disk. */
export type Growth = 'key' | 'bytes';

export function hasShortage(owners: readonly ReplicaPeer[]): boolean {
  for (let i = 0; i < owners.length; i++) if (owners[i]!.shortage !== undefined) return true;
  return false;
}

/**
 * Undefined if the new state takes no more room than the old one, as after a delete or a change of expiry.
 * The release of an intent must always pass, or the key would stay locked.
 * @param beforeBytes the size of the old value, if `before` does not hold it.
 */
export function growthOf(before: KeyState, after: KeyState, beforeBytes?: number): Growth | undefined {
  if (after.value === undefined || before.isProvisional === true) return undefined;
  if (before.value === undefined) return 'key';
  if (storedBytesOf(after.value) <= (beforeBytes ?? storedBytesOf(before.value))) return undefined;
  return isPaged(after.value) ? 'key' : 'bytes';
}

/** The error for a write that fewer than `needed` live replicas have room for. The cluster's own records always pass. */
export function noRoomError(
  key: KeyRef,
  owners: readonly ReplicaPeer[],
  needed: number,
  growth: Growth | undefined,
): KvError | undefined {
  if (growth === undefined || isSystemKey(key.bytes, key.start, key.length)) return undefined;
  const live = owners.filter(({ isLive }) => isLive);
  const full = live.filter(
    ({ shortage }) => shortage === 'disk' || (shortage === 'memory' && growth === 'key'),
  );
  if (full.length === 0 || live.length - full.length >= needed) return undefined;
  const absent = owners.find(({ isLive }) => !isLive);
  const { name, shortage, eviction } = full[0]!;
  return definite('NO_SPACE', noSpaceMessage(name, shortage!, absent?.name, eviction?.outlook));
}

/** {@link noRoomError} for a plain write of a value. @param replica the local one. */
export function noRoomForValueError(
  key: KeyRef,
  owners: readonly ReplicaPeer[],
  needed: number,
  replica: { holds(key: KeyRef): boolean },
): KvError | undefined {
  // Only a replica knows whether the key is new. If none has room for a new key, they all refuse it or all overwrite it.
  const mayOverwrite = hasSelf(owners)
    ? replica.holds(key)
    : owners.every(({ isLive, shortage }) => !isLive || shortage !== undefined);
  return noRoomError(key, owners, needed, mayOverwrite ? 'bytes' : 'key');
}

/** {@link noRoomError} for a majority of the key's replicas. */
export function noMajorityRoomError(
  placement: Placement,
  key: KeyRef,
  growth: Growth | undefined,
): KvError | undefined {
  const owners = placement.owners(slotOf(key.hashHi));
  return noRoomError(key, owners, majority(owners.length), growth);
}

/** Whether reads and prepare rounds of a slot can commit a record without the replicas that are short of space. */
export function hasQuorumWithRoom(placement: Placement, slot: number): boolean {
  const owners = placement.owners(slot);
  const needed = Math.max(majority(owners.length), quorumOf(placement.readQuorum, owners.length));
  return owners.filter(({ isLive, shortage }) => isLive && shortage === undefined).length >= needed;
}
