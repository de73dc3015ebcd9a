/**
 * Encodes replies in RESP2 or RESP3. Types that RESP2 lacks are downgraded as Redis does. Replies are written directly
 * to the output buffer, and the common ones need one reservation and no string allocation.
 */
import { copyRange } from '../../base/bytes.ts';
import { decimalLength, writeDecimalBefore } from './decimal.ts';
import { doubleText } from './double-text.ts';
import { type ReplyValue, type TypedContent, TypedReply } from './reply-value.ts';

export type { ReplyValue } from './reply-value.ts';

/** The destination of replies: an outbox, or a buffer for replies that complete out of order. */
export interface ByteSink {
  readonly bytes: Uint8Array;
  /** Reserves `size` bytes and returns their offset. Read `bytes` afterwards, and fill them before the next call. */
  reserve(size: number): number;
  /** Appends bytes that never change, without copying them. */
  sendShared?(bytes: Uint8Array): void;
}

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const ZERO = 0x30;
const STATUS = 0x2b; // +
const ERROR = 0x2d; // -
const INTEGER = 0x3a; // :
const BULK = 0x24; // $
const ARRAY = 0x2a; // *
const MAP = 0x25; // %
const SET = 0x7e; // ~
const PUSH = 0x3e; // >
const DOUBLE = 0x2c; // ,
const BIG_NUMBER = 0x28; // (
const VERBATIM = 0x3d; // =

const encoder = new TextEncoder();
const OK = encoder.encode('+OK\r\n');
const NIL = encoder.encode('$-1\r\n');
const NIL_ARRAY = encoder.encode('*-1\r\n');
const NIL_3 = encoder.encode('_\r\n');
const TRUE_3 = encoder.encode('#t\r\n');
const FALSE_3 = encoder.encode('#f\r\n');
/** The format prefix of a plain-text verbatim string. */
const VERBATIM_KIND = 'txt:';
const BYTE_MAX = 0xff;
const ASCII_MAX = 0x7f;
/** Longer text is encoded with TextEncoder. */
const TEXT_LOOP_MAX = 64;
const INT64_BITS = 64;
/** Copying fewer bytes is cheaper than a write of their own. */
const UNCOPIED_BYTES_MIN = 64 * 1024;
const LINE_END = encoder.encode('\r\n');

/** The default sink, which throws. */
const NO_SINK: ByteSink = {
  bytes: new Uint8Array(0),
  reserve: () => {
    throw new Error('a reply writer has no sink');
  },
};

export class ReplyWriter {
  /** The protocol version that the client selected with HELLO. */
  protocol: 2 | 3 = 2;
  sink: ByteSink;

  constructor(sink: ByteSink = NO_SINK) {
    this.sink = sink;
  }

  /** A simple string, such as `OK`. Line breaks become spaces. */
  status(text: string): void {
    if (text === 'OK') this.#constant(OK);
    else this.#line(STATUS, text);
  }

  /** An error, including its code, as in `ERR syntax error`. Line breaks become spaces. */
  error(text: string): void {
    this.#line(ERROR, text);
  }

  /** A safe integer. */
  integer(n: number): void {
    this.#header(INTEGER, n);
  }

  /** A 64-bit integer, or its decimal form. */
  wideInteger(n: bigint | string): void {
    this.#line(INTEGER, String(n));
  }

  /** `length` bytes of `bytes` at `start`. */
  bulk(bytes: Uint8Array, start: number, length: number): void {
    const at = this.#beginBulk(BULK, length);
    copyRange(this.sink.bytes, at, bytes, start, length);
  }

  /** A bulk string of the text in UTF-8. */
  text(text: string): void {
    const length = utf8Length(text);
    const at = this.#beginBulk(BULK, length);
    writeUtf8(this.sink.bytes, at, text, length);
  }

  /** A bulk string with one byte per character. */
  latin1(text: string): void {
    const at = this.#beginBulk(BULK, text.length);
    const { bytes } = this.sink;
    if (text.length > TEXT_LOOP_MAX)
      Buffer.from(bytes.buffer, bytes.byteOffset + at, text.length).write(text, 'latin1');
    else for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
  }

  /** A null bulk string. */
  nil(): void {
    this.#constant(this.protocol === 3 ? NIL_3 : NIL);
  }

