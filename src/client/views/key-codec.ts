/**
 * The keys of a view: tuples, stored as text whose byte order is the order of their parts.
 *
 * A key is the view's name, `:`, and the parts with `#` between them. In the view `order`, `['ada', 42]` is `order:ada##b42`.
 *
 * | Part | Form | Examples |
 * |---|---|---|
 * | An integer from 0 | `#`, a letter for the number of digits (`a` is 1), and the digits | `#a7`, `#b42` |
 * | A negative integer | `#`, a capital (`Z` is 1, `Y` is 2), the nines' complement of the digits, and the number | `#Y57-42` |
 * | The empty string | `%` | |
 * | Any other string | The text, with each character up to `%` percent-encoded | `Ada%20L`, `42` |
 *
 * The separator sorts below every character of an encoded string, so `['a', 'z']` precedes `['a1']`. A colon would sort above the
 * digits. Integers precede strings. No part is empty and no name has a colon, so a key has only one reading.
 */
import { definite } from '../../base/errors.ts';
import { kindOf, showValue } from '../options/shown.ts';
import { showKey } from '../transport/errors.ts';

/** A string, or a safe integer. */
export type KeyPart = string | number;
export type Key = readonly KeyPart[];

// biome-ignore lint/suspicious/noControlCharactersInRegex: they sort below the separator.
const ESCAPED = /[\x00-%]/g;
const ESCAPE = /%([0-9A-F]{2})/g;
/** An encoded part, and the separator after it. */
const PART = /(?:#(?:[a-p]|[K-Z]\d+(?=-))(-?\d+)|([^#]+))(?:#|$)/gy;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true });

export class KeyCodec {
  readonly #start: string;
  readonly #types: readonly unknown[] | undefined;

  /** @param types `String` or `Number` for each part. Without them, a key has any parts. */
  constructor(name: string, types: readonly unknown[] | undefined) {
    if (typeof name !== 'string' || name === '' || name.includes(':') || !name.isWellFormed())
      throw definite(
        'BAD_REQUEST',
        `a view needs a name without a colon, such as "order" or "shop.order", not ${showValue(name)}`,
      );
    const isType = (type: unknown) => type === String || type === Number;
    if (types !== undefined && !(Array.isArray(types) && types.length > 0 && types.every(isType)))
      throw definite('BAD_REQUEST', 'key must list the types of the parts, such as [String, Number]');
    this.#start = `${name}:`;
    this.#types = types && [...types];
  }

  /** @throws KvError `BAD_REQUEST` unless `key` is a whole key of this view. */
  encode(key: Key): string {
    const text = this.bound(key);
    if (key.length >= (this.#types?.length ?? 1)) return text;
    throw this.#invalid(key, 'it has too few parts');
  }

  /** Like {@link encode}, but later parts may be missing. The result precedes all keys that have more parts. */
  bound(parts: Key): string {
    if (!Array.isArray(parts)) throw this.#invalid(parts, 'a key is an array, such as ["ada", 42]');
    let text = this.#start;
    for (let i = 0; i < parts.length; i++) {
      const problem = this.#problemOf(parts[i], i);
      if (problem !== undefined) throw this.#invalid(parts, problem);
      text += i === 0 ? encodePart(parts[i]) : `#${encodePart(parts[i])}`;
    }
    return text;
  }

  /** The common start of the keys that have these parts and at least one more. */
  prefix(parts: Key = []): string {
    const text = this.bound(parts);
    if (parts.length === this.#types?.length)
      throw this.#invalid(parts, 'a prefix must have fewer parts than a key');
    return parts.length === 0 ? text : `${text}#`;
  }

  /** @throws KvError `WRONG_TYPE` unless {@link encode} returns exactly these bytes for some key. */
  decode(bytes: Uint8Array): Key {
    let cause: unknown;
    try {
      const text = decoder.decode(bytes);
      const key = Array.from(text.slice(this.#start.length).matchAll(PART), decodePart);
      if (this.encode(key) === text) return key;
    } catch (error) {
      cause = error;
    }
    const message = `${showKey(bytes)} has the prefix of the view ${this.#shownName}, but is not one of its keys`;
    throw definite('WRONG_TYPE', `${message}; delete the key, or give the view another name`, cause);
  }

  get #shownName(): string {
    return showValue(this.#start.slice(0, -1));
  }

  #problemOf(part: unknown, index: number): string | undefined {
    if (index === this.#types?.length) return 'it has too many parts';
    const type = this.#types?.[index];
    if (typeof part === 'string' && type !== Number)
      return part.isWellFormed() ? undefined : `part ${index + 1} has a lone surrogate`;
    if (Number.isSafeInteger(part) && type !== String) return undefined;
    const wanted = type === String ? 'string' : type === Number ? 'safe integer' : 'string or a safe integer';
    return `part ${index + 1} must be a ${wanted}, not ${typeof part === 'number' ? part : kindOf(part)}`;
  }

  #invalid(key: unknown, problem: string): Error {
    return definite(
      'BAD_REQUEST',
      `invalid key ${showValue(key)} for the view ${this.#shownName}: ${problem}`,
    );
  }
}

function encodePart(part: KeyPart): string {
  if (typeof part === 'string') return part === '' ? '%' : part.replace(ESCAPED, percentEncoded);
  const digits = String(Math.abs(part));
  if (part >= 0) return `#${String.fromCharCode(0x60 + digits.length)}${digits}`;
  const complement = digits.replace(/\d/g, (digit) => String(9 - Number(digit)));
  return `#${String.fromCharCode(0x5b - digits.length)}${complement}${part}`;
}

function percentEncoded(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}

function decodePart([, integer, text]: RegExpMatchArray): KeyPart {
  if (text === undefined) return Number(integer);
  return text === '%' ? '' : text.replace(ESCAPE, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
