/**
 * The leaves of the ordered index, which together cover all positions. A change waits in memory at its leaf until that leaf is
 * rewritten. A rewrite splits a leaf that has become too large, and joins a small one with its neighbour.
 *
 * Every method that reads a leaf can throw `UnreadableIndex`.
 */
import { crc32 } from '../../base/crc32.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import { Changes, changeBytesAt, positionLengthAt, REMOVED, stateAt } from './changes.ts';
import { indexOfChange, indexOfPosition } from './fences.ts';
import type { Journal } from './journal.ts';
import { joinContents, type LeafContent, LeafWriter, splitContent } from './leaf-content.ts';
import { recycleContent } from './leaf-memory.ts';
import { LeafSplicer } from './leaf-splice.ts';
import { type Leaf, LeafStore } from './leaf-store.ts';
import { MergedEntries } from './merged-entries.ts';
import { addShortForm, changesOf, ownChangesOf, pendingMemoryOf } from './pending.ts';
import { Removals } from './removals.ts';
import type { IndexStorage } from './stored-values.ts';

const LEAF_BYTES = 16 * 1024;
/** Halfway between a leaf that has just been split and a full one. */
const LEAF_FILL = 3 / 4;
/**
 * The least and the most that an entry counts towards the size of a leaf. The first bounds the time to search a leaf of short
 * keys, and the second the number of leaves for long ones.
 */
const ENTRY_BYTES_MIN = 8;
const ENTRY_BYTES_MAX = 512;
/** Changes are routed to their leaves in bulk, while the fences are in the CPU's cache: once they have the size of this many leaves. */
const UNROUTED_LEAVES = 4;
/** The removal of a longer position waits in its short form. */
const WHOLE_REMOVAL_BYTES_MAX = 32;
/** Each read of the leaf then hashes its keys of that length, which may add up to this many leaves. Shared prefixes can make it more. */
const HASHED_LEAVES_MAX = 4;
/** About what the objects of a leaf take on the heap. */
const LEAF_OBJECT_BYTES = 120;

const entries = new MergedEntries();
const writer = new LeafWriter();
const splicer = new LeafSplicer();

interface Piece {
  readonly fence: string;
  readonly content: LeafContent;
}

export class Leaves {
  readonly leafBytes: number;
  /** The entries of all stored contents. */
  entryCount = 0;
  /** The size of all contents read or written and all changes routed so far, by which callers bound their steps. */
  workBytes = 0;
  /** By how much the short forms of all removals so far were smaller than their changes in the journal. */
  savedBytes = 0;
  #all: Leaf[] = [];
  #memoryBytes = 0;
  readonly #unrouted = new Changes();
  /** The leaves whose pending changes exceed a leaf's size. */
  readonly #full = new Set<Leaf>();
  readonly #removals: Removals;
  readonly #committer: CommitWriter;
  readonly #store: LeafStore;
  readonly #journal: Journal;

  constructor(storage: IndexStorage, journal: Journal) {
    this.leafBytes = storage.limits?.leafBytes ?? LEAF_BYTES;
    this.#committer = storage.committer;
    this.#store = new LeafStore(storage);
    this.#journal = journal;
    this.#removals = new Removals(storage.random);
  }

  /**
   * In key order; the first one's fence is empty. This is the only way to a leaf, and it routes first: a read would miss an unrouted
   * change, and a rewrite would lose it by advancing `journalFrom`.
   */
  get all(): readonly Leaf[] {
    this.route();
    return this.#all;
  }

  create(): void {
    this.#replace(0, 0, [{ fence: '', content: writer.finish() }]);
  }

  async load(): Promise<void> {
    this.#all = await this.#store.load();
    for (const leaf of this.all) this.#account(leaf, 1);
  }

  /** An estimate, because a start reads no content, and the descriptors do not have its size. */
  contentBytes(): number {
    return this.#all.length * this.leafBytes * LEAF_FILL;
  }

  memoryBytes(): number {
    return this.#memoryBytes + this.#unrouted.bytes.length;
  }

  queuedBytes(): number {
    return this.#store.queuedBytes;
  }

  unroutedBytes(): number {
    return this.#unrouted.length;
  }

  /** The index of the leaf that covers a position. */
  indexOf(position: string): number {
    return indexOfPosition(this.all, position);
  }

