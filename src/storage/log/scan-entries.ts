/**
 * Scans the entries of a data file that has no index file: the open log after a crash, or any file whose index file is
 * lost.
 *
 * After a corrupt entry, the scan searches word by word for the next valid one, so corruption loses only the entries
 * that it touches. In a closed file, anything missing had been acknowledged. An open log ends with the end mark unless
 * a write was in flight. Valid entries after corruption, or after an end mark, prove that data was lost in between.
 *
 * A power loss or a failed fsync can keep any of the sectors that were not fsynced. The scan ends at the first one that
 * is missing, because later entries depend on earlier ones: a root on its pages, and a page's deletion on the root that
 * freed it. Such a *gap* is no corruption.
 */

import { FILE_HEADER_WORDS } from './data-file.ts';
import type { KeyHash } from './key-hash.ts';
import type { KeyIndex } from './key-index.ts';
import {
  DELETION,
  END,
  entryLength,
  flagsAt,
  HASH_WORDS,
  HASHED,
  HEADER_WORDS,
  isLogEntry,
  isMark,
  isValueIntact,
  keyLengthAt,
  MARK,
  MARK_WORDS,
  putMark,
  valueLengthAt,
} from './log-entry.ts';
import { DELETED, Operations } from './operations.ts';

const STEP = 8192;
const SECTOR_WORDS = 128;
const PAGE_WORDS = 1024;

export interface ScanOptions {
  readonly number: number;
  /** The file was still being written when the last run ended. */
  readonly isOpen: boolean;
  /** Words that are known to have been fsynced. Default: all. */
  readonly synced?: number;
  /** No more than that was fsynced. Any invalid entry past it is then a gap, whatever its sectors hold. */
  readonly isSyncedExact?: boolean;
  readonly index: KeyIndex;
  readonly hash: KeyHash;
  readonly pause: () => Promise<void>;
}

export interface Scan {
  readonly operations: Operations;
  /** Words up to the end of the last complete batch. For a closed file, all words. */
  readonly size: number;
  /** Corruption has destroyed entries that had been completely written. */
  readonly hasHoles: boolean;
  /** The scan ended at an unwritten sector. */
  readonly hasGap: boolean;
  /** After the first batch that the scan has dropped, another write had begun. */
  readonly hasLaterWrite: boolean;
  /** The end mark follows the last complete batch, so no write was in flight. */
  readonly hasMark: boolean;
}

export async function scanEntries(words: Int32Array, options: ScanOptions): Promise<Scan> {
  const { number, isOpen, synced = Infinity, hash, pause } = options;
  const operations = new Operations();
  let whole = { count: 0, size: FILE_HEADER_WORDS };
  let hasHoles = false;
  let hasGap = false;
  let markAt = -1;
  let at = FILE_HEADER_WORDS;
  for (let steps = 1; at < words.length; steps++) {
    if (steps % STEP === 0) await pause();
    const isIntact = isWhole(words, at, options) && isValueIntact(words, at);
    if (!isIntact && at >= synced && isGap(words, at, options)) {
      hasGap = true;
      break;
    }
    if (isOpen && isMark(words, at, number, at)) {
      markAt = at;
      // The end mark is written together with its batch, so whatever remains of that batch counts.
      whole = { count: operations.count, size: at };
      at += MARK_WORDS;
      continue;
    }
    if (!isIntact && !isIndexable(words, at, options)) {
      at = nextEntry(words, at + 1, options);
      // Invalid data at the very end is a torn write in an open log, but a loss in a closed file.
      if (at < words.length || !isOpen) hasHoles = true;
      continue;
    }
    if (markAt >= 0) hasHoles = true;
    markAt = -1;
    const length = entryLength(words, at);
    isLogEntry(words, at, number, at, hash);
    addOperation(words, at, length, options, operations);
    at += length;
    if ((flagsAt(words, at - length) & END) !== 0) whole = { count: operations.count, size: at };
  }
  if (!isOpen)
    return { operations, size: words.length, hasHoles, hasGap, hasLaterWrite: false, hasMark: false };
  operations.count = whole.count;
  const hasLaterWrite = hasWriteAfter(words, whole.size, options);
  return { operations, size: whole.size, hasHoles, hasGap, hasLaterWrite, hasMark: markAt === whole.size };
}

/**
 * Whether the bytes from `start` on are more than the remains of one write. That write has replaced the end mark at `start`, and it has
 * left only zeros after its own end mark.
 */
