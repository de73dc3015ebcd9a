/**
 * Byte helpers shared by every layer: comparison, conversion, copying, and 64-bit integers as JavaScript numbers.
 * Integers are big-endian and stay below 2^53, so the request path needs no BigInt.
 */

/** Byte order of this machine's typed arrays. */
export const IS_LITTLE_ENDIAN = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1;

const TWO_32 = 4294967296;
const encoder = new TextEncoder();

/** A key or value as the caller passes it. Strings are encoded as UTF-8. */
export type BytesLike = string | Uint8Array;

/** Several keys, fields or channels. A string is iterable too, but is no such list. */
export type BytesList = Iterable<BytesLike> & object;

/** A parameter that takes a {@link BytesList}. It rejects only what is certainly a string, so a `string | string[]` compiles. */
export type GivenList<List> = [List] extends [string] ? BytesList : List;

/** The bytes of `value`. A Uint8Array is returned without copying. */
export function toBytes(value: BytesLike): Uint8Array {
  return typeof value === 'string' ? encoder.encode(value) : value;
}

/** Up to this length a loop is cheaper than a Buffer. Accessing `buffer` would also move a small array off the heap. */
const LATIN1_LOOP_BYTES_MAX = 48;
/** A reusable argument list for each length. A new one would be several times as large as its string. */
const codesByLength: number[][] = [];

/** Decodes one character per byte. Such strings work as map keys and need far less memory than a small array. */
export function latin1(bytes: Uint8Array, start = 0, length = bytes.length - start): string {
  if (length > LATIN1_LOOP_BYTES_MAX)
    return Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString('latin1');
  codesByLength[length] ??= new Array<number>(length);
  const codes = codesByLength[length];
  for (let i = 0; i < length; i++) codes[i] = bytes[start + i]!;
  return String.fromCharCode.apply(undefined, codes);
}

/** The inverse of {@link latin1}. */
export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

const LOWER_A = 0x61;

/** `toUpperCase` calls into the runtime, and most keywords arrive in upper case. */
export function upperCase(text: string): string {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) >= LOWER_A) return text.toUpperCase();
  return text;
}

/** Lexicographic order of unsigned bytes: negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** An owned copy of `bytes`, safe to keep after the underlying buffer is reused. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** A DataView over the same range as `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A range within a larger array. Producers reuse one object to avoid an allocation per request. */
export interface ByteSlice {
  readonly bytes: Uint8Array;
  /** Covers the same memory as `bytes`, from the same offset. */
  readonly view: DataView;
  readonly start: number;
  readonly length: number;
}

/** A slice that covers the entire array. */
export function wholeOf(bytes: Uint8Array): ByteSlice {
  return { bytes, view: viewOf(bytes), start: 0, length: bytes.length };
}

/** {@link copyBytes} of a range. A view of a short array would move its buffer off the heap, which costs more than the copy. */
export function copyOfRange(bytes: Uint8Array, start: number, length: number): Uint8Array {
  const copy = new Uint8Array(length);
  copyRange(copy, 0, bytes, start, length);
  return copy;
}

/** Below this, a loop beats `set(subarray)`, which allocates a view. */
const RANGE_LOOP_BYTES_MAX = 32;

/** Copies `length` bytes from `source` at `from` to `target` at `at`. Short ranges are copied without allocating. */
export function copyRange(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  if (length <= RANGE_LOOP_BYTES_MAX) {
    copyInLoop(target, at, source, from, length);
  } else if (from === 0 && length === source.length) {
    target.set(source, at);
  } else {
    target.set(source.subarray(from, from + length), at);
  }
}

/** {@link copyRange} for a short range. V8 checks both arrays again in every iteration, so each one copies four bytes. */
export function copyInLoop(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    const to = at + i;
    const next = from + i;
    target[to] = source[next]!;
    target[to + 1] = source[next + 1]!;
    target[to + 2] = source[next + 2]!;
    target[to + 3] = source[next + 3]!;
  }
  for (; i < length; i++) target[at + i] = source[from + i]!;
}

/** Above this, the runtime compares a key or copies a string faster than a loop does, despite the views that it needs. */
export const KEY_LOOP_BYTES_MAX = 96;

/** Like {@link copyRange}, but allocates no view for a key of the usual lengths. */
export function copyKey(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  if (length > KEY_LOOP_BYTES_MAX) copyRange(target, at, source, from, length);
  else copyInLoop(target, at, source, from, length);
}

/** For ranges up to {@link KEY_LOOP_BYTES_MAX}. It is unrolled like {@link copyInLoop}. */
export function equalInLoop(a: Uint8Array, at: number, b: Uint8Array, from: number, length: number): boolean {
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    const x = at + i;
    const y = from + i;
    if (a[x] !== b[y] || a[x + 1] !== b[y + 1] || a[x + 2] !== b[y + 2] || a[x + 3] !== b[y + 3])
      return false;
  }
  for (; i < length; i++) if (a[at + i] !== b[from + i]) return false;
  return true;
}

