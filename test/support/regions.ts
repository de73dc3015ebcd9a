/** Three regions with unequal, asymmetric and jittery links, for the simulator and the torture test. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Random } from '../../src/ports/random.ts';

const REGIONS = 3;
/** The shortest link, as a share of the longest. */
const SHARE_MIN = 0.1;
/** A message takes up to this share less than its link's longest delay. */
const JITTER = 0.25;

/** Hosts are numbered, and go to the regions in turn. */
export class Regions {
  readonly #random: SeededRandom;
  /** The longest one-way delay, by sending and receiving region. */
  readonly #delaysMs = Array.from({ length: REGIONS }, () => Array<number>(REGIONS).fill(0));

  /** One pair of regions is `roundTripMsMax` apart, and the seed decides the other distances. */
  constructor(seed: number, roundTripMsMax: number) {
    const random = new SeededRandom(seed ^ 0x3e610);
    this.#random = random;
    const longest = random.below(REGIONS);
    for (let from = 0; from < REGIONS; from++) {
      const to = (from + 1) % REGIONS;
      const share = from === longest ? 1 : SHARE_MIN + (1 - SHARE_MIN) * random.next();
      const outward = 0.4 + 0.2 * random.next();
      this.#delaysMs[from]![to] = roundTripMsMax * share * outward;
      this.#delaysMs[to]![from] = roundTripMsMax * share * (1 - outward);
    }
  }

  zoneOf(host: number): string {
    return `region-${host % REGIONS}`;
  }

  /** Draws the one-way delay of a message. */
  delayMs(from: number, to: number, random: Random = this.#random): number {
    return this.#delaysMs[from % REGIONS]![to % REGIONS]! * (1 - JITTER * random.next());
  }
}
