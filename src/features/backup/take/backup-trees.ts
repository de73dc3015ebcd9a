/**
 * The paged collections of one backup. A small one, or a string, becomes an ordinary record. A large one ends its page, and follows as one
 * page per part. Its root is kept meanwhile, because another majority of views might yield another version.
 *
 *     part cursor: 0xfd · u8 section · u32 rank · the collection's engine key
 */

import { equalBytes, setU32At, u32At } from '../../../base/bytes.ts';
import { type Collection, isPaged } from '../../../collections/collection.ts';
import { inLanes } from '../../../replication/pages/batches.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { slotOf } from '../../../ring/slot.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import { PinnedCollection, type PinnedContext } from '../../../service/reads/pinned-collection.ts';
import { needsFlattening } from '../../../service/reads/whole-values.ts';
import { after, engineKey } from '../../../storage/keyspace.ts';
import type { NewPages } from '../../../transactions/protocol/transaction-record.ts';
import type { BackupRecord } from '../../../wire/backup-records.ts';
import type { ScanPage } from '../../listing/ranges/by-slot/scan-page.ts';
import type { ScanPlacement } from '../../listing/ranges/by-slot/scan-quorum.ts';

export interface BackupTreesOptions {
  readonly context: PinnedContext;
  /** The owners at the cut. */
  readonly placement: ScanPlacement;
  /** The pages of a key's collection that are in the record of a transaction. */
  readonly newPagesOf: (key: Uint8Array) => NewPages | undefined;
}

export interface RecordsPage {
  readonly records: readonly BackupRecord[];
  readonly cursor: Uint8Array | undefined;
}

const PART_CURSOR = 0xfd;
const RANK_AT = 2;
const POSITION_AT = 6;
/** 1 MiB with pages of the default size. */
const FLAT_PAGES_MAX = 512;
const CONCURRENT_TREES = 16;

export function isPartCursor(cursor: Uint8Array): boolean {
  return cursor[0] === PART_CURSOR;
}

/** The engine key at which the scan of the views continues. */
export function scanPositionOf(cursor: Uint8Array): Uint8Array {
  return isPartCursor(cursor) ? after(cursor.subarray(POSITION_AT)) : cursor;
}

export class BackupTrees {
  readonly #options: BackupTreesOptions;
  #large: { readonly record: BackupRecord; readonly position: Uint8Array } | undefined;

  constructor(options: BackupTreesOptions) {
    this.#options = options;
  }

  /** Call it only with the backup's latest page. @throws KvError */
  async recordsOf({ entries, cursor }: ScanPage, payer: Payer): Promise<RecordsPage> {
    const flatBytesMax = FLAT_PAGES_MAX * this.#options.context.coordinator.pages.pageBytes;
    const at = entries.findIndex(
      ({ value }) => isPaged(value) && !value.isString && value.length > flatBytesMax,
    );
    const record = entries[at];
    if (record === undefined) return { records: await this.flatten(entries, payer), cursor };
    const position = engineKey(slotOf(this.#keyOf(record).hashHi), record.key);
    this.#large = { record, position };
    const first = partCursor(position, sectionFrom(this.pinned(record), 0), 0);
    return { records: await this.flatten(entries.slice(0, at), payer), cursor: first };
  }

  /** Whether the cursor names a part of the current large collection. */
  hasPart(cursor: Uint8Array): boolean {
    return this.#large !== undefined && equalBytes(this.#large.position, cursor.subarray(POSITION_AT));
  }

  /** @throws KvError */
  async partAt(cursor: Uint8Array, payer: Payer): Promise<RecordsPage> {
    const { record, position } = this.#large!;
    const pinned = this.pinned(record);
    const [section, rank] = [cursor[1]!, u32At(cursor, RANK_AT)];
    const { part: value, next } = await pinned.part(section, rank, payer);
    const nextSection = next === null ? sectionFrom(pinned, section + 1) : section;
    const part = { isFirst: rank === 0 && section === sectionFrom(pinned, 0), isLast: nextSection < 0 };
    return {
      records: [{ ...record, value, part }],
      cursor: part.isLast ? after(position) : partCursor(position, nextSection, next ?? 0),
    };
  }

  /** Gives each value the form in which it may leave the cluster. @throws KvError */
  async flatten(records: readonly BackupRecord[], payer: Payer): Promise<readonly BackupRecord[]> {
    const trees = records.filter(({ value }) => needsFlattening(value));
    if (trees.length === 0) return records;
    return new ResultMemory(payer).run(async (memory) => {
      memory.cover(trees.reduce((sum, { value }) => sum + value.length, 0));
      const flat = new Map<BackupRecord, BackupRecord>();
      await inLanes(CONCURRENT_TREES, trees, async (tree) =>
        flat.set(tree, { ...tree, value: await this.pinned(tree).flatten(memory) }),
      );
      return records.map((record) => flat.get(record) ?? record);
    });
  }

  pinned(record: BackupRecord): PinnedCollection {
    const { context, placement, newPagesOf } = this.#options;
    return pinnedInCut(context, placement, record.key, record.value as Collection, newPagesOf(record.key));
  }

  #keyOf({ key }: BackupRecord): KeyRef {
    return this.#options.context.coordinator.pages.keyRef(key);
  }
}

/** A tree that the views of a cut keep. @param placement the owners at the cut. */
export function pinnedInCut(
  context: PinnedContext,
  placement: ScanPlacement,
  keyBytes: Uint8Array,
  collection: Collection,
  newPages?: NewPages,
): PinnedCollection {
  const key = context.coordinator.pages.keyRef(keyBytes);
  const members = placement.owners(slotOf(key.hashHi)).map(({ name }) => name);
  return new PinnedCollection(context, key, collection, members, { newPages, withTtls: true });
}

/** The first section with entries from this one on; −1 if there is none. */
function sectionFrom({ counts }: PinnedCollection, from: number): number {
  return counts.findIndex((count, section) => section >= from && count > 0);
}

function partCursor(position: Uint8Array, section: number, rank: number): Uint8Array {
  const cursor = new Uint8Array(POSITION_AT + position.length);
  cursor.set([PART_CURSOR, section]);
  setU32At(cursor, RANK_AT, rank);
  cursor.set(position, POSITION_AT);
  return cursor;
}
