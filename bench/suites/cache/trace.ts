/** The keys and values of the cache suite's load. They are the same in every run. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { ZipfianRanks } from '../../load/zipfian.ts';

export const PREFIX = 'cache:';
export const KEY_BYTES_MIN = PREFIX.length + 9;
const SKEWED_KEYS = 1_000_000;

/** Value sizes, and their relative frequencies. */
export type Mix = readonly { readonly count: number; readonly bytes: number }[];

export interface Item {
  readonly key: string;
  readonly value: string;
}

export class Trace {
  readonly meanValueBytes: number;
  /** Each value serves the hashes below its bound. */
  readonly #values: { readonly bound: number; readonly value: string }[];
  readonly #padding: string;
  readonly #ranks = new ZipfianRanks(new SeededRandom(1), SKEWED_KEYS);
  #coldKeys = 0;

  constructor(mix: Mix, keyBytes: number) {
    const total = mix.reduce((sum, { count }) => sum + count, 0);
    this.meanValueBytes = mix.reduce((sum, { count, bytes }) => sum + count * bytes, 0) / total;
    let below = 0;
    this.#values = mix.map(({ count, bytes }) => {
      below += count;
      return { bound: (below / total) * 2 ** 32, value: 'v'.repeat(bytes) };
    });
    this.#padding = 'k'.repeat(keyBytes - KEY_BYTES_MIN);
  }

  hot(index: number): Item {
    return this.#item('h', index);
  }

  nextSkewed(): Item {
    return this.#item('s', this.#ranks.next());
  }

  /** A key that is never used again. */
  nextCold(): Item {
    return this.#item('c', this.#coldKeys++);
  }

  /** Two multipliers scatter all kinds and sizes over the key order, as hashed cache keys are, and the sizes evenly over time. */
  #item(kind: string, index: number): Item {
    const name = (Math.imul(index, 0x6a09e667) >>> 0).toString(16).padStart(8, '0');
    const hash = Math.imul(index, 0x9e3779b1) >>> 0;
    const { value } = this.#values.find(({ bound }) => hash < bound)!;
    return { key: `${PREFIX}${name}${kind}${this.#padding}`, value };
  }
}
