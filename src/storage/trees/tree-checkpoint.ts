/**
 * Saves the Merkle trees at a graceful shutdown, so that the next start does not have to read every record.
 *
 * The checkpoint is the group committer's last write, so it covers every record. A marker key shows that it is
 * complete. The next start deletes the marker, with an fsync, before it accepts any record. After a crash there is thus
 * no marker, and the trees are rebuilt from the records. `FORMAT.md` has the layout.
 */

import { readU64, u32At, viewOf, writeU64 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import type { EngineReader } from '../../ports/storage-engine.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import type { Generation } from '../generation.ts';
import { TREES_KEY, treePageKey } from '../keyspace.ts';
import { readMetadata } from '../read-metadata.ts';
import type { Storage } from '../storage.ts';
import { decodeCountTables } from './database-counts.ts';
import type { ProvisionalIndex } from './provisional-index.ts';
import { PAGE_COUNT, PAGE_SLOTS, PAGE_WORDS, SlotTrees } from './slot-trees.ts';
import type { YoungHashes } from './young-hashes.ts';

const FORMAT = 1;
const BUILT_BYTES = SLOT_COUNT / 8;
const PAGES_BYTES = PAGE_COUNT / 8;
const MARKER_BYTES = 1 + 4 + PAGES_BYTES + BUILT_BYTES;
const PAGE_BYTES = PAGE_WORDS * 4 + PAGE_SLOTS * 8;
/** Pages read at a time. */
const READ_PAGES = 16;

/**
 * Returns a node's initial trees: from the checkpoint, or empty trees for an empty store. Otherwise the trees are left
 * to be built in the background.
 * @param hasLostWrites records covered by the checkpoint may be missing. It is then discarded, because its trees would
 *   match those of the peers and hide the loss from anti-entropy.
 */
export async function openTrees(
  storage: Storage,
  store: { isEmpty(): Promise<boolean> },
  hasLostWrites: boolean,
  young: YoungHashes,
): Promise<SlotTrees> {
  const trees = new SlotTrees(young);
  storage.mirror(trees);
  const writer = storage.mirror({
    // A reopen that drops part of the log can drop the marker's deletion too.
    resume() {
      if (readMetadata(storage.engine, TREES_KEY) !== undefined) writer.delete(TREES_KEY);
    },
  });
  const { generation } = storage;
  const isLoaded = await loadCheckpoint(trees, storage);
  if (hasLostWrites) trees.forgetMemory();
  if (!isLoaded && (await store.isEmpty())) {
    for (let slot = 0; slot < SLOT_COUNT; slot++) trees.declareBuilt(slot);
  }
  if (generation.hasEnded) trees.forgetMemory();
  return trees;
}

/**
 * Writes the trees, and then the marker. Call it from the storage's `close`.
 * @param provisional the trees of its slots are left out, so that the next start reads them and finds these records.
 */
export function writeCheckpoint(
  trees: SlotTrees,
  provisional: ProvisionalIndex,
  generation: Generation,
): void {
  for (const { slots } of provisional.groups()) for (const slot of slots.values()) trees.forget(slot);
  const counts = trees.databases.encode();
  const marker = new Uint8Array(MARKER_BYTES + counts.length);
  marker.set(counts, MARKER_BYTES);
  let crc = crc32(counts, 0);
  for (let page = 0; page < PAGE_COUNT; page++) {
    const bytes = encodePage(trees, page);
    if (bytes === undefined) continue;
    generation.put(treePageKey(page), bytes);
    crc = crc32(bytes, crc);
    marker[5 + (page >>> 3)]! |= 1 << (page & 7);
  }
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (trees.isBuilt(slot)) marker[5 + PAGES_BYTES + (slot >>> 3)]! |= 1 << (slot & 7);
  }
  marker[0] = FORMAT;
  viewOf(marker).setUint32(1, crc);
  generation.put(TREES_KEY, marker);
}

/**
 * Loads the checkpoint, if there is one, and deletes its marker. Await it before accepting the first record.
 * @returns whether a valid checkpoint was loaded.
 * @throws KvError `STORAGE_FAILED` if the marker cannot be deleted. The node must not continue then.
 */
export async function loadCheckpoint(trees: SlotTrees, { engine, generation }: Storage): Promise<boolean> {
  const marker = readMetadata(engine, TREES_KEY);
  if (marker === undefined) return false;
  await generation.deleteDurable(TREES_KEY);
  const counts = decodeCountTables(marker.subarray(MARKER_BYTES));
  if (marker.length < MARKER_BYTES || marker[0] !== FORMAT || counts === undefined) return false;
  const pages = await readPages(marker, engine);
  if (pages === undefined) return false;
  trees.databases.restore(counts);
  for (const [page, bytes] of pages) restorePage(trees, page, bytes);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if ((marker[5 + PAGES_BYTES + (slot >>> 3)]! & (1 << (slot & 7))) !== 0) trees.declareBuilt(slot);
  }
  return true;
}

/** Reads the pages that a marker lists. Returns undefined if they do not match its checksum. */
async function readPages(
  marker: Uint8Array,
  engine: EngineReader,
): Promise<Map<number, Uint8Array> | undefined> {
  const found = new Map<number, Uint8Array>();
  const present: number[] = [];
  for (let page = 0; page < PAGE_COUNT; page++) {
    if ((marker[5 + (page >>> 3)]! & (1 << (page & 7))) !== 0) present.push(page);
  }
  let crc = crc32(marker.subarray(MARKER_BYTES), 0);
  for (let i = 0; i < present.length; i += READ_PAGES) {
    const chunk = present.slice(i, i + READ_PAGES);
    const stored = await engine.getMany(chunk.map((page) => treePageKey(page)));
    for (const [j, page] of chunk.entries()) {
      const bytes = stored[j];
      if (bytes === undefined || bytes.length !== PAGE_BYTES) return undefined;
      crc = crc32(bytes, crc);
      found.set(page, bytes);
    }
  }
  return crc >>> 0 === u32At(marker, 1) ? found : undefined;
}

function encodePage(trees: SlotTrees, page: number): Uint8Array | undefined {
  const words = trees.pageWords(page);
  if (words === undefined) return undefined;
  const bytes = new Uint8Array(PAGE_BYTES);
  const view = viewOf(bytes);
  for (let i = 0; i < PAGE_WORDS; i++) view.setUint32(i * 4, words[i]!);
  for (let i = 0; i < PAGE_SLOTS; i++) {
    const lowest = trees.lowestExpiryMs(page * PAGE_SLOTS + i);
    // No record expires at 0, so 0 encodes "none".
    writeU64(view, PAGE_WORDS * 4 + i * 8, lowest === Infinity ? 0 : lowest);
  }
  return bytes;
}

function restorePage(trees: SlotTrees, page: number, bytes: Uint8Array): void {
  const view = viewOf(bytes);
  const words = new Uint32Array(PAGE_WORDS);
  for (let i = 0; i < PAGE_WORDS; i++) words[i] = view.getUint32(i * 4);
  const lowest = new Float64Array(PAGE_SLOTS);
  for (let i = 0; i < PAGE_SLOTS; i++) lowest[i] = readU64(view, PAGE_WORDS * 4 + i * 8) || Infinity;
  trees.restorePage(page, words, lowest);
}
