/** Builds and reads long runs of entries. They stay encoded, because as objects they would take several times their size. */
import { holdScratch, releaseScratch, STRING_BYTES } from '../base/scratch-memory.ts';
import { spend, spendOnCopy, spendOnScan } from '../base/work-meter.ts';
import type { Section } from './entries.ts';
import { sectionOfRun } from './flat.ts';
import { type Entry, requireEntrySize, type SectionEditor, type Width } from './section-editor.ts';
import { bytesOf, lengthAt, stringAt, type Target, varintBytes, writeStrings } from './strings.ts';

const FIRST_BLOCK_BYTES = 1024;
/** Only an entry that is alone in its block can begin later. */
const BLOCK_BYTES = 64 * 1024;
const STEPS_PER_STRING = 12;
const COMPARISON_STEPS = 4;
/** A position, in an array that grows and in the two copies that sorting makes. */
const POSITION_BYTES = 24;
const PIECE_BYTES = 64 * 1024;

/**
 * The strings of the entries with ranks in [from, to), about `bytesMax` at a time. Only the current piece counts as memory.
 * The section must not change meanwhile.
 */
export function* piecesOf(
  section: SectionEditor,
  [from, to]: readonly [number, number],
  bytesMax = PIECE_BYTES,
): Generator<string[]> {
  for (let at = from; at < to;) {
    const count = section.countAtEnd([at, to], bytesMax, false);
    if (at === from && at + count < to) section.prefetchRange(from, to);
    const strings = section.slice(at, at + count);
    section.forgetReads();
    const bytes = bytesOf(strings) + strings.length * STRING_BYTES;
    holdScratch(bytes);
    yield strings;
    releaseScratch(bytes);
    at += count;
  }
}

/** Entries in the order in which they were added. */
export class EntryRun {
  count = 0;
  readonly #width: Width;
  /** All but the last are cut to their entries. */
  readonly #blocks: Target[] = [];
  #usedBytes = 0;
  #heldBytes = 0;

  constructor(width: Width) {
    this.#width = width;
  }

  /** @returns its position. @throws KvError */
  add(entry: Entry): number {
    const bytes = bytesOf(entry);
    spend(entry.length * STEPS_PER_STRING);
    spendOnCopy(bytes);
    if (this.#usedBytes + bytes > (this.#blocks.at(-1)?.length ?? 0)) this.#addBlock(entry, bytes);
    const last = this.#blocks.length - 1;
    const position = last * BLOCK_BYTES + this.#usedBytes;
    this.#usedBytes = writeStrings(this.#blocks[last]!, this.#usedBytes, entry);
    this.count++;
    return position;
  }

  /** Add no entry afterwards. */
  toSection(): Section {
    this.#cutLastBlock();
    spend(this.count * this.#width);
    const sections = this.#blocks.map((block) => sectionOfRun(block, this.#width));
    const bytes = sections.reduce((sum, section) => sum + section.bytes, 0);
    return { pages: sections.flatMap(({ pages }) => pages), count: this.count, bytes };
  }

  /** The strings of all entries. Add none afterwards. */
  *strings(): Generator<string> {
    for (const page of this.toSection().pages) yield* page.peek();
  }

  /** The first string of the entry at a position. */
  keyAt(position: number): string {
    const key = stringAt(this.#blocks[Math.floor(position / BLOCK_BYTES)]!, position % BLOCK_BYTES);
    spend(STEPS_PER_STRING);
    spendOnCopy(key.length);
    return key;
  }

  /** Compares the first strings at two positions, without their first `skipped` bytes. */
  compare(position: number, other: number, skipped: number): number {
    const a = this.#blocks[Math.floor(position / BLOCK_BYTES)]!;
    const b = this.#blocks[Math.floor(other / BLOCK_BYTES)]!;
    const aLength = lengthAt(a, position % BLOCK_BYTES);
    const bLength = lengthAt(b, other % BLOCK_BYTES);
    const aStart = (position % BLOCK_BYTES) + varintBytes(aLength);
    const bStart = (other % BLOCK_BYTES) + varintBytes(bLength);
    const end = Math.min(aLength, bLength);
    let i = skipped;
    while (i < end && a[aStart + i] === b[bStart + i]) i++;
    spend(COMPARISON_STEPS);
    spendOnScan(i - skipped);
    return i < end ? a[aStart + i]! - b[bStart + i]! : aLength - bLength;
  }

  /** Frees the memory. */
  discard(): void {
    this.#blocks.length = 0;
    releaseScratch(this.#heldBytes);
  }

  /** The blocks grow, so that a short run takes little memory. */
  #addBlock(entry: Entry, bytes: number): void {
    requireEntrySize(entry);
    const length = Math.max(bytes, Math.min(BLOCK_BYTES, FIRST_BLOCK_BYTES + 3 * this.#heldBytes));
    holdScratch(length);
    this.#heldBytes += length;
    this.#cutLastBlock();
    this.#blocks.push(Buffer.allocUnsafe(length));
    this.#usedBytes = 0;
  }

  #cutLastBlock(): void {
    const last = this.#blocks.pop();
    if (last !== undefined) this.#blocks.push(last.subarray(0, this.#usedBytes) as Target);
  }
}

/** Strings, which it yields in byte order once it has them all. */
export class Sorter implements Iterable<string> {
  readonly #skipped: number;
  readonly #run = new EntryRun(1);
  readonly #positions: number[] = [];
  #isSorted = false;

  /** @param skipped how many bytes at the start of each string do not count for the order. */
  constructor(skipped = 0) {
    this.#skipped = skipped;
  }

  get count(): number {
    return this.#positions.length;
  }

  add(text: string): void {
    holdScratch(POSITION_BYTES);
    this.#positions.push(this.#run.add([text]));
  }

  *[Symbol.iterator](): Generator<string> {
    const [run, skipped] = [this.#run, this.#skipped];
    if (!this.#isSorted) this.#positions.sort((a, b) => run.compare(a, b, skipped));
    this.#isSorted = true;
    for (const position of this.#positions) yield run.keyAt(position);
  }

  /** Frees the memory. */
  discard(): void {
    releaseScratch(this.count * POSITION_BYTES);
    this.#positions.length = 0;
    this.#run.discard();
  }
}
