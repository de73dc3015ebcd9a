/**
 * Expiry at one instant for all keys. A single-key step evaluates expiry when it happens, so states that were read or
 * locked one after the other may have expired by the time the last one arrives.
 */
import { latin1Bytes } from '../base/bytes.ts';
import { assert } from '../base/errors.ts';
import { bindValue, isPaged } from '../collections/collection.ts';
import { expireFields, NO_PURGE } from '../ops/field-expiry.ts';
import type { KeyEvent } from '../ops/key-events.ts';
import { ABSENT, type FoundKey, type KeyState, UNKNOWN_VERSION } from '../ops/key-view.ts';
import type { Coordinator } from '../replication/coordinator.ts';
import { PagesGone } from '../replication/pages/page-scope.ts';
import { NO_VERSION } from '../version/version.ts';

/** The state that an expiry leaves. The attempt that commits it publishes its events. */
export interface ExpiredState extends FoundKey {
  readonly events: readonly KeyEvent[];
}

export function hasExpired({ expiryMs }: KeyState, nowMs: number): boolean {
  return expiryMs !== 0 && expiryMs <= nowMs;
}

/** What a run finds in place of an expired state. */
export const EXPIRED: ExpiredState = { ...ABSENT, version: NO_VERSION, events: ['expired'] };

/**
 * Expires the due fields of a hash.
 * @returns undefined if its pages are gone, usually because a write has replaced it. @throws KvError, definite.
 */
export async function withoutDueFields(
  name: string,
  state: KeyState,
  nowMs: number,
  { pages, work }: Pick<Coordinator, 'pages' | 'work'>,
): Promise<ExpiredState | undefined> {
  const scope = pages.open();
  try {
    const source = scope.source(latin1Bytes(name));
    const bound = { value: bindValue(state.value, source), expiryMs: state.expiryMs };
    // A tree changes only its root, so that no state outgrows the memory that its lock has reserved.
    const expiry = await scope.run(() => work.run(() => expireFields(bound, nowMs, NO_PURGE)));
    assert(expiry !== undefined, 'a due hash has a field to expire');
    const { value, expiryMs } = expiry.next;
    // The worker and the remembered states need an encoded root.
    const stored = isPaged(value) ? value.store(source) : value;
    return { value: stored, expiryMs, version: UNKNOWN_VERSION, events: expiry.events };
  } catch (error) {
    if (error instanceof PagesGone) return undefined;
    throw error;
  } finally {
    scope.close();
  }
}
