/**
 * Splits an inline request into whitespace-separated arguments, with the quoting rules of Redis's `sdssplitargs`. In
 * double quotes, `\xHH`, `\n`, `\r`, `\t`, `\b` and `\a` are escapes, and a backslash before any other byte yields that
 * byte. In single quotes, the only escape is `\'`. A closing quote must be followed by whitespace or the end of the
 * line.
 *
 * Unlike in Redis, a NUL byte does not end the line.
 */
import type { RequestArguments } from './request-arguments.ts';

const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const BACKSLASH = 0x5c;
const SMALL_X = 0x78;

/** The escape sequences in double quotes. */
const ESCAPED: ReadonlyMap<number, number> = new Map([
  [0x6e, LINE_FEED],
  [0x72, CARRIAGE_RETURN],
  [0x74, TAB],
  [0x62, 0x08],
  [0x61, 0x07],
]);

/**
 * Adds the arguments of `line`, which excludes the line ending, to `args`. Returns the buffer that they refer to:
 * `line`, or a new array if quotes were removed. Returns undefined if the quotes are unbalanced.
 */
export function splitInlineArguments(line: Uint8Array, args: RequestArguments): Uint8Array | undefined {
  if (line.includes(DOUBLE_QUOTE) || line.includes(SINGLE_QUOTE)) return new QuotedLine(line).split(args);
  let at = skipBlanks(line, 0);
  while (at < line.length) {
    const start = at;
    while (at < line.length && !endsWord(line[at]!)) at++;
    args.add(start, at - start);
    at = skipBlanks(line, at);
  }
  return line;
}

/** Copies a line while removing its quotes. The result is never longer than the input. */
class QuotedLine {
  readonly #line: Uint8Array;
  readonly #unquoted: Uint8Array;
  #at = 0;
  #length = 0;

  constructor(line: Uint8Array) {
    this.#line = line;
    this.#unquoted = new Uint8Array(line.length);
  }

  split(args: RequestArguments): Uint8Array | undefined {
    this.#at = skipBlanks(this.#line, 0);
    while (this.#at < this.#line.length) {
      const start = this.#length;
      if (!this.#takeArgument()) return undefined;
      args.add(start, this.#length - start);
      this.#at = skipBlanks(this.#line, this.#at);
    }
    return this.#unquoted;
  }

  /** Returns false for unbalanced quotes. A quote may open mid-argument, and closing it ends the argument. */
  #takeArgument(): boolean {
    while (this.#at < this.#line.length) {
      const byte = this.#line[this.#at]!;
      if (endsWord(byte)) return true;
      this.#at++;
      if (byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE) return this.#takeQuoted(byte);
      this.#put(byte);
    }
    return true;
  }

  #takeQuoted(quote: number): boolean {
    const line = this.#line;
    while (this.#at < line.length) {
      const byte = line[this.#at++]!;
      if (byte === quote) return this.#at === line.length || isBlank(line[this.#at]!);
      if (byte !== BACKSLASH || this.#at === line.length) this.#put(byte);
      else if (quote === DOUBLE_QUOTE) this.#takeEscape();
      else this.#put(line[this.#at] === SINGLE_QUOTE ? line[this.#at++]! : byte);
    }
    return false;
  }

  #takeEscape(): void {
    const byte = this.#line[this.#at++]!;
    if (byte === SMALL_X && this.#at + 2 <= this.#line.length) {
      const high = hexValue(this.#line[this.#at]!);
      const low = hexValue(this.#line[this.#at + 1]!);
      if (high >= 0 && low >= 0) {
        this.#at += 2;
        return this.#put(high * 16 + low);
      }
    }
    this.#put(ESCAPED.get(byte) ?? byte);
  }

  #put(byte: number): void {
    this.#unquoted[this.#length++] = byte;
  }
}

function skipBlanks(line: Uint8Array, from: number): number {
  let at = from;
  while (at < line.length && isBlank(line[at]!)) at++;
  return at;
}

/** Matches C's `isspace`: tab, line feed, vertical tab, form feed, carriage return and space. */
function isBlank(byte: number): boolean {
  return byte === SPACE || (byte >= TAB && byte <= CARRIAGE_RETURN);
}

/** As in Redis, vertical tabs and form feeds are skipped between arguments, but do not end one. */
function endsWord(byte: number): boolean {
  return byte === SPACE || byte === TAB || byte === LINE_FEED || byte === CARRIAGE_RETURN;
}

/** The value of a hexadecimal digit, or −1. */
function hexValue(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}
