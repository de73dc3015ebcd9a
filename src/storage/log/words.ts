/** Promise-based file I/O in 4-byte words. Everything but log appends and synchronous record reads uses it. */
import { takeWords } from '../../base/spare-memory.ts';
import type { Directory, StoredFile } from '../../ports/directory.ts';

/** Maximum size of one read or write call. */
const PIECE_BYTES = 1024 * 1024;
/** The unit of data lost to a read error: one page. */
const SECTOR_BYTES = 4096;

export function writeWords(file: StoredFile, words: Int32Array, offset: number): Promise<void> {
  const bytes = new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
  return new Promise((resolve, reject) => {
    const next = (from: number): void => {
      if (from === bytes.length) return resolve();
      const length = Math.min(PIECE_BYTES, bytes.length - from);
      file.write(bytes, from, length, offset * 4 + from, (error) =>
        error === undefined ? next(from + length) : reject(error),
      );
    };
    next(0);
  });
}

/** Zero-pads `words` to `length`. Overwriting the whole of a longer file leaves no unreadable sector in it. */
export function zeroPadded(words: Int32Array, length: number): Int32Array {
  if (words.length >= length) return words;
  const all = new Int32Array(length);
  all.set(words);
  return all;
}

export function syncFile(file: StoredFile): Promise<void> {
  return new Promise((resolve, reject) =>
    file.sync((error) => (error === undefined ? resolve() : reject(error))),
  );
}

/** Error codes with which a disk or file system reports corruption. */
const CORRUPTION_CODES = new Set<unknown>(['EIO', 'EUCLEAN', 'EBADMSG']);

/** Opens an existing file. Returns undefined if corruption prevents even that. */
export async function openStored(directory: Directory, name: string): Promise<StoredFile | undefined> {
  try {
    return await directory.open(name);
  } catch (error) {
    if (error instanceof Error && 'code' in error && CORRUPTION_CODES.has(error.code)) return undefined;
    throw error;
  }
}

/**
 * Reads a whole small file into words from {@link takeWords}. The result is empty if the file is missing or cannot be
 * opened.
 */
export async function readFileWords(
  directory: Directory,
  names: ReadonlyMap<string, number>,
  name: string,
): Promise<Int32Array> {
  const size = names.get(name);
  const file = size === undefined ? undefined : await openStored(directory, name);
  if (size === undefined || file === undefined) return new Int32Array(0);
  const words = takeWords(size >>> 2);
  await fillWords(file, words, 0);
  file.close();
  return words;
}

export interface ReadWords {
  readonly words: Int32Array;
  /** Some pages were unreadable and are returned as zeros. */
  readonly hasReadErrors: boolean;
}

/** Reads `count` words from word `offset`. Unreadable pages, and anything past the end of the file, read as zeros. */
export async function readWords(file: StoredFile, count: number, offset = 0): Promise<ReadWords> {
  const words = new Int32Array(count);
  return { words, hasReadErrors: !(await fillWords(file, words, offset)) };
}

/** Fills `words` from word `offset` of the file. Returns false if some pages were unreadable and are zeros. */
export async function fillWords(file: StoredFile, words: Int32Array, offset: number): Promise<boolean> {
  const bytes = new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
  let isWhole = true;
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const piece = bytes.subarray(at, at + PIECE_BYTES);
    try {
      const count = await file.read(piece, offset * 4 + at);
      if (count < piece.length) piece.fill(0, count);
    } catch {
      isWhole = false;
      await readSectors(file, piece, offset * 4 + at);
    }
  }
  return isWhole;
}

async function readSectors(file: StoredFile, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    // Align the reads to the pages of the file.
    const end = Math.min(bytes.length, at + SECTOR_BYTES - ((position + at) % SECTOR_BYTES));
    const sector = bytes.subarray(at, end);
    const count = await file.read(sector, position + at).catch(() => 0);
    sector.fill(0, count);
    at = end;
  }
}
