/**
 * A lossless text form of bytes, which users can read and type: `\n`, `\r`, `\t`, `\\`, `\xff` for one byte, and
 * `\u{202e}` for one character. Different bytes never look the same, and nothing in it can reorder the text around it.
 */
import { KEY_BYTES_MAX } from '../../../../src/base/limits.ts';
import { textOf, utf8Of } from '../../../../src/base/text-bytes.ts';

/** The result of reading user input. `problem` is a sentence for the user. */
export type Parsed<T> =
  { readonly value: T; readonly problem?: never } | { readonly value?: never; readonly problem: string };

export interface Segment {
  readonly text: string;
  readonly isEscape: boolean;
}

/** An invalid byte is decoded as the lone surrogate at this offset, which valid UTF-8 cannot yield. */
const BYTE_BASE = 0xdc00;
/** A well-formed character, as in table 3-7 of the Unicode standard, on a string with one unit per byte. */
const MULTIBYTE_OR_INVALID =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}|[\x80-\xff]/g;
/** In a key: whatever is invisible, including a space at either end or after another space. */
const HIDDEN_IN_KEY = /[\p{C}\p{Default_Ignorable_Code_Point}\u2800\\]|[^\P{Z} ]|^ | $|(?<= ) /gu;
/** In a value: invalid bytes, controls other than tab and line feed, and characters that reorder or break lines. */
const HIDDEN_IN_VALUE = /(?:[^\P{Cc}\n\t]|[\p{Cs}\p{Bidi_Control}\u2028\u2029\ufeff])+/gu;
const ESCAPE = /(\\(?:x[\da-fA-F]{2}|u\{[\da-fA-F]{1,6}\}|.?))/su;
const NAMED = new Map([
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
  ['\\', '\\\\'],
]);
const BY_NAME = new Map([...NAMED].map(([character, name]) => [name, character]));

/** A key on one line. */
export function escapeKey(key: Uint8Array): string {
  return decode(key).replace(HIDDEN_IN_KEY, escapeAll);
}

/** A value for editing. Tabs and line feeds stay as they are. */
export function escapeValue(value: Uint8Array): string {
  return decode(value).replaceAll('\\', '\\\\').replace(HIDDEN_IN_VALUE, escapeAll);
}

/** A value for display. Backslashes stay single, so the caller must set the escapes apart. */
export function valueSegments(value: Uint8Array): Segment[] {
  return decode(value)
    .split(new RegExp(`(${HIDDEN_IN_VALUE.source})`, 'u'))
    .map((text, i) => (i % 2 === 0 ? { text, isEscape: false } : { text: escapeAll(text), isEscape: true }))
    .filter(({ text }) => text !== '');
}

export function needsEscapes(text: string): boolean {
  return text.search(HIDDEN_IN_VALUE) >= 0;
}

/** The inverse of {@link escapeKey} and {@link escapeValue}. */
export function parseEscaped(text: string): Parsed<Uint8Array> {
  // No character or escape takes more than three bytes per UTF-16 unit.
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (const [i, part] of text.split(ESCAPE).entries()) {
    if (part === '') continue;
    const parsed = i % 2 === 0 ? parseText(part) : parseEscape(part);
    if (parsed.problem !== undefined) return parsed;
    bytes.set(parsed.value, length);
    length += parsed.value.length;
  }
  return { value: bytes.slice(0, length) };
}

export function parseKey(text: string): Parsed<Uint8Array> {
  const key = parseEscaped(text);
  if (key.value === undefined) return key;
  if (key.value.length === 0) return { problem: 'Enter a key.' };
  return key.value.length > KEY_BYTES_MAX ? { problem: `A key has at most ${KEY_BYTES_MAX} bytes.` } : key;
}

export function parseText(text: string): Parsed<Uint8Array> {
  const value = utf8Of(text);
  return value === undefined
    ? { problem: 'The text has an incomplete Unicode character. Remove it.' }
    : { value };
}

export function hexByte(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}

function parseEscape(sequence: string): Parsed<Uint8Array> {
  const named = BY_NAME.get(sequence);
  if (named !== undefined) return parseText(named);
  if (/^\\x../.test(sequence)) return { value: Uint8Array.of(Number.parseInt(sequence.slice(2), 16)) };
  const code = Number.parseInt(sequence.slice(3), 16);
  if (code <= 0x10ffff) return parseText(String.fromCodePoint(code));
  return { problem: `${sequence} is not an escape. Write \\\\ for a backslash, or \\xff for a byte.` };
}

function decode(bytes: Uint8Array): string {
  return (
    textOf(bytes) ??
    Array.from(bytes, (byte) => String.fromCharCode(byte))
      .join('')
      .replace(MULTIBYTE_OR_INVALID, (units) =>
        units.length === 1
          ? String.fromCharCode(BYTE_BASE + units.charCodeAt(0))
          : textOf(Uint8Array.from(units, (unit) => unit.charCodeAt(0)))!,
      )
  );
}

function escapeAll(text: string): string {
  return Array.from(text, (character) => NAMED.get(character) ?? escapeCode(character.codePointAt(0)!)).join(
    '',
  );
}

function escapeCode(code: number): string {
  if (code < 0x80) return `\\x${hexByte(code)}`;
  return code >> 8 === BYTE_BASE >> 8 ? `\\x${hexByte(code - BYTE_BASE)}` : `\\u{${code.toString(16)}}`;
}
