/** The long work that waits for its turn. Lanes alternate, so that a backlog of reads does not make a write miss its deadline. */

const LANES = ['read', 'write', 'transaction', 'other'] as const;
export type Lane = (typeof LANES)[number];

export class WorkQueue<T> {
  size = 0;
  readonly #lanes = LANES.map((): T[] => []);
  #next = 0;

  add(lane: Lane, item: T, end: 'front' | 'back'): void {
    this.#lanes[LANES.indexOf(lane)]![end === 'front' ? 'unshift' : 'push'](item);
    this.size++;
  }

  /** The queue must not be empty. */
  take(): T {
    this.size--;
    for (;;) {
      const items = this.#lanes[this.#next]!;
      this.#next = (this.#next + 1) % LANES.length;
      if (items.length > 0) return items.shift()!;
    }
  }
}