/** For ranges above {@link KEY_LOOP_BYTES_MAX}. Resizable arrays would slow down {@link equalInLoop}, so their owners keep their own loop. */
export function equalLongRanges(
  a: Uint8Array,
  at: number,
  b: Uint8Array,
  from: number,
  length: number,
): boolean {
  return Buffer.compare(a.subarray(at, at + length), b.subarray(from, from + length)) === 0;
}

/** Writes one byte per character of `text` to `target` at `at`. */
export function writeLatin1(target: Uint8Array, at: number, text: string): void {
  const { length } = text;
  if (length > KEY_LOOP_BYTES_MAX)
    Buffer.from(target.buffer, target.byteOffset + at, length).write(text, 'latin1');
  else for (let i = 0; i < length; i++) target[at + i] = text.charCodeAt(i);
}

/** The runtime copies longer ranges faster, even though it needs a view of each side. */
const LOOP_BYTES_MAX = 256;

/** Like {@link copyRange} for DataViews, and twice as fast for a typical record. The ranges must not overlap. */
export function copyBetween(
  target: DataView,
  at: number,
  source: DataView,
  from: number,
  length: number,
): void {
  if (length > LOOP_BYTES_MAX) return copyLongRange(target, at, source, from, length);
  let i = 0;
  // Copying four words per iteration doubles the speed. Native byte order avoids byte swaps.
  for (; i + 16 <= length; i += 16) {
    const a = source.getInt32(from + i, IS_LITTLE_ENDIAN);
    const b = source.getInt32(from + i + 4, IS_LITTLE_ENDIAN);
    const c = source.getInt32(from + i + 8, IS_LITTLE_ENDIAN);
    const d = source.getInt32(from + i + 12, IS_LITTLE_ENDIAN);
    target.setInt32(at + i, a, IS_LITTLE_ENDIAN);
    target.setInt32(at + i + 4, b, IS_LITTLE_ENDIAN);
    target.setInt32(at + i + 8, c, IS_LITTLE_ENDIAN);
    target.setInt32(at + i + 12, d, IS_LITTLE_ENDIAN);
  }
  for (; i + 4 <= length; i += 4)
    target.setInt32(at + i, source.getInt32(from + i, IS_LITTLE_ENDIAN), IS_LITTLE_ENDIAN);
  for (; i < length; i++) target.setUint8(at + i, source.getUint8(from + i));
}

function copyLongRange(target: DataView, at: number, source: DataView, from: number, length: number): void {
  const bytes = new Uint8Array(source.buffer, source.byteOffset + from, length);
  new Uint8Array(target.buffer, target.byteOffset + at, length).set(bytes);
}

/** Reads a u64 below 2^53. Larger values lose precision, and the caller must reject them. */
export function readU64(view: DataView, offset: number): number {
  return view.getUint32(offset) * TWO_32 + view.getUint32(offset + 4);
}

/** Writes a non-negative safe integer as a u64. */
export function writeU64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, Math.floor(value / TWO_32));
  view.setUint32(offset + 4, value >>> 0);
}

/** Reads a big-endian u32 where creating a DataView would cost more than the read. */
export function u32At(bytes: Uint8Array, offset: number): number {
  return (
    ((bytes[offset]! << 24) | (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!) >>>
    0
  );
}

/** Writes a big-endian u32; see {@link u32At}. */
export function setU32At(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

/** Reads a u64 below 2^53; see {@link u32At}. */
export function u64At(bytes: Uint8Array, offset: number): number {
  return u32At(bytes, offset) * TWO_32 + u32At(bytes, offset + 4);
}

/** Writes a non-negative safe integer as a u64; see {@link u32At}. */
export function setU64At(bytes: Uint8Array, offset: number, value: number): void {
  setU32At(bytes, offset, Math.floor(value / TWO_32));
  setU32At(bytes, offset + 4, value >>> 0);
}

/** Whether `bytes[start, start + length)` starts with `prefix`. */
export function hasPrefix(
  bytes: Uint8Array,
  prefix: Uint8Array,
  start = 0,
  length = bytes.length - start,
): boolean {
  if (length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (bytes[start + i] !== prefix[i]) return false;
  return true;
}

export function encodeU64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeU64(viewOf(bytes), 0, value);
  return bytes;
}

/** In the order of their first occurrence. */
export function distinctKeys(keys: readonly Uint8Array[]): Uint8Array[] {
  return [...new Map(keys.map((key) => [latin1(key), key])).values()];
}
