/** The state of a key as operations see it, and a view that applies several operations in order. */
import { wrongType } from '../base/errors.ts';
import { isCollection, isPaged, type Value } from '../collections/collection.ts';
import { unpaged } from '../collections/paged-string.ts';
import {
  hasTransactionFields,
  holdsRoot,
  isProvisional,
  isTombstone,
  recordExpiryMs,
  recordKeptVersion,
  recordMark,
  recordVersion,
  type TransactionFields,
  typedValue,
} from '../version/record.ts';
import { NO_VERSION, type Version } from '../version/version.ts';

/** The current or next contents of a key. Only `transactions/` and `leases.ts` set the inherited fields. */
export interface KeyState extends TransactionFields {
  /** Undefined: the key is absent. A value that was read is a view, valid only during the operation. */
  readonly value: Value | undefined;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  /** The same as `value` if an operation has changed a part of that plain string. If it is large, it is then stored as pages. */
  readonly edited?: Uint8Array | undefined;
}

export interface FoundKey extends KeyState {
  /** The version of the key's contents, as clients see it; time 0 if it has no record. */
  readonly version: Version;
  /**
   * The GC watermark: tombstones up to this version time may have been collected. Set only if an atomic operation, or a read
   * that asks for it, found the key absent, and cleared by a write that changes the version.
   */
  readonly watermark?: number | undefined;
}

/** The state of a key that holds no collection. */
export interface FoundString extends FoundKey {
  readonly value: Uint8Array | undefined;
}

/** It reads a paged string whole. @throws KvError `WRONG_TYPE`, or PagesMissing */
export function requireString(found: FoundKey): FoundString {
  if (!isCollection(found.value)) return found as FoundString;
  if (!found.value.isString) throw wrongType();
  return { ...found, value: unpaged(found.value) as Uint8Array };
}

/** The value of an intent or of a transaction record, which is never a collection. */
export function provisionalBytes({ value }: KeyState): Uint8Array {
  return value as Uint8Array;
}

/** The bytes that an operation has copied to produce this state. A collection shares most pages with its predecessor. */
export function copiedBytesOf(state: KeyState | undefined): number {
  return isCollection(state?.value) ? 0 : (state?.value?.length ?? 0);
}

/** The string that should become a tree, if the state holds one. */
export function stringToPage(
  { value, edited }: KeyState,
  pages: { readonly plainStringBytesMax: number },
): Uint8Array | undefined {
  return edited !== undefined && edited === value && edited.length > pages.plainStringBytesMax
    ? edited
    : undefined;
}

const FRESH_BYTES_MAX = 1024 * 1024;

/** Whether a write has so many new pages to send that further operations should wait for the next. */
export function fillsProposal(state: KeyState | undefined): boolean {
  return isPaged(state?.value) && state.value.freshBytes >= FRESH_BYTES_MAX;
}

export const ABSENT: KeyState = { value: undefined, expiryMs: 0 };

/** A placeholder for a version that has not been assigned yet. No condition matches it. */
export const UNKNOWN_VERSION: Version = { time: -1, node: 0 };

/**
 * Decodes the state of a key from its record.
 * @param version time 0 means that there is no record, and the bytes are ignored.
 * @param watermark the highest tombstone GC watermark in the quorum, if it is known.
 */
export function foundIn(
  { bytes, start, length }: { readonly bytes: Uint8Array; readonly start: number; readonly length: number },
  version: Version,
  watermark?: number,
): FoundKey {
  if (version.time === 0) return { value: undefined, expiryMs: 0, version, watermark };
  const value = isTombstone(bytes, start) ? undefined : typedValue(bytes, start, length);
  const expiryMs = value === undefined ? 0 : recordExpiryMs(bytes, start);
  if (!hasTransactionFields(bytes, start))
    return value === undefined ? { value, expiryMs, version, watermark } : { value, expiryMs, version };
  const keptVersion = recordKeptVersion(bytes, start);
  const holdsProvisional = isProvisional(bytes, start);
  return {
    value,
    expiryMs,
    version: keptVersion ?? version,
    watermark: value === undefined ? watermark : undefined,
    isProvisional: holdsProvisional,
    endsWithRoot: holdsProvisional && holdsRoot(bytes, start),
    mark: recordMark(bytes, start),
    keptVersion,
  };
}

/** {@link foundIn} for the result of a quorum read, whose `length` is 0 if the key has no record. */
export function foundByRead(bytes: Uint8Array, start: number, length: number, watermark?: number): FoundKey {
  return foundIn({ bytes, start, length }, versionByRead(bytes, start, length), watermark);
}

/** The version of the record itself, which a kept version does not hide. */
export function versionByRead(bytes: Uint8Array, start: number, length: number): Version {
  return length === 0 ? NO_VERSION : recordVersion(bytes, start);
}

/** A private copy of a key's state. Each operation sees the writes of those before it, and together they produce one record. */
export class KeyView {
  found: FoundKey;
  /** The state to store; undefined while nothing has been written. */
  changed: KeyState | undefined;
  readonly #next: Version;

  /** @param next the version that the key has once it is written, if that is known. */
  constructor(found: FoundKey, next = UNKNOWN_VERSION) {
    this.found = found;
    this.#next = next;
  }

  /** @param state undefined leaves the key as it is. The kept version {@link UNKNOWN_VERSION} stands for that of this write. */
  write(state: KeyState | undefined): void {
    if (state === undefined) return;
    const { isProvisional, edited } = state;
    const keepsOwnVersion = state.keptVersion === UNKNOWN_VERSION;
    const keptVersion = keepsOwnVersion ? this.#next : state.keptVersion;
    // An intent holds the key's mark in its value.
    const mark = state.mark ?? (isProvisional === true ? undefined : this.found.mark);
    this.found =
      keptVersion === undefined
        ? { value: state.value, expiryMs: state.expiryMs, version: this.#next, isProvisional, mark, edited }
        : { ...state, version: keptVersion, keptVersion, mark: keepsOwnVersion ? mark : state.mark };
    if (state.endsWithRoot === true) this.found = { ...this.found, endsWithRoot: true };
    this.changed = this.found;
  }
}
