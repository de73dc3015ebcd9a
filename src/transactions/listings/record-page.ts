/**
 * A page of records for a transaction, which reads a range twice and compares (`src/docs/transactions.md`). Unlike the page of a listing
 * or scan, it has the tombstones too, and reads no key.
 */
import type { ValueType } from '../../collections/types.ts';
import type { Version } from '../../version/version.ts';

/** A committed record that is no intent, and has no expiry to commit. */
export interface SettledRecord {
  /** That of the record itself, and not its kept version. */
  readonly version: Version;
  /** A renewal or a rewrite keeps it, and the key exists throughout. */
  readonly keptVersion?: Version | undefined;
  /** Undefined for a tombstone. */
  readonly type: ValueType | undefined;
  readonly expiryMs: number;
  readonly hasFieldTtls: boolean;
}

export interface PageRecord {
  /** A stored key. */
  readonly key: Uint8Array;
  /** Only an ordinary read can settle an `unsettled` key. An `unreadable` one is corrupt on too many replicas. */
  readonly record: SettledRecord | 'unsettled' | 'unreadable';
}

/** By member. Its stamp changes when it reconnects, and before it collects further tombstones. */
export type Stamps = ReadonlyMap<string, string>;

export interface RecordPage {
  readonly records: readonly PageRecord[];
  readonly epoch: number;
  readonly stamps: Stamps;
}
