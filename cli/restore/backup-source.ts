/**
 * The input of a restore, which is read twice: to verify it, and to restore it. Both passes use one file descriptor, so
 * replacing the file in between has no effect. A stream is first copied to a private temporary file without a name.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Write } from '../backup/writer.ts';
import type { Session } from '../session.ts';
import { fileError } from '../system-error.ts';
import { UsageError } from '../usage-error.ts';

const CHUNK_BYTES = 256 * 1024;

export class BackupSource {
  /** For messages. */
  readonly name: string;
  readonly totalBytes: number;
  readonly #file: FileHandle;

  private constructor(name: string, file: FileHandle, totalBytes: number) {
    this.name = name;
    this.#file = file;
    this.totalBytes = totalBytes;
  }

  /** @param path `-` for standard input. @throws UsageError */
  static async open({ input, signal }: Session, path: string): Promise<BackupSource> {
    if (path === '-') {
      if (input === undefined)
        throw new UsageError('cannot restore standard input at the prompt; specify a file');
      return BackupSource.spool('standard input', signal, copyOf(input));
    }
    let file: FileHandle | undefined;
    try {
      file = await open(path);
      const stats = await file.stat();
      if (stats.isFile()) return new BackupSource(path, file, stats.size);
      const source = await BackupSource.spool(path, signal, copyOf(chunksOf(file, null)));
      await file.close();
      return source;
    } catch (error) {
      await file?.close();
      throw error instanceof UsageError ? error : fileError('read', path, error);
    }
  }

  /** A temporary file with what `fill` writes. @throws UsageError */
  static async spool(
    name: string,
    signal: AbortSignal,
    fill: (write: Write) => Promise<void>,
  ): Promise<BackupSource> {
    const path = join(tmpdir(), `kvcli-restore-${randomUUID()}`);
    const failToWrite = (error: unknown): never => {
      const advice = `it holds a copy of ${name}: restore from a file, or set TMPDIR to another directory`;
      throw new UsageError(fileError('write', path, error).message, { advice, cause: error });
    };
    const file = await open(path, 'wx+', 0o600).catch(failToWrite);
    try {
      await rm(path).catch(failToWrite);
      let totalBytes = 0;
      await fill(async (chunk) => {
        signal.throwIfAborted();
        await file.writeFile(chunk).catch(failToWrite);
        totalBytes += chunk.length;
      });
      return new BackupSource(name, file, totalBytes);
    } catch (error) {
      await file.close();
      throw signal.aborted ? new UsageError('interrupted before anything was restored') : error;
    }
  }

  /** Each iteration starts at the beginning. */
  get chunks(): AsyncIterable<Uint8Array> {
    return { [Symbol.asyncIterator]: () => chunksOf(this.#file, 0) };
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function copyOf(chunks: AsyncIterable<Uint8Array>): (write: Write) => Promise<void> {
  return async (write) => {
    for await (const chunk of chunks) await write(chunk);
  };
}

/** @param from null for a pipe, which has no positions. */
async function* chunksOf(file: FileHandle, from: number | null): AsyncGenerator<Uint8Array> {
  for (let position = from; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    if (position !== null) position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
