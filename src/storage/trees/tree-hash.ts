/** The steps of the Merkle trees' hash (`slot-trees.ts`), from MurmurHash3. They are part of the wire and disk formats. */

export function mixLaneA(h: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = (k << 15) | (k >>> 17);
  const mixed = h ^ Math.imul(k, 0x1b873593);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

export function mixLaneB(h: number, word: number): number {
  let k = Math.imul(word, 0xab0e9789);
  k = (k << 16) | (k >>> 16);
  const mixed = h ^ Math.imul(k, 0x38b34ae5);
  return (Math.imul((mixed << 17) | (mixed >>> 15), 5) + 0x0bcaa747) | 0;
}

export function finish(h: number): number {
  let mixed = h ^ (h >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
