/**
 * An incremental client-side parser for RESP2 and RESP3 replies.
 *
 * Nesting depth, item count, reply size and line length are bounded, and no memory is allocated for data that was only
 * announced. Attributes are parsed and dropped. Streamed types (length `?`) are rejected: they were drafted for RESP3,
 * but no server sends them.
 */
import { indefinite, type KvError } from '../../base/errors.ts';
import { ReceiveBuffer } from './receive-buffer.ts';

/** A parsed reply. Numbers that may not fit a JavaScript number keep their text. Bytes are copies. */
export type Reply =
  | { readonly type: 'status' | 'error' | 'string'; readonly bytes: Uint8Array }
  /** `kind` is the three-character format: `txt` or `mkd`. */
  | { readonly type: 'verbatim'; readonly kind: string; readonly bytes: Uint8Array }
  | { readonly type: 'integer'; readonly value: bigint }
  | { readonly type: 'double' | 'bigNumber'; readonly text: string }
  | { readonly type: 'boolean'; readonly value: boolean }
  /** Any of the three null encodings. */
  | { readonly type: 'nil' }
  | { readonly type: 'array' | 'set' | 'push'; readonly items: readonly Reply[] }
  /** The pairs in received order. Keys may repeat. */
  | { readonly type: 'map'; readonly pairs: readonly (readonly [key: Reply, value: Reply])[] };

export interface ReplyLimits {
  /** Nesting depth of collections. */
  readonly depthMax: number;
  /** Items in one reply, across all levels. */
  readonly itemsMax: number;
  /** Bytes of one encoded reply. Bounds the receive buffer. */
  readonly replyBytesMax: number;
  /** Bytes of a status, error, number or length line, excluding the line ending. */
  readonly lineBytesMax: number;
}

export const REPLY_LIMITS: ReplyLimits = {
  depthMax: 64,
  itemsMax: 8 * 1024 * 1024,
  replyBytesMax: 512 * 1024 * 1024,
  lineBytesMax: 64 * 1024,
};

/** A partially read collection. */
interface OpenCollection {
  readonly type: 'array' | 'set' | 'push' | 'map' | 'attribute';
  readonly items: Reply[];
  /** The total number of items; two for each pair. */
  readonly count: number;
}

/** A string whose length line has been read, but not yet its contents. */
interface PendingString {
  readonly type: '$' | '!' | '=';
  readonly length: number;
}

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const LINE_END_BYTES = 2;
const SHORT_LINE_BYTES = 12;
const NIL: Reply = { type: 'nil' };

const INTEGER = /^[+-]?\d{1,19}$/;
const LENGTH = /^(?:0|[1-9]\d{0,14})$/;
const DOUBLE = /^[+-]?(?:\d+(?:\.\d*)?(?:[eE][+-]?\d+)?|inf|nan)$/i;
const BIG_NUMBER = /^[+-]?\d+$/;
const INT64_BITS = 64;
/** A verbatim string starts with its format and a colon. */
const VERBATIM_KIND = /^[^\r\n]{3}:$/;
const VERBATIM_KIND_BYTES = 4;

const COLLECTIONS: ReadonlyMap<string, OpenCollection['type']> = new Map([
  ['*', 'array'],
  ['~', 'set'],
  ['>', 'push'],
  ['%', 'map'],
  ['|', 'attribute'],
]);

export class ReplyReader {
  readonly #limits: ReplyLimits;
  readonly #buffer = new ReceiveBuffer();
  readonly #open: OpenCollection[] = [];
  #pendingString: PendingString | undefined;
  /** Bytes of an incomplete line already scanned, so that none is scanned twice. */
  #scanned = 0;
  /** Totals for the current reply. */
  #replyBytes = 0;
  #items = 0;
  #failure: KvError | undefined;

  constructor(limits: ReplyLimits = REPLY_LIMITS) {
    this.#limits = limits;
  }

  /** Whether a reply has been partially read. */
  get isWithinReply(): boolean {
    return this.#replyBytes > 0 || this.#buffer.length > 0;
  }

