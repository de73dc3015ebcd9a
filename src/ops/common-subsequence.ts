/**
 * The longest common subsequence of two strings. Along a row of the usual table of lengths, each cell equals the one before or exceeds
 * it by one. A row is therefore kept as bits, with 0 for an increase, and one addition computes 32 cells.
 */
import { definite } from '../base/errors.ts';
import { holdScratch } from '../base/scratch-memory.ts';
import { spend } from '../base/work-meter.ts';

/** Consecutive bytes of the subsequence that are also consecutive in both strings. */
export interface Match {
  readonly startInA: number;
  readonly startInB: number;
  readonly length: number;
}

/** What Redis allows with its default `proto-max-bulk-len`. */
const CELLS_MAX = 2 ** 27;

/** The matches from last to first. Of several longest subsequences, it finds the one that Redis does. @throws KvError */
export function commonSubsequence(a: Uint8Array, b: Uint8Array): Match[] {
  if ((a.length + 1) * (b.length + 1) > CELLS_MAX)
    throw definite(
      'TOO_LARGE',
      `LCS needs the product of the two lengths to be below ${CELLS_MAX}; compare shorter values`,
    );
  const width = Math.ceil(b.length / 32);
  spend(a.length * width + 2 * (a.length + b.length));
  const table = tableOf(a, b, width);
  const matches: Match[] = [];
  for (let i = a.length, j = b.length; i > 0 && j > 0;) {
    let length = 0;
    for (; i > 0 && j > 0 && a[i - 1] === b[j - 1]; i--, j--) length++;
    if (length > 0) matches.push({ startInA: i, startInB: j, length });
    else if ((table[i * width + ((j - 1) >> 5)]! >>> ((j - 1) & 31)) & 1) j--;
    else i--;
  }
  return matches;
}

/** Row i, of `width` words, describes the first i bytes of `a`. */
function tableOf(a: Uint8Array, b: Uint8Array, width: number): Uint32Array {
  const positionsInB = new Array<Uint32Array | undefined>(256);
  for (let i = 0; i < a.length; i++) positionsInB[a[i]!] ??= allocate(width);
  for (let j = 0; j < b.length; j++) {
    const positions = positionsInB[b[j]!];
    if (positions !== undefined) positions[j >> 5]! |= 1 << (j & 31);
  }
  const table = allocate((a.length + 1) * width).fill(0xffffffff, 0, width);
  for (let i = 0; i < a.length; i++) {
    const positions = positionsInB[a[i]!]!;
    for (let word = 0, carry = 0; word < width; word++) {
      const above = table[i * width + word]!;
      const sum = above + ((above & positions[word]!) >>> 0) + carry;
      table[(i + 1) * width + word] = sum | (above & ~positions[word]!);
      carry = sum > 0xffffffff ? 1 : 0;
    }
  }
  return table;
}

function allocate(words: number): Uint32Array {
  holdScratch(words * Uint32Array.BYTES_PER_ELEMENT);
  return new Uint32Array(words);
}
