/**
 * Expiry at one instant for all keys. A single-key step evaluates expiry when it happens, so states that were read or
 * locked one after the other may have expired by the time the last one arrives.
 */
import type { KeyEvent } from '../ops/key-events.js';
import { ABSENT, type FoundKey, type KeyState } from '../ops/key-view.js';
import { NO_VERSION } from '../version/version.js';

/** The state that an expiry leaves. The attempt that commits it publishes its events. */
export interface ExpiredState extends FoundKey {
  readonly events: readonly KeyEvent[];
}

export function hasExpired({ expiryMs }: KeyState, nowMs: number): boolean {
  return expiryMs !== 0 && expiryMs <= nowMs;
}

/** What a run finds in place of an expired state. */
export const EXPIRED: ExpiredState = { ...ABSENT, version: NO_VERSION, events: ['expired'] };
