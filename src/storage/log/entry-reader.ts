/**
 * Reads the log entries that the index points to. Neighbouring entries are read together, so one slot of a merged file
 * costs one read. Keys and values are views of the memory that was read, which neighbouring entries share.
 *
 * Corruption affects only the corrupt entry. If its key is readable, its value reads as empty, which fails the record's
 * checksum. Otherwise `key` stays unset.
 */

import type { EntryHead } from '../../ports/entry-sizes.ts';
import type { DataFile, DataFiles } from './data-file.ts';
import type { KeyHash } from './key-hash.ts';
import { fileAt, lengthAt, offsetAt } from './location.ts';
import {
  entryLength,
  HEADER_WORDS,
  isLogEntry,
  isValueIntact,
  KEY_BYTES_MAX,
  keyLengthAt,
  valueLengthAt,
  valueStartAt,
} from './log-entry.ts';
import { fillWords, readWords } from './words.ts';

/** An index entry, and the data that has been read for it. */
export interface IndexEntry {
  readonly a: number;
  readonly b: number;
  readonly location: number;
  readonly extent: number;
  /** Undefined if not yet read, or unreadable. */
  key: Uint8Array | undefined;
  /** Undefined while `key` is set if the log entry is large and only its beginning was read. */
  value: Uint8Array | undefined;
}

/** The index entry at word `at` of a table. */
export function indexEntryAt(words: Int32Array, at: number): IndexEntry {
  return {
    a: words[at]!,
    b: words[at + 1]!,
    location: words[at + 2]!,
    extent: words[at + 3]!,
    key: undefined,
    value: undefined,
  };
}

/** A range of words in one file, which holds the entries from `first` up to `last` of a list in file order. */
interface Run {
  readonly file: DataFile;
  readonly start: number;
  end: number;
  readonly first: number;
  last: number;
  /** The run's first word in the memory of its step. */
  readonly at: number;
}

/** The runs that are read in one event-loop turn. They share one array, because an allocation costs as much as a read. */
interface Step {
  readonly entries: readonly IndexEntry[];
  readonly headWords: number;
  readonly runs: readonly Run[];
  readonly words: Int32Array;
  readonly bytes: Uint8Array;
  /** Reading `buffer` from a typed array calls into the runtime. */
  readonly buffer: ArrayBuffer;
}

/** Entries this close are read together, because a page of extra data costs less than another read. */
const GAP_WORDS = 1024;
const STEP_WORDS_MAX = 64 * 1024;
const STEP_RUNS_MAX = 128;
/** Only this much of a large entry is read at first. It always includes the key. */
export const HEAD_WORDS = HEADER_WORDS + KEY_BYTES_MAX / 4;
const CONCURRENT_READS = 16;
const EMPTY = new Uint8Array(0);

export class EntryReader {
  readonly #files: DataFiles;
  readonly #hash: KeyHash;
  readonly #pause: () => Promise<void>;

  constructor(files: DataFiles, hash: KeyHash, pause: () => Promise<void>) {
    this.#files = files;
    this.#hash = hash;
    this.#pause = pause;
  }

