/**
 * The expiry of hash fields within a batch (`src/docs/collections.md`). It precedes every operation that does not see intents, so any
 * such operation commits it, even one that fails or does nothing.
 */

import { expireFields, NO_PURGE } from '../../ops/field-expiry.ts';
import type { KeyEvent } from '../../ops/key-events.ts';
import type { KeyState } from '../../ops/key-view.ts';
import { MAINTENANCE_TERMS } from '../../scheduling/request-terms.ts';
import type { AtomicOperation } from './operation.ts';

/** A few fields are purged at once, which spares their hash a second version. The sweep purges the rest. */
const PURGE = { fields: 32, bytes: 64 * 1024 };

/** Runs like an operation, but has no client. */
export class FieldExpiry implements AtomicOperation {
  readonly terms = MAINTENANCE_TERMS;
  readonly isPaced = true;
  readonly skipsRoomCheck = true;
  /** Those of the last call of {@link apply}. */
  events: readonly KeyEvent[] = [];
  readonly #cutoffMs: number;
  readonly #hasShortage: boolean;

  constructor(cutoffMs: number, hasShortage: boolean) {
    this.#cutoffMs = cutoffMs;
    this.#hasShortage = hasShortage;
  }

  apply(found: KeyState): KeyState | undefined {
    const outcome = expireFields(found, this.#cutoffMs, this.#hasShortage ? NO_PURGE : PURGE);
    this.events = outcome?.events ?? [];
    return outcome?.next;
  }

  onDone(): void {}

  onError(): void {}
}
