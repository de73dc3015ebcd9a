/**
 * Some tests go on for as long as they are let: more seeds, more kills, more ways. `QUORAL_TESTS=long` is what CI sets; without it they
 * take their short form, which tests the same on less. Files named `….long.test.ts` are then left out altogether.
 * `QUORAL_TESTS=full` is the long form with more volume, and the only one that runs the files named `….full.test.ts`.
 */
export const IS_FULL = process.env.QUORAL_TESTS === 'full';
export const IS_LONG = IS_FULL || process.env.QUORAL_TESTS === 'long';

/** One of two sizes of a test. */
export function inLong<T>(long: T, short: T): T {
  return IS_LONG ? long : short;
}

/** One of two sizes of a test, of which the first is too costly for CI. */
export function inFull<T>(full: T, otherwise: T): T {
  return IS_FULL ? full : otherwise;
}

/** All of them in the long form, and in the short one the first of every so many. */
export function sampleOf<T>(all: readonly T[], every: number): readonly T[] {
  return all.filter((_, i) => IS_LONG || i % every === 0);
}
