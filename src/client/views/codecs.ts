/** The built-in formats of a view's values. Each refuses a value that it would read back as another. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { decodeAny, encodeBody } from '../../wire/body.ts';
import { kindOf } from '../options/shown.ts';

/** Converts a view's values to what is stored, and back. Either method may throw to refuse a value. */
export interface Codec<Value = unknown> {
  encode(value: Value): BytesLike;
  decode(bytes: Uint8Array): Value;
}

/** What a format stores besides null, booleans, arrays and plain objects. */
interface Format {
  readonly name: string;
  readonly holds: (value: unknown) => boolean;
  readonly holdsField?: (name: string) => boolean;
}

/** A part of a value that a format cannot store. */
interface Loss {
  readonly what: string;
  readonly path: (string | number)[];
}

/** Also ends the search in a circular value. */
export const DEPTH_MAX = 1000;
const PATH_STEPS_SHOWN = 8;
const decoder = new TextDecoder('utf-8', { fatal: true });

const JSON_FORMAT: Format = {
  name: 'JSON',
  holds: (value) => typeof value === 'string' || Number.isFinite(value),
};

/** The decoder drops the byte order mark of a long string. */
const isPackable = (text: string) => text.isWellFormed() && text.charCodeAt(0) !== 0xfeff;
const MSGPACK_FORMAT: Format = {
  name: 'MessagePack',
  holds: (value) =>
    typeof value === 'string'
      ? isPackable(value)
      : typeof value === 'number' ||
        value instanceof Uint8Array ||
        (value instanceof Date && !Number.isNaN(value.getTime())),
  holdsField: (name) =>
    isPackable(name) && name !== '__proto__' && name !== 'constructor' && name !== 'prototype',
};

const JSON_CODEC: Codec = {
  encode: (value) => JSON.stringify(storable(value, JSON_FORMAT)),
  decode: (bytes) => JSON.parse(decoder.decode(bytes)),
};
const MSGPACK_CODEC: Codec = {
  encode: (value) => encodeBody(storable(value, MSGPACK_FORMAT)),
  decode: decodeAny,
};

/** @throws KvError `BAD_REQUEST` if `option` is no codec. */
export function codecOf(option: 'json' | 'msgpack' | Codec = 'json'): Codec {
  if (option === 'json') return JSON_CODEC;
  if (option === 'msgpack') return MSGPACK_CODEC;
  if (typeof option?.encode === 'function' && typeof option.decode === 'function') return option;
  throw definite('BAD_REQUEST', "codec must be 'json', 'msgpack', or an object with encode and decode");
}

/** True for an object literal, also from another realm such as a test runner's, and for an object without a prototype. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  return Object.getPrototypeOf(prototype) === null && Object.keys(prototype).length === 0;
}

function storable(value: unknown, format: Format): unknown {
  const loss = lossIn(value, format, 0);
  if (loss === undefined) return value;
  const at = loss.path.length === 0 ? '' : ` at ${loss.path.reverse().slice(0, PATH_STEPS_SHOWN).join('.')}`;
  throw new TypeError(`${format.name} cannot store ${loss.what}${at}; convert it, or use another codec`);
}

/** A field that is undefined is no loss: it is left out, and so reads as undefined. The path is in reverse. */
function lossIn(value: unknown, format: Format, depth: number): Loss | undefined {
  if (value === null || typeof value === 'boolean' || format.holds(value)) return undefined;
  if (depth === DEPTH_MAX) return { what: 'a circular or too deeply nested value', path: [] };
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const loss = lossIn(value[i], format, depth + 1);
      if (loss !== undefined) return within(i, loss);
    }
    return undefined;
  }
  if (!isPlainObject(value)) return { what: describe(value), path: [] };
  for (const name in value) {
    const field = value[name];
    if (field === undefined) continue;
    if (format.holdsField?.(name) === false) return { what: 'a field of this name', path: [name] };
    const loss = lossIn(field, format, depth + 1);
    if (loss !== undefined) return within(name, loss);
  }
  return undefined;
}

function within(step: string | number, loss: Loss): Loss {
  loss.path.push(step);
  return loss;
}

function describe(value: unknown): string {
  if (typeof value === 'number' || value === undefined) return String(value);
  if (typeof value === 'string') return 'a lone surrogate or a leading U+FEFF';
  return `the ${typeof value === 'object' ? value?.constructor?.name || 'object' : kindOf(value)}`;
}