  /**
   * Consumes the next chunk of the stream, of any size. The caller may reuse it afterwards.
   * @returns the replies that this chunk completes, in order.
   * @throws KvError `PROTOCOL` (indeterminate) for invalid or oversized input, and on every later call. If the chunk
   *   completes replies before the error, they are returned, and the next call throws.
   */
  read(bytes: Uint8Array): Reply[] {
    if (this.#failure !== undefined) throw this.#failure;
    // This size is never reached: complete replies are consumed, and a longer reply is an error.
    const sizeMax = this.#limits.replyBytesMax + bytes.length;
    this.#buffer.append(bytes, 0, bytes.length, sizeMax);
    const replies: Reply[] = [];
    try {
      for (let reply = this.#next(); reply !== undefined; reply = this.#next()) {
        const whole = this.#add(reply);
        if (whole !== undefined) replies.push(whole);
      }
    } catch (error) {
      if (error !== this.#failure || replies.length === 0) throw error;
    }
    return replies;
  }

  /**
   * Returns the next scalar or empty collection, `opened` for any other collection, or undefined if more input is
   * needed.
   */
  #next(): Reply | 'opened' | undefined {
    if (this.#pendingString !== undefined) return this.#string(this.#pendingString);
    const line = this.#line();
    if (line === undefined) return undefined;
    const type = line.charAt(0);
    const content = line.slice(1);
    const collection = COLLECTIONS.get(type);
    if (collection !== undefined) return this.#begin(collection, type, content);
    if (type !== '$' && type !== '!' && type !== '=') return this.#simple(type, content);
    if (type === '$' && content === '-1') return NIL;
    const length = this.#length(type, content);
    this.#reserve(length + LINE_END_BYTES);
    this.#pendingString = { type, length };
    return this.#string(this.#pendingString);
  }

  /** Parses a single-line reply. */
  #simple(type: string, content: string): Reply {
    switch (type) {
      case '+':
        return { type: 'status', bytes: Buffer.from(content, 'latin1') };
      case '-':
        return { type: 'error', bytes: Buffer.from(content, 'latin1') };
      case ':':
        return { type: 'integer', value: this.#integer(content) };
      case ',':
        return { type: 'double', text: this.#matching(DOUBLE, content, 'double') };
      case '(':
        return { type: 'bigNumber', text: this.#matching(BIG_NUMBER, content, 'big number') };
      case '#':
        return { type: 'boolean', value: this.#matching(/^[tf]$/, content, 'boolean') === 't' };
      case '_':
        this.#matching(/^$/, content, 'nil');
        return NIL;
      default:
        throw this.#fail(`unknown type byte ${quoted(type)}`);
    }
  }

  #integer(content: string): bigint {
    const value = BigInt(this.#matching(INTEGER, content, 'integer').replace('+', ''));
    if (BigInt.asIntN(INT64_BITS, value) === value) return value;
    throw this.#fail(`integer exceeds 64 bits: ${content}`);
  }

  #begin(type: OpenCollection['type'], sign: string, content: string): Reply | 'opened' {
    if (type === 'array' && content === '-1') return NIL;
    const length = this.#length(sign, content);
    const count = type === 'map' || type === 'attribute' ? length * 2 : length;
    const { depthMax, itemsMax } = this.#limits;
    this.#items += count;
    if (this.#items > itemsMax) throw this.#fail(`more than ${itemsMax} items`);
    if (count > 0 && this.#open.length === depthMax)
      throw this.#fail(`nested more than ${depthMax} levels deep`);
    const open: OpenCollection = { type, items: [], count };
    if (count === 0 && type !== 'attribute') return collected(open);
    if (count > 0) this.#open.push(open);
    return 'opened';
  }

  /** Reads the contents of a string and its terminator. */
  #string({ type, length }: PendingString): Reply | undefined {
    const { bytes, start } = this.#buffer;
    if (this.#buffer.length < length + LINE_END_BYTES) return undefined;
    const end = start + length;
    if (bytes[end] !== CARRIAGE_RETURN || bytes[end + 1] !== LINE_FEED) {
      throw this.#fail(`missing CRLF after a string of ${length} bytes`);
    }
    const content = bytes.slice(start, end);
    this.#pendingString = undefined;
    this.#buffer.dropTo(end + LINE_END_BYTES);
    if (type === '$') return { type: 'string', bytes: content };
    if (type === '!') return { type: 'error', bytes: content };
    const kind = Buffer.from(content.subarray(0, VERBATIM_KIND_BYTES)).toString('latin1');
    if (!VERBATIM_KIND.test(kind)) throw this.#fail('verbatim string without a format prefix');
    return { type: 'verbatim', kind: kind.slice(0, -1), bytes: content.subarray(VERBATIM_KIND_BYTES) };
  }

  /** The next line in Latin-1, without its CRLF, or undefined if it is incomplete. */
  #line(): string | undefined {
    const { bytes, start, end } = this.#buffer;
    const { lineBytesMax } = this.#limits;
    const found = distanceToLineFeed(bytes, start + this.#scanned, end);
    const length = found < 0 ? this.#buffer.length : this.#scanned + found - 1;
    // Check the type byte first, because a server of another protocol may never send a line ending.
    if (this.#scanned === 0 && this.#buffer.length > 0) this.#checkType(bytes[start]!);
    if (length > lineBytesMax + (found < 0 ? 1 : 0))
      throw this.#fail(`line longer than ${lineBytesMax} bytes`);
    if (found < 0) {
      this.#scanned = length;
      return undefined;
    }
    const line = lineAt(bytes, start, Math.max(length, 0));
    if (bytes[start + length] !== CARRIAGE_RETURN || line.includes('\r')) {
      throw this.#fail('line does not end with CRLF, or contains a carriage return');
    }
    this.#scanned = 0;
    this.#reserve(length + LINE_END_BYTES);
    this.#buffer.dropTo(start + length + LINE_END_BYTES);
    return line;
  }

  #checkType(byte: number): void {
    const type = String.fromCharCode(byte);
    if (!'+-:$*_#,(!=%~>|'.includes(type)) throw this.#fail(`unknown type byte ${quoted(type)}`);
  }

  /** Counts bytes of the current reply. */
  #reserve(size: number): void {
    this.#replyBytes += size;
    if (this.#replyBytes <= this.#limits.replyBytesMax) return;
    throw this.#fail(`longer than ${this.#limits.replyBytesMax} bytes`);
  }

  /** Adds a reply to the innermost open collection. Returns the top-level reply once it is complete. */
  #add(reply: Reply | 'opened'): Reply | undefined {
    if (reply === 'opened') return undefined;
    let whole = reply;
    for (;;) {
      const inner = this.#open.at(-1);
      if (inner === undefined) return this.#done(whole);
      inner.items.push(whole);
      if (inner.items.length < inner.count) return undefined;
      this.#open.pop();
      // Drop the attribute. The reply that it describes follows it.
      if (inner.type === 'attribute') return undefined;
      whole = collected(inner);
    }
  }

  #done(reply: Reply): Reply {
    this.#replyBytes = 0;
    this.#items = 0;
    return reply;
  }

  #length(type: string, content: string): number {
    if (LENGTH.test(content)) return Number(content);
    throw this.#fail(`invalid length ${quoted(type + content)}`);
  }

  #matching(pattern: RegExp, content: string, what: string): string {
    if (pattern.test(content)) return content;
    throw this.#fail(`invalid ${what} ${quoted(content)}`);
  }

  #fail(problem: string): KvError {
    this.#failure = indefinite('PROTOCOL', `malformed Redis reply: ${problem}`);
    this.#buffer.clear();
    this.#open.length = 0;
    return this.#failure;
  }
}

function collected({ type, items }: OpenCollection): Reply {
  if (type !== 'map' && type !== 'attribute') return { type, items };
  const pairs: (readonly [Reply, Reply])[] = [];
  for (let i = 0; i < items.length; i += 2) pairs.push([items[i]!, items[i + 1]!]);
  return { type: 'map', pairs };
}

const QUOTED_LENGTH_MAX = 40;

/** Quotes, escapes and truncates text for an error message. */
function quoted(text: string): string {
  return JSON.stringify(text.length <= QUOTED_LENGTH_MAX ? text : `${text.slice(0, QUOTED_LENGTH_MAX)}…`);
}

/** Nearly all lines are short, and for those a loop costs less than the views that the built-in methods need. */
function distanceToLineFeed(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at++) if (bytes[at] === LINE_FEED) return at - start;
  return -1;
}

function lineAt(bytes: Uint8Array, start: number, length: number): string {
  if (length > SHORT_LINE_BYTES)
    return Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString('latin1');
  let line = '';
  for (let at = start; at < start + length; at++) line += String.fromCharCode(bytes[at]!);
  return line;
}
