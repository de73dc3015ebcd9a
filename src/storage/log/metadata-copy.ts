/**
 * A second copy of the metadata that a node cannot start without, such as its identity and cluster configuration. The
 * node can recover any other unreadable record from the other replicas, but it needs this metadata to reach them.
 *
 * The copy is one small file, `notes`. It is rewritten before each change is acknowledged, and fsynced if the change
 * is. A torn write invalidates the copy, but the log has the metadata then.
 *
 *     u32 magic "QKNT" · total words · n × (u32 key length · value length · key · value, each padded) · u32 sum
 */

import { latin1 } from '../../base/bytes.ts';
import type { Directory, FileCallback, StoredFile } from '../../ports/directory.ts';
import { sumOf } from './log-entry.ts';
import { readFileWords, syncFile, writeWords, zeroPadded } from './words.ts';

const NAME = 'notes';
const MAGIC = 0x544e4b51;
const HEADER_WORDS = 2;

/** The key as a latin1 string, and its new value, or undefined for a deletion. */
export type MetadataChange = readonly [key: string, value: Uint8Array | undefined];

export class MetadataCopy {
  readonly #directory: Directory;
  readonly #entries: Map<string, Uint8Array>;
  #file: StoredFile | undefined;
  /** Length of the file, in words. */
  #length: number;
  /** The copy was readable, so a key that it lacks was deleted. */
  readonly isIntact: boolean;

  private constructor(directory: Directory, length: number, entries: Map<string, Uint8Array> | undefined) {
    this.isIntact = entries !== undefined;
    this.#directory = directory;
    this.#length = length;
    this.#entries = entries ?? new Map();
  }

  static async read(directory: Directory, names: ReadonlyMap<string, number>): Promise<MetadataCopy> {
    const words = await readFileWords(directory, names, NAME);
    return new MetadataCopy(directory, words.length, decodeMetadata(words));
  }

  /** Returns a copy of the value, or undefined if the key is absent. */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.#entries.get(latin1(key))?.slice();
  }

  write(changes: readonly MetadataChange[], sync: boolean, done: FileCallback): void {
    for (const [key, value] of changes) {
      if (value === undefined) this.#entries.delete(key);
      else this.#entries.set(key, value);
    }
    this.#write(sync).then(() => done(undefined), done);
  }

  close(): void {
    this.#file?.close();
  }

  async #write(sync: boolean): Promise<void> {
    this.#file ??= await this.#directory.open(NAME);
    const file = this.#file;
    const words = zeroPadded(encodeMetadata(this.#entries), this.#length);
    this.#length = words.length;
    await writeWords(file, words, 0);
    if (sync) await syncFile(file);
  }
}

export function encodeMetadata(entries: ReadonlyMap<string, Uint8Array>): Int32Array {
  const wordsOf = (length: number): number => Math.ceil(length / 4);
  let length = HEADER_WORDS + 1;
  for (const [key, value] of entries) length += 2 + wordsOf(key.length) + wordsOf(value.length);
  const words = new Int32Array(length);
  const bytes = Buffer.from(words.buffer);
  words.set([MAGIC, length]);
  let at = HEADER_WORDS;
  for (const [key, value] of entries) {
    words.set([key.length, value.length], at);
    bytes.write(key, (at + 2) * 4, 'latin1');
    at += 2 + wordsOf(key.length);
    bytes.set(value, at * 4);
    at += wordsOf(value.length);
  }
  words[length - 1] = sumOf(words, 0, length - 1);
  return words;
}

/** Returns undefined if the copy is corrupt. Ignores trailing words left by an earlier, longer copy. */
export function decodeMetadata(words: Int32Array): Map<string, Uint8Array> | undefined {
  const entries = new Map<string, Uint8Array>();
  const end = (words[1] ?? 0) - 1;
  if (words[0] !== MAGIC || end < HEADER_WORDS || end >= words.length || sumOf(words, 0, end) !== words[end])
    return undefined;
  const bytes = Buffer.from(words.buffer, words.byteOffset, words.byteLength);
  for (let at = HEADER_WORDS; at + 2 <= end;) {
    const keyLength = words[at]! >>> 0;
    const valueLength = words[at + 1]! >>> 0;
    const keyAt = (at + 2) * 4;
    const valueAt = at + 2 + Math.ceil(keyLength / 4);
    at = valueAt + Math.ceil(valueLength / 4);
    if (at > end) return undefined;
    const key = bytes.toString('latin1', keyAt, keyAt + keyLength);
    entries.set(key, Uint8Array.from(bytes.subarray(valueAt * 4, valueAt * 4 + valueLength)));
  }
  return entries;
}
