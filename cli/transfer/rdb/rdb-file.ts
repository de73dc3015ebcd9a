/** An RDB file that can be read at any offset. A pipe or a compressed file is first copied to a temporary file. */
import { closeSync, fstatSync, openSync, readSync, type Stats, writeFileSync } from 'node:fs';
import { formatCount } from '../../../src/base/quantity.ts';
import type { ByteSource } from '../../../src/rdb/reader.ts';
import type { Session } from '../../session.ts';
import { fileError } from '../../system-error.ts';
import { UsageError } from '../../usage-error.ts';
import { openUnlinked, temporaryFileError } from '../large/spool.ts';

export const MAGIC_BYTES = 9;
const MAGIC = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/;
const WINDOW_BYTES = 256 * 1024;

/** Undefined unless these are the first bytes of an RDB file. */
export function rdbVersionIn(head: Buffer): number | undefined {
  const match = MAGIC.exec(head.toString('latin1', 0, MAGIC_BYTES));
  return match === null ? undefined : Number(match[1] ?? match[2]);
}

export interface RdbInput {
  readonly name: string;
  /** Set for a regular file. */
  readonly path: string | undefined;
  /** After decompression. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Its methods throw UsageError if the file fails. */
export class RdbFile {
  readonly name: string;
  readonly #file: number;
  readonly #stats: Stats;

  private constructor(name: string, file: number) {
    this.name = name;
    this.#file = file;
    this.#stats = fstatSync(file);
  }

  /** The caller must close the result. */
  static async open({ signal }: Pick<Session, 'signal'>, input: RdbInput): Promise<RdbFile> {
    return new RdbFile(input.name, openUncompressed(input) ?? (await copyOf(input, signal)));
  }

  /** Each source keeps its own window, so it suits one reader that moves forward. */
  source(): ByteSource {
    const length = this.#stats.size;
    let [window, start]: [Buffer, number] = [Buffer.alloc(0), 0];
    const read = (offset: number, count: number) => {
      if (offset < start || offset + count > start + window.length)
        [window, start] = [
          this.#read(offset, Math.min(Math.max(count, WINDOW_BYTES), length - offset)),
          offset,
        ];
      return window.subarray(offset - start);
    };
    return { length, read };
  }

  /** The checksum says nothing about bytes that were written after it was checked. */
  requireUnchanged(): void {
    const { size, mtimeMs } = fstatSync(this.#file);
    if (size !== this.#stats.size || mtimeMs !== this.#stats.mtimeMs)
      throw new UsageError(`${this.name} has changed while it was read`, { advice: 'import a copy of it' });
  }

  close(): void {
    closeSync(this.#file);
  }

  #read(offset: number, count: number): Buffer {
    const bytes = Buffer.allocUnsafe(count);
    try {
      if (readSync(this.#file, bytes, 0, count, offset) < count) throw new Error('it was truncated');
    } catch (error) {
      throw fileError('read', this.name, error);
    }
    return bytes;
  }
}

function openUncompressed({ path, name }: RdbInput): number | undefined {
  if (path === undefined) return undefined;
  try {
    const [file, head] = [openSync(path, 'r'), Buffer.alloc(MAGIC_BYTES)];
    readSync(file, head, 0, MAGIC_BYTES, 0);
    if (rdbVersionIn(head) !== undefined) return file;
    closeSync(file);
    return undefined;
  } catch (error) {
    throw fileError('read', name, error);
  }
}

async function copyOf({ name, chunks }: RdbInput, signal: AbortSignal): Promise<number> {
  const file = writing(openUnlinked);
  let offset = 0;
  try {
    for await (const chunk of chunks) {
      if (signal.aborted) throw new UsageError('interrupted; nothing was stored');
      writing(() => writeFileSync(file, chunk));
      offset += chunk.length;
    }
    return file;
  } catch (error) {
    closeSync(file);
    throw error instanceof UsageError
      ? error
      : fileError('read', `${name} at offset ${formatCount(offset)}`, error);
  }
}

function writing<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw temporaryFileError('write', error);
  }
}
