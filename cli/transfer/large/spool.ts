/**
 * An append-only sequence of blocks, of which all but the first few are in a temporary file. The file is unlinked as soon as
 * it is open, so not even a killed process leaves data behind.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileError } from '../../system-error.ts';

const MEMORY_BYTES_MAX = 1024 * 1024;

interface Extent {
  readonly position: number;
  readonly length: number;
}

/** Its methods throw UsageError if the file fails. */
export class Spool {
  bytes = 0;
  readonly #blocks: (Uint8Array | Extent)[] = [];
  #file: number | undefined;
  #fileBytes = 0;

  get count(): number {
    return this.#blocks.length;
  }

  /** The block must not change afterwards. */
  add(block: Uint8Array): void {
    this.bytes += block.length;
    this.#blocks.push(this.bytes <= MEMORY_BYTES_MAX ? block : this.#write(block));
  }

  *blocks(from = 0, to = this.count): Generator<Uint8Array> {
    for (const block of this.#blocks.slice(from, to)) yield 'position' in block ? this.#read(block) : block;
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #write(block: Uint8Array): Extent {
    const position = this.#fileBytes;
    try {
      this.#file ??= openUnlinked();
      writeFileSync(this.#file, block);
    } catch (error) {
      throw temporaryFileError('write', error);
    }
    this.#fileBytes += block.length;
    return { position, length: block.length };
  }

  #read({ position, length }: Extent): Uint8Array {
    const block = new Uint8Array(length);
    try {
      if (readSync(this.#file!, block, 0, length, position) < length) throw new Error('it was truncated');
    } catch (error) {
      throw temporaryFileError('read', error);
    }
    return block;
  }
}

export function openUnlinked(): number {
  const path = join(tmpdir(), `kvcli-${randomBytes(8).toString('hex')}`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}

export function temporaryFileError(action: 'read' | 'write', error: unknown): Error {
  return fileError(action, `a temporary file in ${tmpdir()} ($TMPDIR)`, error);
}
