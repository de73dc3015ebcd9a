/**
 * The file `synced` records how far the active log has been fsynced. A shorter log has lost durable data.
 *
 *     u32 log number · u32 size in words · u32 sum
 *
 * The marker is written after each successful fsync, before the callback, and at no other time: recovery trusts the log
 * up to it. It is fsynced itself only before a session's first write. It survives a process crash, and a power loss
 * usually sets it back by a few seconds.
 */
import type { Directory, FileCallback, StoredFile } from '../../ports/directory.ts';
import { FILE_HEADER_WORDS } from './data-file.ts';
import { sumOf } from './log-entry.ts';
import { readFileWords, syncFile } from './words.ts';

const NAME = 'synced';
const WORDS = 3;

export class FsyncMarker {
  readonly #file: StoredFile;
  readonly #words = new Int32Array(WORDS);
  readonly #bytes = new Uint8Array(this.#words.buffer);

  private constructor(file: StoredFile) {
    this.#file = file;
  }

  static async open(directory: Directory): Promise<FsyncMarker> {
    return new FsyncMarker(await directory.open(NAME));
  }

  /** Durably marks an empty log, so that no power loss leaves a log with entries but without a readable marker. */
  async begin(number: number): Promise<void> {
    await new Promise<void>((resolve, reject) =>
      this.write(number, FILE_HEADER_WORDS, (error) => (error === undefined ? resolve() : reject(error))),
    );
    await syncFile(this.#file);
  }

  write(number: number, size: number, done: FileCallback): void {
    this.#words[0] = number;
    this.#words[1] = size;
    this.#words[2] = sumOf(this.#words, 0, 2);
    this.#file.write(this.#bytes, 0, WORDS * 4, 0, done);
  }

  close(): void {
    this.#file.close();
  }
}

/** The size up to which that log is known to have been fsynced, or 0. Undefined if the marker is unreadable. */
export async function readFsyncMarker(
  directory: Directory,
  names: ReadonlyMap<string, number>,
  log: number,
): Promise<number | undefined> {
  const words = await readFileWords(directory, names, NAME);
  if (words.length < WORDS || sumOf(words, 0, 2) !== words[2]) return undefined;
  return words[0]! >>> 0 === log ? words[1]! : 0;
}
