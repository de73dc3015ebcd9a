/** What an atomic operation is, as the coordinator sees it: a function of what a key holds, and somebody to tell the outcome. */

import type { ErrorCode } from '../../base/errors.js';
import type { FoundKey, KeyState } from '../../ops/key-view.js';
import type { Version } from '../../version/version.js';
import type { RequestId } from '../../wire/request-id.js';
import type { LegacyId } from '../legacy-hooks.js';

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
  /** Offers the operation to another node, after a conflict in which it had no effect. @returns true if it is now answered from there. */
  reroute?(key: Uint8Array): boolean;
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
