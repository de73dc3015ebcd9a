/** The write that expires the fields of a hash. Nothing else does, so no reader's clock can bring one back (`src/docs/collections.md`). */
import { assert } from '../base/errors.ts';
import { EXPIRY_MS_MAX } from '../base/limits.ts';
import { isCollection } from '../collections/collection.ts';
import { HashEditor } from '../collections/editors.ts';
import { PURGE_ALL, type PurgeAllowance } from '../collections/hash/deadlines.ts';
import type { KeyEvent } from './key-events.ts';
import { ABSENT, type KeyState } from './key-view.ts';

export type { PurgeAllowance };

/** Of a tree, only the root changes. */
export const NO_PURGE: PurgeAllowance = { fields: 0, bytes: 0 };
/** A flat hash is written whole in any case. One above this size is about to become a tree. */
const PURGED_WHOLE_BYTES_MAX = 8192;

/** The earliest deadline of a visible field, or 0. */
export function nextFieldMs({ value }: KeyState): number {
  return isCollection(value) ? (value.fieldState?.nextMs ?? 0) : 0;
}

export function areFieldsDue(state: KeyState, cutoffMs: number): boolean {
  const nextMs = nextFieldMs(state);
  return nextMs > 0 && nextMs <= cutoffMs;
}

export function hasHiddenFields({ value }: KeyState): boolean {
  return isCollection(value) && (value.fieldState?.hiddenCount ?? 0) > 0;
}

/** When the key or the first of its fields expires, or 0. */
export function wakeMsOf(state: KeyState): number {
  const nextMs = nextFieldMs(state);
  return nextMs === 0 ? state.expiryMs : Math.min(nextMs, state.expiryMs || EXPIRY_MS_MAX);
}

/**
 * Hides all fields with deadlines up to the cutoff, and purges some hidden fields. It is pure.
 * @returns undefined if that changes nothing, or if the whole key expires by then.
 * @throws PagesMissing, or KvError
 */
export function expireFields(
  state: KeyState,
  cutoffMs: number,
  allowance: PurgeAllowance,
): { readonly next: KeyState; readonly events: readonly KeyEvent[] } | undefined {
  const { value: before, expiryMs } = state;
  if (!isCollection(before) || (expiryMs > 0 && expiryMs <= cutoffMs)) return undefined;
  if (!areFieldsDue(state, cutoffMs) && !hasHiddenFields(state)) return undefined;
  const hash = new HashEditor(before);
  const count = hash.expire(cutoffMs);
  if (!hash.exists) return { next: ABSENT, events: ['hexpired', 'del'] };
  hash.purge(before.isPaged || before.length > PURGED_WHOLE_BYTES_MAX ? allowance : PURGE_ALL);
  if (!hash.isChanged) return undefined;
  const value = hash.seal()!;
  assert(value.length <= before.length, 'expiry never grows a hash, so full replicas accept it');
  return { next: { value, expiryMs }, events: count > 0 ? ['hexpired'] : [] };
}
