/** A sorted set's score as eight bytes whose order is that of the numbers. */
import { latin1 } from '../base/bytes.ts';

export const SCORE_BYTES = 8;

const SIGN = 0x80;
const bytes = new Uint8Array(SCORE_BYTES);
const view = new DataView(bytes.buffer);

/** The big-endian double, with all bits inverted if it is negative, and otherwise only its sign bit. −0 becomes 0. */
export function scoreKey(score: number): string {
  view.setFloat64(0, score + 0);
  invert(score < 0);
  return latin1(bytes);
}

/** Reads the first eight characters. */
export function scoreIn(key: string): number {
  for (let i = 0; i < SCORE_BYTES; i++) bytes[i] = key.charCodeAt(i);
  invert(bytes[0]! < SIGN);
  return view.getFloat64(0);
}

export function isScoreKey(key: string): boolean {
  const score = scoreIn(key);
  return !Number.isNaN(score) && scoreKey(score) === key;
}

function invert(isNegative: boolean): void {
  if (isNegative) for (let i = 0; i < SCORE_BYTES; i++) bytes[i]! ^= 0xff;
  else bytes[0]! ^= SIGN;
}
