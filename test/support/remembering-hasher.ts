import type { KeyHasher } from '../../src/ring/hash.ts';

/** Rings are built over and over from the hashes of the same names: they are computed once. */
export function remembering(hasher: KeyHasher): KeyHasher {
  const known = new Map<string, readonly [hi: number, lo: number]>();
  const compute = hasher.hash32.bind(hasher);
  hasher.hash32 = (text) => {
    const hash = known.get(text);
    if (hash === undefined) {
      compute(text);
      known.set(text, [hasher.hi, hasher.lo]);
    } else [hasher.hi, hasher.lo] = hash;
    return hasher.lo;
  };
  return hasher;
}
