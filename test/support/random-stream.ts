/** Independent random streams from one seed, so that a further draw in one part of a test leaves the draws of the others unchanged. */
import { SeededRandom } from '../../src/base/seeded-random.ts';

/** Equal seeds and names give equal sequences. */
export function randomStream(seed: number, name: string): SeededRandom {
  // FNV-1a.
  let hash = 0x811c9dc5;
  for (const char of `${seed} ${name}`) hash = Math.imul(hash ^ char.charCodeAt(0), 0x01000193);
  return new SeededRandom(hash >>> 0);
}
