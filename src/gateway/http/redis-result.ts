/**
 * Converts a Redis session's own output to the JSON results of the Upstash REST API, piece by piece, without building the replies.
 * The session splits no line or string between two chunks. It writes whole replies, except for streamed ones.
 */

import { latin1 } from '../../base/bytes.ts';
import { errorText } from '../redis/errors.ts';
import { stringPieces } from './json-pieces.ts';

const CARRIAGE_RETURN = 0x0d;
const LINE_END_BYTES = 2;
/** A verbatim string starts with its format and a colon. */
const VERBATIM_KIND_BYTES = 4;
const INVALID_NUMBER = errorText('PROTOCOL', 'malformed Redis reply: invalid big number', false);

/** The rest of the reply has yet to be added. */
export const INCOMPLETE = Symbol('incomplete');

export class RedisResults {
  /** The size of the chunks that are not fully converted. */
  bytes = 0;
  readonly #isBase64: boolean;
  readonly #chunks: Uint8Array[] = [];
  #at = 0;

  constructor(isBase64: boolean) {
    this.#isBase64 = isBase64;
  }

  /** The chunk must not change afterwards. */
  add(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.bytes += chunk.length;
  }

  /** The RESP type character of the next reply; undefined if there is none yet. */
  get nextType(): string | undefined {
    const byte = this.#chunks[0]?.[this.#at];
    return byte === undefined ? undefined : String.fromCharCode(byte);
  }

  /** Takes a status, an error or the header of an array, and returns it without its type. */
  takeLine(): Uint8Array {
    const line = this.#nextLine();
    this.#skip(1 + line.length + LINE_END_BYTES);
    return line;
  }

  /**
   * Takes the next reply. In base64 mode, clients decode every string, so all must be encoded. The one exception is a result that is the
   * status `OK`. The JavaScript client makes no such exception inside an array.
   * It yields {@link INCOMPLETE} for as long as it lacks a chunk.
   */
  *takeResult(): Generator<string | typeof INCOMPLETE> {
    const type = this.nextType;
    // In RESP3 a script can return any text as a big number.
    if (type === '(' && !/^[+-]?\d+$/.test(latin1(this.#nextLine()))) {
      this.takeLine();
      return yield JSON.stringify({ error: INVALID_NUMBER });
    }
    yield type === '-' ? '{"error":' : '{"result":';
    if (type === '-' || type === '+') {
      const line = this.takeLine();
      const isPlain = type === '-' || (line.length === 2 && latin1(line) === 'OK');
      yield* stringPieces(line, this.#isBase64 && !isPlain);
    } else yield* this.#takeValue();
    yield '}';
  }

  /** A loop, because each piece would otherwise pass through a generator for every level of nesting. */
  *#takeValue(): Generator<string | typeof INCOMPLETE> {
    /** For each open array, the items that are still to end. */
    const missing: number[] = [];
    do {
      while (this.nextType === undefined) yield INCOMPLETE;
      const [type, line] = [this.nextType!, this.takeLine()];
      const count = '*~>%'.includes(type) ? Number(latin1(line)) : undefined;
      if (count !== undefined && count > 0) {
        missing.push(type === '%' ? 2 * count : count);
        yield '[';
        continue;
      }
      if (count === undefined) yield* this.#scalar(type, line);
      else yield count === 0 ? '[]' : 'null';
      for (; missing.at(-1) === 1; missing.pop()) yield ']';
      if (missing.length > 0) {
        missing.push(missing.pop()! - 1);
        yield ',';
      }
    } while (missing.length > 0);
  }

  *#scalar(type: string, line: Uint8Array): Generator<string> {
    if (type === '_') return yield 'null';
    if (type === '#') return yield String(latin1(line) === 't');
    // As a JSON number, JavaScript clients would round a larger one.
    if (type === ':' && Number.isSafeInteger(Number(latin1(line)))) return yield latin1(line);
    if (type !== '$' && type !== '=') return yield* stringPieces(line, this.#isBase64);
    const length = Number(latin1(line));
    if (length < 0) return yield 'null';
    const start = this.#at + (type === '=' ? VERBATIM_KIND_BYTES : 0);
    yield* stringPieces(this.#chunks[0]!.subarray(start, this.#at + length), this.#isBase64);
    this.#skip(length + LINE_END_BYTES);
  }

  #nextLine(): Uint8Array {
    const chunk = this.#chunks[0]!;
    return chunk.subarray(this.#at + 1, chunk.indexOf(CARRIAGE_RETURN, this.#at));
  }

  #skip(bytes: number): void {
    this.#at += bytes;
    while (this.#chunks.length > 0 && this.#at >= this.#chunks[0]!.length) {
      const { length } = this.#chunks.shift()!;
      this.#at -= length;
      this.bytes -= length;
    }
  }
}
