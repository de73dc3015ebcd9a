/**
 * The SCAN cursors of the cluster port. Each is a position (`ring/scan-position.ts`) whose low bits name the slot map, which fixes the
 * node's share. It stays below 2^52, because some clients store it as a double.
 */
import { slotPosition } from '../../ring/scan-position.ts';
import type { SlotMap } from '../../service/routing/slot-map.ts';
import type { Share } from './clients/cluster-view.ts';
import { ReplyError } from './errors.ts';

/** The scan of a share uses only positions that are multiples of this. */
export const SHARE_POSITION_STEP = 2 ** 12;
const NODE_COUNTS = 128;
const MAP_CHANGED = 'ERR the slot map has changed during this scan; refresh it, and scan every master again';

/** The position at which the cursor resumes, or 0 at the start. @throws ReplyError if the cursor is not from this share. */
export function positionInShare(cursor: number, { first, end, map }: Share): number {
  if (cursor === 0) return 0;
  const tag = cursor % SHARE_POSITION_STEP;
  if (tag !== tagOf(map)) throw new ReplyError(MAP_CHANGED);
  if (cursor < slotPosition(first) || cursor >= slotPosition(end))
    throw new ReplyError('ERR invalid cursor: it is from the scan of another node');
  return cursor - tag;
}

/** @param next a position, or 0 for the end. */
export function cursorInShare(next: number, { end, map }: Share): number {
  return next === 0 || next >= slotPosition(end) ? 0 : next + tagOf(map);
}

/** It includes the number of nodes, so one loss or join always changes it. */
function tagOf({ id, shards }: SlotMap): number {
  return (id * NODE_COUNTS + shards.length) % SHARE_POSITION_STEP;
}
