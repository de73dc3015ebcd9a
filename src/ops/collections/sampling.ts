/** Chooses elements at random, for SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. */
import { definite } from '../../base/errors.ts';
import { holdScratch, STRING_BYTES } from '../../base/scratch-memory.ts';
import type { SeededRandom } from '../../base/seeded-random.ts';
import { spend } from '../../base/work-meter.ts';
import type { Editor } from '../../collections/editor.ts';
import type { HashEditor } from '../../collections/editors.ts';
import { bytesOf } from '../../collections/strings.ts';
import { badArgument, keyword, negatable, syntaxError } from './arguments.ts';
import { growingChunks } from './chunks.ts';

/** The most elements that a negative count may ask for. */
const REPEATS_MAX = 1_000_000;
/** For more elements, decoding a whole flat collection once is cheaper than finding each. */
const LOOKUPS_MAX = 32;
const RANK_STEPS = 25;
/** With twice the expected draws for this many more fields, too few visible ones are very unlikely. */
const SPARE_FIELDS = 8;

export interface Population<T> {
  readonly editor: Pick<Editor, 'size' | 'isPaged' | 'prefetchRanks'>;
  /** The elements with ranks in [from, to). */
  slice(from: number, to: number): T[];
}

/** Up to `count` distinct elements or, if it is negative, exactly −`count` that may repeat. */
export function sample<T>({ editor, slice }: Population<T>, count: number, random: SeededRandom): T[] {
  const { size } = editor;
  if (size === 0 || count >= size) return slice(0, size);
  if (count < -REPEATS_MAX)
    throw definite('TOO_LARGE', `value is out of range, the count must be at least -${REPEATS_MAX}`);
  const ranks = drawRanks(size, count, random);
  if (ranks.length <= LOOKUPS_MAX || (editor.isPaged && 2 * ranks.length <= size)) {
    editor.prefetchRanks(ranks);
    return ranks.map((rank) => slice(rank, rank + 1)[0]!);
  }
  const all = slice(0, size);
  return ranks.map((rank) => all[rank]!);
}

/** {@link sample} for a hash. If it has hidden fields, it draws more ranks and skips those, or else reads all fields. */
export function sampleFields(
  hash: HashEditor,
  count: number,
  random: SeededRandom,
): [field: string, value: string][] {
  const { size, rankCount, bytes } = hash;
  if (size === rankCount)
    return sample({ editor: hash, slice: (from, to) => hash.pairs(from, to) }, count, random);
  const wanted = Math.abs(count);
  const draws = Math.ceil((2 * (wanted + SPARE_FIELDS) * rankCount) / size);
  if (2 * draws <= rankCount && wanted <= REPEATS_MAX) {
    const ranks = drawRanks(rankCount, Math.sign(count) * draws, random);
    hash.prefetchRanks(ranks);
    const drawn = ranks.flatMap((rank) => hash.pairs(rank, rank + 1));
    if (drawn.length >= wanted) return drawn.slice(0, wanted);
  }
  const all = [...growingChunks({ size: rankCount, bytes })].flatMap(([from, to]) => {
    const pairs = hash.pairs(from, to);
    hash.forgetReads();
    holdScratch(bytesOf(pairs.flat()) + 2 * pairs.length * STRING_BYTES);
    return pairs;
  });
  const editor = { size, isPaged: false, prefetchRanks() {} };
  return sample({ editor, slice: (from, to) => all.slice(from, to) }, count, random);
}

/** `count [WITH…]`, as in HRANDFIELD and ZRANDMEMBER. */
export function parseSample(args: readonly string[], option: string): { count: number; hasOption: boolean } {
  const count = negatable(args[0]!);
  if (args.length > 2 || (args.length === 2 && keyword(args[1]) !== option)) throw syntaxError();
  // Twice the count must have 64 bits.
  if (args.length === 2 && BigInt(args[0]!.replace('-', '')) >= 2n ** 62n)
    throw badArgument('value is out of range');
  return { count, hasOption: args.length === 2 };
}

function drawRanks(size: number, count: number, random: SeededRandom): number[] {
  spend(Math.abs(count) * RANK_STEPS);
  return count < 0
    ? Array.from({ length: -count }, () => random.below(size))
    : distinctRanks(size, count, random);
}

/** The first steps of a Fisher–Yates shuffle, which stores only the ranks that it has moved. */
function distinctRanks(size: number, count: number, random: SeededRandom): number[] {
  const moved = new Map<number, number>();
  return Array.from({ length: count }, (_, i) => {
    const at = i + random.below(size - i);
    const rank = moved.get(at) ?? at;
    moved.set(at, moved.get(i) ?? i);
    return rank;
  });
}
