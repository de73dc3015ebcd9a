/** Bounds the total weight, such as the number or the bytes, of the tasks that run at once. */

export class Semaphore {
  #capacity: number;
  #used = 0;
  readonly #waiting = new Set<{ readonly weight: number; readonly start: () => void }>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Runs `task` once its weight fits, in arrival order. A task above the capacity runs alone. Calls must not nest. */
  async run<T>(weight: number, task: () => Promise<T>): Promise<T> {
    if (this.#waiting.size === 0 && this.#fits(weight)) this.#used += weight;
    else await new Promise<void>((start) => this.#waiting.add({ weight, start }));
    try {
      return await task();
    } finally {
      this.#used -= weight;
      this.#admit();
    }
  }

  /** Running tasks keep their weight. */
  resize(capacity: number): void {
    this.#capacity = capacity;
    this.#admit();
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (!this.#fits(next.weight)) return;
      this.#waiting.delete(next);
      this.#used += next.weight;
      next.start();
    }
  }

  #fits(weight: number): boolean {
    return this.#used === 0 || this.#used + weight <= this.#capacity;
  }
}
