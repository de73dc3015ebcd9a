/** Counts the bytes of the large values that are in transit, because one of them can take longer than all other keys together. */
import { formatBytes } from '../../src/base/quantity.ts';

/** Reports one pass over a value. `totalBytes` may be an estimate. */
export type OnBytes = (verb: 'read' | 'written', doneBytes: number, totalBytes: number) => void;

interface Transit {
  verb: string;
  passBytes: number;
  totalBytes: number;
  /** The shares of all its passes in the sums. */
  countedDone: number;
  countedTotal: number;
}

const LARGE_BYTES_MIN = 1024 * 1024;

export class LargeValues {
  /** Sums over all passes of all large values so far. */
  doneBytes = 0;
  totalBytes = 0;
  readonly #inTransit = new Set<Transit>();
  readonly #onChange: () => void;

  constructor(onChange: () => void = () => {}) {
    this.#onChange = onChange;
  }

  /** Describes the value that has been in transit longest, if there is one. */
  get text(): string | undefined {
    const [first] = this.#inTransit;
    return first && `${formatBytes(first.passBytes)} of ${formatBytes(first.totalBytes)} ${first.verb}`;
  }

  /** Runs a task that passes over one value, of any size, `passes` times. */
  async track<T>(passes: number, task: (onBytes: OnBytes) => Promise<T>): Promise<T> {
    let transit: Transit | undefined;
    let earlierPasses = 0;
    try {
      return await task((verb, doneBytes, totalBytes) => {
        if (transit === undefined && totalBytes < LARGE_BYTES_MIN) return;
        transit ??= { verb, passBytes: 0, totalBytes, countedDone: 0, countedTotal: 0 };
        if (verb !== transit.verb) earlierPasses = Math.min(earlierPasses + 1, passes - 1);
        this.#inTransit.add(Object.assign(transit, { verb, totalBytes }));
        transit.passBytes = Math.min(doneBytes, totalBytes);
        this.#count(transit, earlierPasses * totalBytes + transit.passBytes, passes * totalBytes);
      });
    } finally {
      if (transit !== undefined && this.#inTransit.delete(transit))
        this.#count(transit, transit.countedTotal, transit.countedTotal);
    }
  }

  #count(transit: Transit, done: number, total: number): void {
    this.doneBytes += done - transit.countedDone;
    this.totalBytes += total - transit.countedTotal;
    [transit.countedDone, transit.countedTotal] = [done, total];
    this.#onChange();
  }
}
