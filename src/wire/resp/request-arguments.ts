/**
 * The arguments of one request, as windows (offset and length) into the receive buffer, so that parsing neither copies
 * nor allocates. Offsets are relative to the start of the request, so an incomplete request can be moved without
 * parsing it again.
 */
import { copyOfRange, copyRange } from '../../base/bytes.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
/** V8 allocates an array of more than 64 bytes outside its heap, which is slow. */
const WINDOWS_FIRST = 16;
/** A window array that has grown beyond this many elements is freed after its request. */
const WINDOWS_KEPT = 1024;
/** JavaScript engines limit the number of arguments to `String.fromCharCode`. */
const TEXT_BYTES_PER_CALL = 4096;
/** Up to this length, concatenating characters is faster than creating a view. */
const TEXT_LOOP_BYTES_MAX = 24;
/** A view takes half the memory of a short array with its own buffer. */
const SEPARATE_COPIES_MAX = 64;

/** The underlying bytes are valid only during the handler call. */
export class RequestArguments {
  /** The buffer that the windows refer to. */
  bytes: Uint8Array = EMPTY;
  /** The number of arguments, including the command name. At least 1. */
  count = 0;
  /** Whether it was an inline request rather than a multibulk one. */
  isInline = false;
  /** If not empty, the limit that the request exceeded. Its arguments were discarded. */
  problem = '';
  #base = 0;
  /** Alternating start and length of each argument. */
  #windows: Int32Array;
  /** Where its own begin among them. */
  readonly #first: number;

  /** The parameters are for {@link ArgumentArena}. */
  constructor(windows: Int32Array = new Int32Array(WINDOWS_FIRST), first = 0) {
    this.#windows = windows;
    this.#first = first;
  }

  /** A request with copies of these arguments. */
  static of(words: readonly Uint8Array[]): RequestArguments {
    let size = 0;
    for (const word of words) size += word.length;
    const args = new RequestArguments();
    args.setBuffer(new Uint8Array(size), 0);
    let at = 0;
    for (const word of words) {
      copyRange(args.bytes, at, word, 0, word.length);
      args.add(at, word.length);
      at += word.length;
    }
    return args;
  }

  /** The offset of argument `i` in {@link bytes}. `i` must be below {@link count}. */
  start(i: number): number {
    return this.#base + this.#windows[this.#first + i * 2]!;
  }

  length(i: number): number {
    return this.#windows[this.#first + i * 2 + 1]!;
  }

  /** A view of argument `i`, valid during the handler call. */
  view(i: number): Uint8Array {
    const start = this.start(i);
    return this.bytes.subarray(start, start + this.length(i));
  }

  /** An owned copy of argument `i`. */
  copy(i: number): Uint8Array {
    return copyOfRange(this.bytes, this.start(i), this.length(i));
  }

  /** Copies of the arguments in [first, end). Many share one buffer, so keep none of them beyond the request. */
  copiesFrom(first: number, end = this.count): Uint8Array[] {
    const copies: Uint8Array[] = [];
    const shared = end - first > SEPARATE_COPIES_MAX ? this.joined(first, end) : undefined;
    for (let i = first, at = 0; i < end; at += this.length(i++))
      copies.push(shared?.subarray(at, at + this.length(i)) ?? this.copy(i));
    return copies;
  }

  /** A copy of the arguments in [first, end), back to back. */
  joined(first: number, end = this.count): Uint8Array {
    const bytes = new Uint8Array(this.sizeOf(first, end));
    for (let i = first, at = 0; i < end; at += this.length(i++))
      copyRange(bytes, at, this.bytes, this.start(i), this.length(i));
    return bytes;
  }

  /** Argument `i` decoded as Latin-1. */
  text(i: number): string {
    const start = this.start(i);
    const end = start + this.length(i);
    let text = '';
    if (end - start <= TEXT_LOOP_BYTES_MAX) {
      for (let at = start; at < end; at++) text += String.fromCharCode(this.bytes[at]!);
      return text;
    }
    for (let at = start; at < end; at += TEXT_BYTES_PER_CALL) {
      text += String.fromCharCode(...this.bytes.subarray(at, Math.min(end, at + TEXT_BYTES_PER_CALL)));
    }
    return text;
  }

  /** The length of all arguments together. */
  get size(): number {
    return this.sizeOf(0);
  }

  sizeOf(first: number, end = this.count): number {
    let size = 0;
    for (let i = first; i < end; i++) size += this.length(i);
    return size;
  }

  /** A deep copy that stays valid after the handler call. By default it has buffers of its own. */
  clone(
    cloned = new RequestArguments(),
    bytes: Uint8Array = new Uint8Array(this.size),
    base = 0,
  ): RequestArguments {
    for (let i = 0, at = 0; i < this.count; at += this.length(i++)) {
      copyRange(bytes, base + at, this.bytes, this.start(i), this.length(i));
      cloned.add(at, this.length(i));
    }
    cloned.setBuffer(bytes, base);
    return cloned;
  }

  /** For the parser: adds an argument, `start` bytes after the start of the request. */
  add(start: number, length: number): void {
    const at = this.#first + this.count * 2;
    if (at === this.#windows.length) this.#grow();
    this.#windows[at] = start;
    this.#windows[at + 1] = length;
    this.count++;
  }

  /** For the parser: the request starts at `base` of `bytes`. */
  setBuffer(bytes: Uint8Array, base: number): void {
    this.bytes = bytes;
    this.#base = base;
  }

  /** For the parser: resets for the next request. */
  clear(): void {
    this.count = 0;
    this.problem = '';
    if (this.#windows.length > WINDOWS_KEPT) this.#windows = new Int32Array(WINDOWS_FIRST);
  }

  /** For the parser: drops the buffer reference, so that an idle connection does not retain it. */
  release(): void {
    this.bytes = EMPTY;
  }

  #grow(): void {
    const grown = new Int32Array(this.#windows.length * 2);
    grown.set(this.#windows);
    this.#windows = grown;
  }
}
