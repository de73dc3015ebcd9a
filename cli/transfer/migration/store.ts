/** What the copier knows of a key, whichever side holds it. */
import type { AnyValue } from '../large/spooled-collection.js';

export interface StoreKey {
  /** Its number in Redis, which `--db` may map to another in the cluster. */
  readonly database: number;
  /** One character per byte (Latin-1). */
  readonly name: string;
}

/** A state that a key had at one instant. */
export interface KeyState {
  readonly value: AnyValue;
  /** When the key expires, on kvcli's monotonic clock; infinite if it does not. */
  readonly endsAtMs: number;
}
