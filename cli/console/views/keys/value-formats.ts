/** Formats a value for reading: as indented JSON, or as a hex dump. */
import { textOf } from '../../../../src/base/text-bytes.ts';
import { hexByte } from './escapes.ts';

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const BYTES_PER_ROW = 16;

/** The text of a value that is JSON; otherwise undefined. */
export function jsonTextOf(value: Uint8Array): string | undefined {
  const text = textOf(value)?.replace(/^\ufeff/, '');
  try {
    JSON.parse(text ?? '');
    return text;
  } catch {
    return undefined;
  }
}

/**
 * Changes only the white space of valid JSON. Parsing it would round big numbers, and drop or reorder fields.
 * Stops once the result is longer than `lengthMax`, since deep nesting makes it grow quadratically.
 */
export function indentJson(json: string, lengthMax: number): string {
  let result = '';
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(depth)}`;
  for (const [token] of json.matchAll(JSON_TOKEN)) {
    if (result.length > lengthMax) break;
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token === '{' || token === '[' || token === ',') result += token + newLine();
    else if (token === '}' || token === ']') result += newLine() + token;
    else if (token === ':') result += ': ';
    else result += token.startsWith('"') ? token : token.replace(/\s/g, '');
  }
  return result;
}

/** Rows of an offset, 16 bytes, and those bytes as ASCII. */
export function hexDump(value: Uint8Array): string {
  return Array.from({ length: Math.ceil(value.length / BYTES_PER_ROW) }, (_, row) => {
    const offset = row * BYTES_PER_ROW;
    const bytes = [...value.subarray(offset, offset + BYTES_PER_ROW)];
    const hex = bytes.map(hexByte).join(' ');
    const ascii = bytes
      .map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'))
      .join('');
    return `${offset.toString(16).padStart(4, '0')}  ${hex.padEnd(3 * BYTES_PER_ROW - 1)}  ${ascii}`;
  }).join('\n');
}

/** At most `bytesMax` bytes from the start, without splitting a UTF-8 character. */
export function startOf(value: Uint8Array, bytesMax: number): Uint8Array {
  let end = bytesMax;
  while (end > bytesMax - 3 && (value[end] ?? 0) >> 6 === 0b10) end--;
  return value.subarray(0, end);
}