function hasWriteAfter(words: Int32Array, start: number, options: ScanOptions): boolean {
  const used = words.findLastIndex((word) => word !== 0) + 1;
  const isFollowed = (markAt: number): boolean => markAt + MARK_WORDS < used;
  // The file holds neither the mark nor what replaced it. A tear explains that only in a sector of its own, with nothing after it.
  if (words[start] === 0 && words[start + 1] === 0) return start % SECTOR_WORDS !== 0 || isFollowed(start);
  for (let at = nextEntry(words, start, options); at < words.length; at = nextEntry(words, at, options)) {
    const isEntry = !isMark(words, at, options.number, at);
    const endsBatch = isEntry ? (flagsAt(words, at) & END) !== 0 : at > start;
    const end = isEntry ? at + entryLength(words, at) : at;
    if (endsBatch) return isFollowed(end);
    at = isEntry ? end : at + 1;
  }
  return false;
}

/** Whether an entry with a valid header starts at `at`, and ends within the file. */
function isWhole(words: Int32Array, at: number, { number, hash }: ScanOptions): boolean {
  return isLogEntry(words, at, number, at, hash) && at + entryLength(words, at) <= words.length;
}

/**
 * Whether the corrupt entry at `at` can be indexed. One with a corrupt value qualifies unless it may be a torn write:
 * its key is known, and a later read reports the corruption.
 */
function isIndexable(words: Int32Array, at: number, options: ScanOptions): boolean {
  if (!isWhole(words, at, options)) return false;
  const end = at + entryLength(words, at);
  return end === words.length ? !options.isOpen : isEntryOrMark(words, end, options.number, options.hash);
}

/** Whether an unwritten sector lies between `at` and the next entry or the end. It shows an earlier end mark, or zeros. */
function isGap(words: Int32Array, at: number, options: ScanOptions): boolean {
  const { number, hash, isSyncedExact = false } = options;
  // The file ends here, with the end mark or inside the entry that was being written.
  if (at + MARK_WORDS >= words.length) return false;
  if (isLogEntry(words, at, number, at, hash) && !isWhole(words, at, options)) return false;
  if (isSyncedExact || words[at] === MARK) return true;
  // The writer may have appended to a page after the kernel dropped it. Its zeros then end within a sector, but not before
  // this entry does. Either the entry starts in that page, after a value that ends with zeros, or it reaches into it.
  if (isUnwritten(words, at - (at % PAGE_WORDS), at + HEADER_WORDS, number)) return true;
  const next = nextEntry(words, at + 1, options);
  const end = isWhole(words, at, options) ? at + entryLength(words, at) : next;
  for (let start = at - (at % SECTOR_WORDS); start < next; start += SECTOR_WORDS) {
    const reachesIntoPage = start % PAGE_WORDS === 0 && at < start && start < end;
    const length = reachesIntoPage ? Math.min(end - start, SECTOR_WORDS) : SECTOR_WORDS;
    if (isUnwritten(words, start, start + length, number)) return true;
  }
  return false;
}

/** Whether the start of a sector or page holds only zeros, after the file's header or the second half of an end mark. */
function isUnwritten(words: Int32Array, start: number, end: number, number: number): boolean {
  const mark = new Int32Array(MARK_WORDS);
  putMark(mark, 0, number, start - 1);
  const from = words[start] === mark[1] ? start + 1 : start;
  return words.subarray(Math.max(from, FILE_HEADER_WORDS), end).every((word) => word === 0);
}

function nextEntry(words: Int32Array, from: number, { number, hash }: ScanOptions): number {
  let at = from;
  while (at < words.length && !isEntryOrMark(words, at, number, hash)) at++;
  return at;
}

function isEntryOrMark(words: Int32Array, at: number, number: number, hash: KeyHash): boolean {
  return isLogEntry(words, at, number, at, hash) || isMark(words, at, number, at);
}

/** `hash` must hold the hash of the entry's key field. */
function addOperation(
  words: Int32Array,
  at: number,
  length: number,
  { index, hash }: ScanOptions,
  operations: Operations,
): void {
  const bytes = new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
  const flags = flagsAt(words, at);
  const key = at + HEADER_WORDS;
  const keyLength = keyLengthAt(words, at);
  if ((flags & HASHED) !== 0) {
    const group = index.groupOf(bytes, (key + HASH_WORDS) * 4, keyLength - HASH_WORDS * 4);
    operations.add(group, words[key]!, words[key + 1]!, at | DELETED, valueLengthAt(words, at));
    return;
  }
  const group = index.groupOf(bytes, key * 4, keyLength);
  const isDeletion = (flags & DELETION) !== 0;
  operations.add(
    group,
    hash.a,
    hash.b,
    isDeletion ? at | DELETED : at,
    isDeletion ? valueLengthAt(words, at) : length,
  );
}
