/** What the engine's index can tell about the records that are due, without holding their names. */
import type { EntryHead } from './entry-sizes.ts';

/** A record is due by its key's deadline, by an earlier one of its hash fields, or as a tombstone by its version time. */
export const KEY_TTL = 1;
export const FIELD_TTL = 2;
export const TOMBSTONE = 3;
export type DueKind = typeof KEY_TTL | typeof FIELD_TTL | typeof TOMBSTONE;

export interface DueQuery {
  readonly slot: number;
  /** Milliseconds since 1970. */
  readonly untilMs: number;
}

/**
 * It knows the committed records that were written since the engine was opened, and those that {@link fill} has got. Its times are
 * coarse, so the results may include records that are due up to two seconds later.
 */
export interface DueEntries {
  /** The work of all searches so far, in marks. */
  readonly searched: number;
  count(kind: DueKind, query: DueQuery): number;
  /**
   * Chooses the entries at once, and then reads their starts.
   * @param visit gets the index of the entry's query, and no head if the entry is unreadable.
   */
  read(
    kind: DueKind,
    queries: readonly DueQuery[],
    visit: (query: number, head: EntryHead | undefined) => void,
  ): Promise<void>;
  kindOf(key: Uint8Array): DueKind | undefined;
  /** @param record the key's present or an earlier one. */
  fill(key: Uint8Array, record: Uint8Array): void;
}