  /** Rewrites one leaf at most. */
  add(change: Uint8Array): void {
    this.#unrouted.add(change, 0);
    if (this.#unrouted.length > UNROUTED_LEAVES * this.leafBytes) this.route();
    if (this.#full.size > 0) this.rewrite(this.indexOf(this.#full.values().next().value!.fence));
  }

  /** Passes the recent changes to their leaves. It reads and writes no leaf, so a listing may do it. */
  route(): void {
    const { bytes, length } = this.#unrouted;
    if (length === 0) return;
    for (let at = 0; at < length; at += changeBytesAt(bytes, at))
      this.#addPending(this.#all[indexOfChange(this.#all, bytes, at)]!, bytes, at);
    this.workBytes += length;
    this.#unrouted.clear();
  }

  /** Adds a change from the journal entry with this number, unless its leaf has it already. Writes nothing. */
  replay(changes: Uint8Array, at: number, number: number): void {
    const leaf = this.#all[indexOfChange(this.#all, changes, at)]!;
    if (number >= leaf.journalFrom) this.#addPending(leaf, changes, at);
  }

  /** The result is valid until the next call of any method. */
  entriesOf(leaf: Leaf): MergedEntries {
    return entries.open(this.#read(leaf), this.#removals, changesOf(leaf));
  }

  /** See {@link LeafStore.preload}. */
  preload(leaves: readonly Leaf[]): Promise<void> {
    return this.#store.preload(leaves);
  }

  /** Whether a leaf has pending changes, or is nearly empty, as after a join of two empty ones. */
  needsRewrite(index: number): boolean {
    const { pending, count } = this.all[index]!;
    return pending !== undefined || this.#isTooSmall(count * ENTRY_BYTES_MAX);
  }

  /** Stores a leaf with its pending changes. This can change the indexes of all leaves from the one before it. */
  rewrite(index: number): void {
    const { all } = this;
    const content = this.#contentOf(index);
    if (!this.#isTooSmall(this.#sizeOf(content)))
      this.#replace(index, 1, this.#split(all[index]!.fence, content));
    else if (index === 0) this.#join(0, content, this.#contentOf(1));
    else this.#join(index - 1, this.#contentOf(index - 1), content);
  }

  #addPending(leaf: Leaf, changes: Uint8Array, at: number): void {
    const before = pendingMemoryOf(leaf);
    if (this.#takesShortForm(leaf, changes, at)) {
      const shortForm = this.#removals.shorten(changes, at);
      this.savedBytes += changeBytesAt(changes, at) - shortForm.length;
      addShortForm(leaf, shortForm);
    } else ownChangesOf(leaf).add(changes, at);
    this.#memoryBytes += pendingMemoryOf(leaf) - before;
    if (leaf.pending!.length > this.leafBytes) this.#full.add(leaf);
  }

  #takesShortForm({ count }: Leaf, changes: Uint8Array, at: number): boolean {
    const length = positionLengthAt(changes, at);
    if (stateAt(changes, at) !== REMOVED || length <= WHOLE_REMOVAL_BYTES_MAX) return false;
    return count * length <= HASHED_LEAVES_MAX * this.leafBytes;
  }

  #read(leaf: Leaf): Uint8Array {
    const content = this.#store.read(leaf);
    this.workBytes += Math.max(content.length, leaf.count * ENTRY_BYTES_MIN) + (leaf.pending?.length ?? 0);
    return content;
  }

  /** Only removals need the keys decoded: long keys must be hashed to find their short forms, and short ones cost little. */
  #contentOf(index: number): LeafContent {
    const leaf = this.all[index]!;
    const { pending, count, liveCount } = leaf;
    if (typeof pending === 'object' && pending.removalCount === 0)
      return splicer.splice({ bytes: this.#read(leaf), count, liveCount }, pending);
    for (const merged = this.entriesOf(leaf); merged.next();) writer.add(merged);
    return writer.finish();
  }

  #sizeOf({ bytes, count }: LeafContent): number {
    return Math.min(Math.max(bytes.length, count * ENTRY_BYTES_MIN), count * ENTRY_BYTES_MAX);
  }

  #isTooSmall(size: number): boolean {
    return size < this.leafBytes / 4 && this.all.length > 1;
  }

  #join(index: number, left: LeafContent, right: LeafContent): void {
    this.#replace(index, 2, this.#split(this.all[index]!.fence, joinContents(left, right)));
  }

  #split(fence: string, content: LeafContent): Piece[] {
    if (content.count < 2 || this.#sizeOf(content) <= this.leafBytes) return [{ fence, content }];
    const halves = splitContent(content);
    recycleContent(content.bytes);
    return [...this.#split(fence, halves.left), ...this.#split(halves.fence, halves.right)];
  }

  /** The first piece keeps the id of the first leaf that it replaces, so the link to it stays valid. */
  #replace(index: number, replacedCount: number, pieces: readonly Piece[]): void {
    const store = this.#store;
    const replaced = this.all.slice(index, index + replacedCount);
    const leaves = pieces.map(
      ({ fence, content }, i): Leaf => ({
        id: replaced[i]?.id ?? store.takeId(),
        fence,
        crc: crc32(content.bytes),
        count: content.count,
        liveCount: content.liveCount,
        journalFrom: this.#journal.next,
        pending: undefined,
      }),
    );
    this.#all.splice(index, replacedCount, ...leaves);
    for (const leaf of replaced) {
      this.#account(leaf, -1);
      this.#full.delete(leaf);
    }
    for (const leaf of leaves) this.#account(leaf, 1);
    for (const { content } of pieces) this.workBytes += content.bytes.length;
    this.#committer.together(() => {
      for (const [i, leaf] of leaves.entries())
        store.write(leaf, pieces[i]!.content.bytes, this.all[index + i + 1]);
      for (const leaf of replaced.slice(leaves.length)) store.delete(leaf);
    });
  }

  #account(leaf: Leaf, sign: 1 | -1): void {
    this.entryCount += sign * leaf.count;
    this.#memoryBytes += sign * (LEAF_OBJECT_BYTES + leaf.fence.length + pendingMemoryOf(leaf));
  }
}
