/** Percent-decoding for URLs. Keys are bytes, so the result is never interpreted as text. */
import { definite } from '../../base/errors.ts';

const PERCENT = 0x25;
const PLUS = 0x2b;
const SPACE = 0x20;

/**
 * @param isQuery decode `+` as a space, as in HTML forms.
 * @throws KvError `BAD_REQUEST` for a percent sign that is not followed by two hexadecimal digits.
 */
export function unescapeBytes(text: string, isQuery: boolean): Uint8Array {
  const bytes = Buffer.from(text, 'latin1');
  let length = 0;
  for (let i = 0; i < bytes.length; i++) {
    let byte = bytes[i]!;
    if (byte === PLUS && isQuery) byte = SPACE;
    else if (byte === PERCENT) {
      byte = hexDigit(bytes[i + 1]) * 16 + hexDigit(bytes[i + 2]);
      if (Number.isNaN(byte)) throw badEscape(text, i);
      i += 2;
    }
    bytes[length++] = byte;
  }
  return bytes.subarray(0, length);
}

function hexDigit(code = 0): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const letter = code | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : Number.NaN;
}

function badEscape(text: string, at: number): Error {
  const wrong = JSON.stringify(text.slice(at, at + 3));
  return definite(
    'BAD_REQUEST',
    `${wrong} in the URL is not a valid escape; write a literal percent sign as %25`,
  );
}
