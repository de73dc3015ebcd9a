/**
 * Splits a JSON stream into parts, holding only one in memory: the elements of an array, the members of an object, or
 * concatenated objects. The caller validates each part.
 */
import { BoundedBuffer, type Line } from '../line-reader.ts';

/** `objects` are concatenated objects that are split into their members, and array members into their elements. */
export type Container = 'array' | 'object' | 'records' | 'objects';

export interface Part extends Line {
  /**
   * Distinguishes the parts of `objects`. Those of other containers are all members.
   * - `array`: the name and colon of a member whose elements follow.
   * - `end`: the end of an object, without content.
   */
  readonly role: 'member' | 'array' | 'element' | 'end';
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const SPACE = 0x20;
const OPENING_BRACKET = 0x5b;

/** @throws Error if the document is truncated. */
export async function* readParts(
  chunks: AsyncIterable<Uint8Array>,
  container: Container,
  partBytesMax: number,
): AsyncGenerator<Part> {
  const cutter = new PartCutter(container, partBytesMax);
  for await (const chunk of chunks) yield* cutter.cut(chunk);
  yield* cutter.end();
}

export interface Member {
  readonly name: string;
  /** The name and the value as they stand in the input. */
  readonly quotedName: Uint8Array;
  readonly value: Uint8Array;
}

/** Splits a part of an object, such as `"user:7":"Ada"`. Undefined unless it starts with a valid name and a colon. */
export function splitMember(bytes: Uint8Array): Member | undefined {
  const head = /^\s*("(?:[^"\\]|\\.)*")\s*:/.exec(Buffer.from(bytes).toString('latin1'));
  if (head === null) return undefined;
  const quotedName = Buffer.from(head[1]!, 'latin1');
  try {
    return {
      name: JSON.parse(quotedName.toString()) as string,
      quotedName,
      value: bytes.subarray(head[0].length),
    };
  } catch {
    return undefined;
  }
}

/**
 * Joins valid JSON onto one line, since white space between tokens is insignificant. Invalid JSON is returned
 * unchanged.
 */
export function onOneLine(bytes: Uint8Array): Uint8Array {
  const text = Buffer.from(bytes).toString('latin1').trim();
  try {
    JSON.parse(text);
  } catch {
    return bytes;
  }
  return Buffer.from(text.replace(/[\r\n]\s*/g, ' '), 'latin1');
}

class PartCutter {
  /** The nesting depth of the parts: 1 inside an array or object, 0 for records, 2 inside an array member. */
  #around: number;
  readonly #splitsArrays: boolean;
  readonly #part: BoundedBuffer;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  /** Whether the current part contains anything but white space. */
  #hasContent = false;
  #number = 0;

  constructor(container: Container, partBytesMax: number) {
    this.#around = container === 'records' ? 0 : 1;
    this.#splitsArrays = container === 'objects';
    this.#part = new BoundedBuffer(partBytesMax);
  }

  *cut(chunk: Uint8Array): Generator<Part> {
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      if (this.#isInString) this.#onStringByte(byte);
      else if (byte > SPACE) {
        if (this.#isBetweenParts(byte)) {
          this.#part.add(chunk.subarray(from, at));
          from = at + 1;
          yield* this.#onSeparator(byte);
        } else if (this.#endsPart(byte)) {
          this.#part.add(chunk.subarray(from, at + 1));
          from = at + 1;
          yield* this.#take();
        }
      }
    }
    this.#part.add(chunk.subarray(from));
  }

  *end(): Generator<Part> {
    if (this.#isInString || this.#depth > 0)
      throw new Error('unexpected end of JSON: the input is truncated');
    yield* this.#take();
  }

  #onStringByte(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === BACKSLASH) this.#isEscaped = true;
    else if (byte === QUOTE) this.#isInString = false;
  }

  /** Whether the byte is an enclosing bracket or a comma between parts. */
  #isBetweenParts(byte: number): boolean {
    if (this.#around === 0) return false;
    if (this.#depth === 0) return isOpening(byte);
    if (this.#depth !== this.#around) return false;
    if (byte === OPENING_BRACKET) return this.#splitsArrays && this.#depth === 1;
    return byte === COMMA || isClosing(byte);
  }

  *#onSeparator(byte: number): Generator<Part> {
    if (this.#depth === 2) yield* this.#take('element');
    else yield* this.#take(this.#depth === 1 && byte === OPENING_BRACKET ? 'array' : 'member');
    if (byte === COMMA) return;
    this.#depth += isOpening(byte) ? 1 : -1;
    this.#around = Math.max(this.#depth, 1);
    if (this.#depth === 0 && this.#splitsArrays)
      yield { number: this.#number, bytes: undefined, role: 'end' };
  }

  /** Whether the byte closes a top-level object. */
  #endsPart(byte: number): boolean {
    this.#hasContent = true;
    if (byte === QUOTE) this.#isInString = true;
    else if (isOpening(byte)) this.#depth += 1;
    else if (isClosing(byte) && this.#depth > 0) {
      this.#depth -= 1;
      return this.#depth === 0;
    }
    return false;
  }

  *#take(role: Part['role'] = 'member'): Generator<Part> {
    const bytes = this.#part.take();
    if (!this.#hasContent) return;
    this.#hasContent = false;
    this.#number += 1;
    yield { number: this.#number, bytes, role };
  }
}

function isOpening(byte: number): boolean {
  return byte === OPENING_BRACKET || byte === 0x7b;
}

function isClosing(byte: number): boolean {
  return byte === 0x5d || byte === 0x7d;
}