  /**
   * Fills in the keys, and the values of all but large entries.
   * @param headWords reads no more of each entry. If that is less than the default, a longer key stays unset.
   */
  async read(entries: readonly IndexEntry[], headWords = HEAD_WORDS): Promise<void> {
    const sorted = entries.toSorted(compareLocations);
    for (let next = 0; next < sorted.length;) {
      // Reads from the page cache complete synchronously, so yield to the event loop.
      if (next > 0) await this.#pause();
      const step = this.#planStep(sorted, next, headWords);
      const uncached = step.runs.filter((run) => !this.#readCached(step, run));
      for (let i = 0; i < uncached.length; i += CONCURRENT_READS)
        await Promise.all(uncached.slice(i, i + CONCURRENT_READS).map((run) => this.#readRun(step, run)));
      next = step.runs.at(-1)!.last + 1;
    }
  }

  /** Reads the value of a large entry. */
  async readValue({ location, extent }: IndexEntry): Promise<Uint8Array> {
    const file = this.#files.at(fileAt(location, extent))!;
    const { words } = await readWords(file.file, lengthAt(extent), offsetAt(location));
    return valueAt(words, words.buffer, 0);
  }

  #planStep(entries: readonly IndexEntry[], from: number, headWords: number): Step {
    const runs: Run[] = [];
    let run: Run | undefined;
    let size = 0;
    for (let i = from; i < entries.length && size < STEP_WORDS_MAX; i++) {
      const { location, extent } = entries[i]!;
      const file = this.#files.at(fileAt(location, extent))!;
      const start = offsetAt(location);
      if (run === undefined || run.file !== file || start > run.end + GAP_WORDS) {
        if (runs.length === STEP_RUNS_MAX) break;
        run = { file, start, end: start, first: i, last: i, at: size };
        runs.push(run);
      }
      run.end = Math.max(run.end, start + Math.min(lengthAt(extent), headWords));
      run.last = i;
      size = run.at + run.end - run.start;
    }
    const buffer = new ArrayBuffer(size * 4);
    return { entries, headWords, runs, words: new Int32Array(buffer), bytes: new Uint8Array(buffer), buffer };
  }

  /** Returns false if the run must be read asynchronously. */
  #readCached({ entries, headWords, words, bytes, buffer }: Step, run: Run): boolean {
    const { file, start, end, at } = run;
    if (!file.file.tryRead(bytes, at * 4, (end - start) * 4, start * 4)) return false;
    for (let i = run.first; i <= run.last; i++) {
      const entry = entries[i]!;
      this.#take(entry, words, buffer, at + offsetAt(entry.location) - start, headWords);
    }
    return true;
  }

  async #readRun(
    { entries, headWords, words, buffer }: Step,
    { file, start, end, first, last, at }: Run,
  ): Promise<void> {
    const isWhole = await fillWords(file.file, words.subarray(at, at + end - start), start);
    for (let i = first; i <= last; i++) {
      const entry = entries[i]!;
      const offset = offsetAt(entry.location);
      if (this.#take(entry, words, buffer, at + offset - start, headWords) || isWhole) continue;
      // The unreadable sector may belong to a neighbour, so retry this entry alone.
      const alone = await readWords(file.file, Math.min(lengthAt(entry.extent), HEAD_WORDS), offset);
      this.#take(entry, alone.words, alone.words.buffer, 0, HEAD_WORDS);
    }
  }

  /** Extracts the key and value of the log entry at `at`. Returns false if it is not the expected entry. */
  #take(
    entry: IndexEntry,
    words: Int32Array,
    buffer: ArrayBufferLike,
    at: number,
    headWords: number,
  ): boolean {
    const hash = this.#hash;
    const file = this.#files.at(fileAt(entry.location, entry.extent))!;
    if (
      valueStartAt(words, at) > at + headWords ||
      !isLogEntry(words, at, file.number, offsetAt(entry.location), hash) ||
      hash.a !== entry.a ||
      hash.b !== entry.b
    )
      return false;
    entry.key = new Uint8Array(buffer, (at + HEADER_WORDS) * 4, keyLengthAt(words, at));
    if (lengthAt(entry.extent) <= headWords) entry.value = valueAt(words, buffer, at);
    return true;
  }
}

/** What {@link EntryReader.read} has read of an entry whose key is readable. */
export function headOf(entry: IndexEntry): EntryHead {
  const key = entry.key!;
  if (entry.value !== undefined) return { key, head: entry.value, valueBytes: entry.value.length };
  // The key is a view into the beginning of its log entry.
  const words = new Int32Array(key.buffer, key.byteOffset - HEADER_WORDS * 4, HEAD_WORDS);
  const { buffer, byteOffset, byteLength } = words.subarray(valueStartAt(words, 0));
  return { key, head: new Uint8Array(buffer, byteOffset, byteLength), valueBytes: valueLengthAt(words, 0) };
}

/** The value of the log entry at `at`, or an empty one if it is corrupt. `words` spans the whole of `buffer`. */
function valueAt(words: Int32Array, buffer: ArrayBufferLike, at: number): Uint8Array {
  if (at + entryLength(words, at) > words.length || !isValueIntact(words, at)) return EMPTY;
  return new Uint8Array(buffer, valueStartAt(words, at) * 4, valueLengthAt(words, at));
}

export function compareLocations(x: IndexEntry, y: IndexEntry): number {
  const byFile = fileAt(x.location, x.extent) - fileAt(y.location, y.extent);
  return byFile !== 0 ? byFile : offsetAt(x.location) - offsetAt(y.location);
}
