/** What an atomic operation is, as the coordinator sees it: a function of what a key holds, and somebody to tell the outcome. */

import type { ErrorCode } from '../../base/errors.js';
import { isTombstone, recordExpiryMs, recordValue } from '../../version/record.js';
import type { RecordBytes } from '../../version/record-ref.js';
import type { Version } from '../../version/version.js';
import type { RequestId } from '../../wire/request-id.js';
import type { LegacyId } from '../legacy-hooks.js';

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

export interface AtomicOperation {
  /** Makes it safe to retry. An operation with either kind of id implements the three methods below. */
  readonly request?: RequestId | undefined;
  readonly legacyId?: LegacyId | undefined;
  /** The reply of the last call of {@link change}, to keep for a retry; undefined if it is too large. */
  answerBytes?(): Uint8Array | undefined;
  /** Another attempt has taken effect, with this reply. */
  onRepeated?(answer: Uint8Array, version: Version): void;
  /** This attempt did not run, and the record cannot say what became of other attempts. */
  onRefused?(): void;
  /** It is told its version, which must say what it has left: so nothing joins it in one record after it. */
  readonly wantsVersion?: boolean;
  /**
   * What the key is to hold; undefined: it stays as it is. Called anew when an attempt has certainly not taken place.
   * @throws KvError that is answered to this operation alone; the key stays as it is.
   */
  change(found: FoundKey, nowMs: number): KeyState | undefined;
  /**
   * The last call of {@link change} has taken effect.
   * @param version of the key's record now.
   * @param isFast the next operation on the key can take the fast path.
   */
  onDone(version: Version, isFast: boolean): void;
  onError(code: ErrorCode, message: string, isDefinite: boolean): void;
}

/** What a settled record says. @param version time 0: there is none, whatever the bytes are. */
export function foundIn({ bytes, start, length }: RecordBytes, version: Version): FoundKey {
  if (version.time === 0 || isTombstone(bytes, start)) return { value: undefined, expiryMs: 0, version };
  return { value: recordValue(bytes, start, length), expiryMs: recordExpiryMs(bytes, start), version };
}
