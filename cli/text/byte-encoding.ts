/**
 * All conversion between bytes (keys and values) and text: decoding arguments, escaping bytes for a terminal, and
 * encoding them losslessly in JSON.
 */

import { escapeControls, UNSAFE } from '../../src/base/terminal-text.ts';
import { fromBase64, textOf, utf8Of } from '../../src/base/text-bytes.ts';
import { UsageError } from '../usage-error.ts';

export { showJson } from '../../src/base/terminal-text.ts';
export { fromBase64, jsonBytes, textOf, utf8Of } from '../../src/base/text-bytes.ts';

export type ByteEncoding = 'text' | 'hex' | 'base64';

const NAMED_ESCAPES = new Map([
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
  ['\\', '\\\\'],
]);

/**
 * Decodes bytes so that {@link losslessBytes} restores them exactly. If they are not valid UTF-8, each non-ASCII byte
 * becomes a lone surrogate, as in PEP 383.
 */
export function losslessText(bytes: Uint8Array): string {
  const half = (byte: string) => String.fromCharCode(0xdc00 + byte.charCodeAt(0));
  return (
    textOf(bytes) ??
    Buffer.from(bytes)
      .toString('latin1')
      .replace(/[\x80-\xff]/g, half)
  );
}

/** Encodes `text` as UTF-8, restoring any bytes that {@link losslessText} escaped. */
export function losslessBytes(text: string): Uint8Array {
  const utf8 = utf8Of(text);
  if (utf8 !== undefined) return utf8;
  const parts = text.split(/([\udc80-\udcff]+)/u);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'latin1')));
}

/**
 * Decodes an argument. `what` names it in the error.
 * @throws UsageError if it is not valid in that encoding.
 */
export function decodeArgument(argument: string, encoding: ByteEncoding, what: string): Uint8Array {
  if (encoding === 'text') return losslessBytes(argument);
  if (encoding === 'base64') {
    const bytes = fromBase64(argument);
    if (bytes === undefined) throw new UsageError(`the ${what} is not valid base64: ${shorten(argument)}`);
    return bytes;
  }
  if (argument.length % 2 !== 0 || !/^[0-9A-Fa-f]*$/.test(argument)) {
    throw new UsageError(`the ${what} is not valid hexadecimal (two digits per byte): ${shorten(argument)}`);
  }
  return Buffer.from(argument, 'hex');
}

/** Formats bytes on one line. The `text` encoding escapes unsafe characters, so that different bytes look different. */
export function showBytes(bytes: Uint8Array, encoding: ByteEncoding): string {
  return encoding === 'text' ? escapeBytes(bytes) : bufferOf(bytes).toString(encoding);
}

/** Whether the bytes can be written to a terminal unescaped. */
export function isSafeOnTerminal(bytes: Uint8Array): boolean {
  const text = textOf(bytes);
  return text !== undefined && !text.includes('\r') && escapeControls(text) === text;
}

/** A key for use in messages: quoted, escaped and truncated. */
export function shortKey(key: Uint8Array): string {
  return `"${shorten(escapeBytes(key.subarray(0, 200)))}"`;
}

/** The `text` encoding of {@link showBytes}. It also runs in a browser. */
export function escapeBytes(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text !== undefined) return text.replace(UNSAFE, escapeCharacter);
  let escaped = '';
  for (const byte of bytes) {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c;
    escaped += isPlain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return escaped;
}

function escapeCharacter(character: string): string {
  const named = NAMED_ESCAPES.get(character);
  if (named !== undefined) return named;
  const code = character.codePointAt(0) ?? 0;
  return code < 0x80 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
}

function shorten(text: string): string {
  return text.length <= 60 ? text : `${text.slice(0, 59)}…`;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
