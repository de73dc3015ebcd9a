/** A count or a time as a big-endian u64 in Latin-1, whose order is that of the numbers. */

export const NUMBER_BYTES = 8;

/** A counter stops at the largest safe integer. */
export function encodeNumber(value: number): string {
  const safe = Math.min(value, Number.MAX_SAFE_INTEGER);
  return encodeU32(safe / 2 ** 32) + encodeU32(safe);
}

/** NaN if the text ends too early. */
export function decodeNumber(text: string, at = 0): number {
  let value = 0;
  for (let i = 0; i < NUMBER_BYTES; i++) value = 256 * value + text.charCodeAt(at + i);
  return value;
}

function encodeU32(word: number): string {
  return String.fromCharCode(word >>> 24, (word >>> 16) & 0xff, (word >>> 8) & 0xff, word & 0xff);
}