  /** A null array. */
  nilArray(): void {
    this.#constant(this.protocol === 3 ? NIL_3 : NIL_ARRAY);
  }

  /** The header of an array. The caller writes the `n` items. */
  array(n: number): void {
    this.#header(ARRAY, n);
  }

  /** The header of a map. The caller writes a key and a value for each pair. */
  map(pairs: number): void {
    if (this.protocol === 3) this.#header(MAP, pairs);
    else this.#header(ARRAY, pairs * 2);
  }

  /** The header of a set. The caller writes the `n` items. */
  set(n: number): void {
    this.#header(this.protocol === 3 ? SET : ARRAY, n);
  }

  /** The header of an out-of-band push message. The caller writes the `n` items. */
  push(n: number): void {
    this.#header(this.protocol === 3 ? PUSH : ARRAY, n);
  }

  /** See {@link doubleText} for the format. */
  double(x: number): void {
    this.formattedDouble(doubleText(x));
  }

  formattedDouble(text: string): void {
    if (this.protocol === 3) this.#line(DOUBLE, text);
    else this.text(text);
  }

  boolean(b: boolean): void {
    if (this.protocol === 3) this.#constant(b ? TRUE_3 : FALSE_3);
    else this.integer(b ? 1 : 0);
  }

  /** Human-readable text that clients display without escaping. */
  verbatim(text: string): void {
    if (this.protocol === 2) return this.text(text);
    const length = utf8Length(text);
    const at = this.#beginBulk(VERBATIM, VERBATIM_KIND.length + length);
    writeUtf8(this.sink.bytes, at, VERBATIM_KIND, VERBATIM_KIND.length);
    writeUtf8(this.sink.bytes, at + VERBATIM_KIND.length, text, length);
  }

  /** An arbitrarily large integer, given as decimal digits. */
  bigNumber(text: string): void {
    if (this.protocol === 3) this.#line(BIG_NUMBER, text);
    else this.text(text);
  }

  /** A reply that is already encoded in this protocol version. */
  raw(bytes: Uint8Array): void {
    const at = this.sink.reserve(bytes.length);
    this.sink.bytes.set(bytes, at);
  }

  /** {@link raw} for bytes that never change, so that a large reply is not held twice. */
  ownedRaw(bytes: Uint8Array): void {
    if (bytes.length < UNCOPIED_BYTES_MIN || this.sink.sendShared === undefined) this.raw(bytes);
    else this.sink.sendShared(bytes);
  }

  /** The same for {@link bulk}. */
  ownedBulk(bytes: Uint8Array, start: number, length: number): void {
    if (length < UNCOPIED_BYTES_MIN) return this.bulk(bytes, start, length);
    this.#header(BULK, length);
    this.ownedRaw(bytes.subarray(start, start + length));
    this.#constant(LINE_END);
  }

