/** The interface between a watch and the gateway that delivers it (`src/docs/notify.md`). */
import type { KvError } from '../../../base/errors.ts';
import type { Value } from '../../../collections/collection.ts';
import type { Version } from '../../../version/version.ts';

/** Stored keys (`base/databases.ts`). A prefix covers only its own database. */
export type WatchTarget = { readonly key: Uint8Array } | { readonly prefix: Uint8Array };

/** A committed state of one key. Its bytes stay valid, but other watchers share them, so they must not be changed. */
export interface StateEvent {
  readonly kind: 'state';
  readonly key: Uint8Array;
  /** Undefined if the key is absent, deleted or expired. Without the option `values`, or if it is too large, an empty value of the key's type. */
  readonly value: Value | undefined;
  /** Milliseconds since 1970, or 0 for none. */
  readonly expiryMs: number;
  /** An absent key may have time 0. */
  readonly version: Version;
}

/**
 * - `reset`: a listing of the target's present keys follows. It is always the first event. A key watch lists its key even
 *   if that is absent.
 * - `synced`: the listing is complete, so a key that it did not have is absent.
 */
export type WatchEvent = StateEvent | { readonly kind: 'reset' } | { readonly kind: 'synced' };

/** Neither method is called during `watch`, `resume` or `close`, or after the watch has ended. */
export interface WatchSink {
  /** @returns false to pause the watch until {@link Watch.resume}. */
  onEvent(event: WatchEvent): boolean;
  /** The node has ended the watch. After `BUSY`, `NOT_A_MEMBER` or `QUORUM_UNAVAILABLE`, another node can continue it. */
  onEnd(error: KvError): void;
}

export interface WatchOptions {
  /** False omits the contents of values. Default: true. */
  readonly values?: boolean | undefined;
}

export interface Watch {
  resume(): void;
  close(): void;
}
