/**
 * A test file has up to three sizes, which `QUORAL_TESTS` selects. The short form tests the same as the long one, on fewer seeds, kills and
 * cases. The full form adds volume, and is the only one that runs the files named `….full.test.ts`.
 */
const FORMS = ['short', 'long', 'full'] as const;
export type Form = (typeof FORMS)[number];

export const FORM = (process.env.QUORAL_TESTS || 'short') as Form;
if (!FORMS.includes(FORM)) throw new Error(`QUORAL_TESTS is "${FORM}": choose from ${FORMS.join(', ')}`);
export const IS_FULL = FORM === 'full';
export const IS_LONG = FORM !== 'short';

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