  /** A reply of any shape; see {@link ReplyValue}. */
  value(value: ReplyValue): void {
    if (typeof value === 'string') this.text(value);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'bigint') this.#bigint(value);
    else if (typeof value === 'boolean') this.boolean(value);
    else if (value === null || value === undefined) this.nil();
    else if (value instanceof Uint8Array) this.bulk(value, 0, value.length);
    else if (value instanceof TypedReply) this.#typed(value.content);
    else this.#collection(value);
  }

  #number(value: number): void {
    if (Number.isSafeInteger(value)) this.integer(value);
    else this.double(value);
  }

  #bigint(value: bigint): void {
    if (BigInt.asIntN(INT64_BITS, value) === value) this.#line(INTEGER, String(value));
    else this.bigNumber(String(value));
  }

  #typed(content: TypedContent): void {
    switch (content.type) {
      case 'status':
        return this.status(content.text);
      case 'error':
        return this.error(content.text);
      case 'verbatim':
        return this.verbatim(content.text);
      case 'bigNumber':
        return this.bigNumber(content.text);
      case 'double':
        return this.double(content.number);
      case 'nilArray':
        return this.nilArray();
      case 'push':
        this.push(content.items.length);
        for (const item of content.items) this.value(item);
    }
  }

  #collection(value: Extract<ReplyValue, object>): void {
    if (Array.isArray(value)) {
      this.array(value.length);
      for (const item of value as readonly ReplyValue[]) this.value(item);
    } else if (value instanceof Set) {
      this.set(value.size);
      for (const item of value as ReadonlySet<ReplyValue>) this.value(item);
    } else if (value instanceof Map) {
      this.#pairs([...(value as ReadonlyMap<ReplyValue, ReplyValue>)]);
    } else {
      const entries = Object.entries(value as Readonly<Record<string, ReplyValue>>);
      this.#pairs(entries.filter(([, field]) => field !== undefined));
    }
  }

  #pairs(pairs: readonly (readonly [ReplyValue, ReplyValue])[]): void {
    this.map(pairs.length);
    for (const [key, field] of pairs) {
      this.value(key);
      this.value(field);
    }
  }

  #constant(constant: Uint8Array): void {
    const at = this.sink.reserve(constant.length);
    const bytes = this.sink.bytes;
    for (let i = 0; i < constant.length; i++) bytes[at + i] = constant[i]!;
  }

  /** Writes a type byte, a number and CRLF. */
  #header(type: number, n: number): void {
    const digits = decimalLength(n);
    const at = this.sink.reserve(digits + 3);
    writeHeader(this.sink.bytes, at, type, n, digits);
  }

  /** Writes the header and terminator of a `length`-byte string, and returns the offset for its contents. */
  #beginBulk(type: number, length: number): number {
    const digits = decimalLength(length);
    const at = this.sink.reserve(digits + length + 5);
    const bytes = this.sink.bytes;
    writeHeader(bytes, at, type, length, digits);
    const contentAt = at + digits + 3;
    bytes[contentAt + length] = CARRIAGE_RETURN;
    bytes[contentAt + length + 1] = LINE_FEED;
    return contentAt;
  }

  /**
   * Writes a type byte, text and CRLF. Text that fits Latin-1 is written as one byte per character, so that arguments
   * from `RequestArguments.text` are echoed unchanged. Other text is UTF-8.
   */
  #line(type: number, text: string): void {
    if (!hasOnlyBytes(text)) return this.#utf8Line(type, text);
    const at = this.sink.reserve(text.length + 3);
    const bytes = this.sink.bytes;
    bytes[at] = type;
    for (let i = 0; i < text.length; i++) bytes[at + 1 + i] = withoutLineEnd(text.charCodeAt(i));
    bytes[at + 1 + text.length] = CARRIAGE_RETURN;
    bytes[at + 2 + text.length] = LINE_FEED;
  }

  #utf8Line(type: number, text: string): void {
    const encoded = encoder.encode(`${text.replace(/[\r\n]/g, ' ')}\r\n`);
    const at = this.sink.reserve(1 + encoded.length);
    this.sink.bytes[at] = type;
    this.sink.bytes.set(encoded, at + 1);
  }
}

/** The parameters are positional to avoid an allocation for every reply. */
function writeHeader(bytes: Uint8Array, at: number, type: number, n: number, digits: number): void {
  bytes[at] = type;
  if (digits === 1) bytes[at + 1] = ZERO + n;
  else writeDecimalBefore(bytes, at + 1 + digits, n);
  bytes[at + 1 + digits] = CARRIAGE_RETURN;
  bytes[at + 2 + digits] = LINE_FEED;
}

function withoutLineEnd(code: number): number {
  return code === LINE_FEED || code === CARRIAGE_RETURN ? SPACE : code;
}

function hasOnlyBytes(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > BYTE_MAX) return false;
  return true;
}

/** The UTF-8 length of `text`. A lone surrogate counts as U+FFFD, which replaces it. */
function utf8Length(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code <= ASCII_MAX) continue;
    length += code < 0x800 ? 1 : 2;
    // A surrogate pair is four bytes for two code units.
    const isPair = (code & 0xfc00) === 0xd800 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00;
    if (isPair) i++;
  }
  return length;
}

/** `length` comes from {@link utf8Length}, and equals `text.length` only for ASCII. */
function writeUtf8(bytes: Uint8Array, at: number, text: string, length: number): void {
  if (length === text.length && length <= TEXT_LOOP_MAX) {
    for (let i = 0; i < length; i++) bytes[at + i] = text.charCodeAt(i);
  } else {
    encoder.encodeInto(text, bytes.subarray(at, at + length));
  }
}
