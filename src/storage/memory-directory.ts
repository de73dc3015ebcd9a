/**
 * The directory port in the process's own memory. The log engine on it is `--storage memory`.
 *
 * Each file is a resizable ArrayBuffer, which V8 maps separately. A file therefore grows without a copy, and its pages return to the
 * operating system as soon as it is removed and closed, without a garbage collection. Nothing survives the process, so an fsync does nothing.
 */
import { assert } from '../base/errors.ts';
import { resizeMapped } from '../base/returnable-memory.ts';
import type { Directory, FileCallback, FileStamp, StoredFile } from '../ports/directory.ts';

/** The address space that each file reserves: twice the largest data file. */
const FILE_BYTES_MAX = 64 * 1024 * 1024;
/** Growing takes a system call. Pages take no memory until they are written. */
const GROWTH_BYTES = 64 * 1024;

export class MemoryDirectory implements Directory {
  readonly path = 'memory';
  readonly isCold = false;
  readonly #files = new Map<string, MemoryFile>();
  /** Counts the creations and removals of files. */
  #changes = 0;

  /** No other process can reach the files. */
  async lock(): Promise<void> {}

  async unlock(): Promise<void> {}

  async list(): Promise<Map<string, number>> {
    return new Map(this.#files.entries().map(([name, { size }]) => [name, size]));
  }

  async stat(name: string): Promise<FileStamp | undefined> {
    const id = name === '.' ? 0 : this.#files.get(name)?.id;
    return id === undefined ? undefined : { id: `${id}`, changed: `${this.#changes}` };
  }

  async place(): Promise<string> {
    return this.path;
  }

  async open(name: string): Promise<StoredFile> {
    if (!this.#files.has(name)) this.#files.set(name, new MemoryFile(++this.#changes));
    return new OpenFile(this.#files.get(name)!);
  }

  async remove(name: string): Promise<void> {
    this.#files.get(name)?.release();
    if (this.#files.delete(name)) this.#changes++;
  }

  async sync(): Promise<void> {}
}

/** The content of a file. The bytes beyond its size are zero. */
class MemoryFile {
  readonly id: number;
  size = 0;
  readonly #buffer = new ArrayBuffer(0, { maxByteLength: FILE_BYTES_MAX });
  readonly #bytes = new Uint8Array(this.#buffer);
  /** Its name in the directory, and each opening. */
  #references = 1;

  constructor(id: number) {
    this.id = id;
  }

  write(source: Uint8Array, position: number): void {
    const end = position + source.length;
    if (end > this.size) this.resize(end);
    this.#bytes.set(source, position);
  }

  /** Returns the number of bytes that the file has from `position` on, up to `length`. */
  read(target: Uint8Array, start: number, length: number, position: number): number {
    const count = Math.max(0, Math.min(length, this.size - position));
    if (count > 0) target.set(new Uint8Array(this.#buffer, position, count), start);
    return count;
  }

  resize(size: number): void {
    if (size < this.size) resizeMapped(this.#buffer, size);
    if (size > this.#buffer.byteLength)
      resizeMapped(this.#buffer, Math.ceil(size / GROWTH_BYTES) * GROWTH_BYTES);
    this.size = size;
  }

  retain(): void {
    this.#references++;
  }

  release(): void {
    if (--this.#references === 0) this.resize(0);
  }
}

class OpenFile implements StoredFile {
  #file: MemoryFile | undefined;

  constructor(file: MemoryFile) {
    file.retain();
    this.#file = file;
  }

  write(bytes: Uint8Array, start: number, length: number, position: number, done: FileCallback): void {
    this.#opened().write(bytes.subarray(start, start + length), position);
    this.sync(done);
  }

  sync(done: FileCallback): void {
    void Promise.resolve(undefined).then(done);
  }

  async read(bytes: Uint8Array, position: number): Promise<number> {
    return this.readSync(bytes, position);
  }

  tryRead(bytes: Uint8Array, start: number, length: number, position: number): boolean {
    return this.#file?.read(bytes, start, length, position) === length;
  }

  readSync(bytes: Uint8Array, position: number, length = bytes.length): number {
    return this.#opened().read(bytes, 0, length, position);
  }

  async truncate(length: number): Promise<void> {
    this.#opened().resize(length);
  }

  close(): void {
    this.#file?.release();
    this.#file = undefined;
  }

  #opened(): MemoryFile {
    assert(this.#file !== undefined, 'a file is used only while it is open');
    return this.#file;
  }
}
