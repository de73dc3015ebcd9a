/** What an atomic operation is, as the coordinator sees it: a function of what a key holds, and somebody to tell the outcome. */

import type { ErrorCode } from '../../base/errors.js';
import { isTombstone, recordExpiryMs, recordValue } from '../../version/record.js';
import type { RecordBytes } from '../../version/record-ref.js';
import type { Version } from '../../version/version.js';

/** What a key holds, or is to hold. */
export interface KeyState {
  /** Undefined: the key is absent. A view that is valid during the call only. */
  readonly value: Uint8Array | undefined;
  /** Milliseconds since 1970; 0: it does not expire. */
  readonly expiryMs: number;
}

export interface FoundKey extends KeyState {
  /** Of the record that says it; time 0: nobody has ever written the key. */
  readonly version: Version;
}

/** The id that a client has given to an operation: it may send it again, and it takes place once. */
export interface ClientCall {
  /** The id, and a checksum of what is asked for. */
  readonly bytes: Uint8Array;
  /** When the client sent it first, by this node's monotonic clock; if it did so here: when it came. */
  readonly sentMs: number;
  /** Other nodes may have got it before. */
  readonly isRepeated: boolean;
}

export interface AtomicOperation {
  readonly call?: ClientCall | undefined;
  /** What the last call of {@link change} has answered, to be kept for when it is asked for again; undefined: it is too much. */
  answerBytes?(): Uint8Array | undefined;
  /** It has taken place before, with this answer. */
  onRepeated?(answer: Uint8Array, version: Version): void;
  /** It is told its version, which must say what it has left: so nothing joins it in one record after it. */
  readonly wantsVersion?: boolean;
  /**
   * What the key is to hold; undefined: it stays as it is. Called anew when an attempt has certainly not taken place.
   * @throws KvError that is answered to this operation alone; the key stays as it is.
   */
  change(found: FoundKey, nowMs: number): KeyState | undefined;
  /** The last call of {@link change} has taken place. @param version of what the key holds since. */
  onDone(version: Version): void;
  onError(code: ErrorCode, message: string, isDefinite: boolean): void;
}

/** What a settled record says. @param version time 0: there is none, whatever the bytes are. */
export function foundIn({ bytes, start, length }: RecordBytes, version: Version): FoundKey {
  if (version.time === 0 || isTombstone(bytes, start)) return { value: undefined, expiryMs: 0, version };
  return { value: recordValue(bytes, start, length), expiryMs: recordExpiryMs(bytes, start), version };
}
