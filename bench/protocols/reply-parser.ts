/**
 * Parses the replies to the load's commands. An array yields its header and then its elements. Nothing is allocated per reply: the
 * fields describe the current one until the next {@link ReplyParser.next} or {@link ReplyParser.push}.
 */
import { indefinite } from '../../src/base/errors.ts';
import { CountLineReader, LINE_INCOMPLETE, LINE_NEGATIVE } from '../../src/wire/resp/count-line.ts';
import { ReceiveBuffer } from '../../src/wire/resp/receive-buffer.ts';

export const STATUS = 0x2b; // +
export const FAILURE = 0x2d; // -
export const INTEGER = 0x3a; // :
export const BULK = 0x24; // $
export const ARRAY = 0x2a; // *

const LINE_FEED = 0x0a;
const LINE_END_BYTES = 2;
const LINE_BYTES_MAX = 64 * 1024;
/** Far more than a pipeline's replies. The buffer grows on demand. */
const BUFFERED_BYTES_MAX = 2 ** 30;
/** The length of a null bulk string. */
export const NIL_LENGTH = -1;

export class ReplyParser {
  /** One of the constants above. */
  type = 0;
  /** The value of an {@link INTEGER}, or the number of elements of an {@link ARRAY}. */
  number = 0;
  /** The position in {@link bytes} of a status, an error or a bulk string. */
  start = 0;
  length = 0;
  readonly #buffer = new ReceiveBuffer();
  /** The end of the current reply. It is dropped late, because an empty buffer may release its memory. */
  #end = 0;
  readonly #lines = new CountLineReader(LINE_BYTES_MAX);

  get bytes(): Uint8Array {
    return this.#buffer.bytes;
  }

  push(bytes: Uint8Array): void {
    this.#dropCurrent();
    this.#buffer.append(bytes, 0, bytes.length, BUFFERED_BYTES_MAX);
  }

  /** Advances to the next reply; false if it is incomplete. @throws KvError `PROTOCOL` for an unexpected type. */
  next(): boolean {
    this.#dropCurrent();
    const { bytes, start, end } = this.#buffer;
    if (start === end) return false;
    this.type = bytes[start]!;
    switch (this.type) {
      case STATUS:
      case FAILURE:
        return this.#text(bytes, start, end);
      case INTEGER:
      case ARRAY:
      case BULK:
        return this.#counted(bytes, start, end);
      default:
        throw indefinite('PROTOCOL', `unknown reply type: byte ${this.type}`);
    }
  }

  /** The text of the current status or error. */
  text(): string {
    return Buffer.from(this.bytes.subarray(this.start, this.start + this.length)).toString('latin1');
  }

  #text(bytes: Uint8Array, start: number, end: number): boolean {
    let at = start;
    while (at < end && bytes[at] !== LINE_FEED) at++;
    if (at === end) return false;
    this.start = start + 1;
    this.length = at + 1 - LINE_END_BYTES - this.start;
    return this.#found(at + 1);
  }

  #counted(bytes: Uint8Array, start: number, end: number): boolean {
    const count = this.#lines.read(bytes, start, end);
    if (count === LINE_INCOMPLETE) return false;
    const { next } = this.#lines;
    if (this.type === BULK && count === LINE_NEGATIVE) {
      this.length = NIL_LENGTH;
      return this.#found(next);
    }
    if (count < 0) throw indefinite('PROTOCOL', 'malformed length or integer in a reply');
    if (this.type !== BULK) {
      this.number = count;
      return this.#found(next);
    }
    if (next + count + LINE_END_BYTES > end) return false;
    this.start = next;
    this.length = count;
    return this.#found(next + count + LINE_END_BYTES);
  }

  #found(end: number): true {
    this.#end = end;
    return true;
  }

  #dropCurrent(): void {
    if (this.#end > 0) this.#buffer.dropTo(this.#end);
    this.#end = 0;
  }
}
