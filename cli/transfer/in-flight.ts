/**
 * Limits the number and total size of concurrent tasks, and runs tasks with the same key one at a time in arrival
 * order. As a result, the last line for a key wins, and memory use is independent of the file size.
 */
import { latin1 } from '../../src/base/bytes.ts';

export interface InFlightLimits {
  readonly tasksMax: number;
  readonly bytesMax: number;
}

export class InFlight {
  readonly #limits: InFlightLimits;
  /** The most recent unfinished task of each key. */
  readonly #lastOfKey = new Map<string, Promise<void>>();
  #tasks = 0;
  #bytes = 0;
  #wakeUp: (() => void) | undefined;

  constructor(limits: InFlightLimits) {
    this.#limits = limits;
  }

  get tasks(): number {
    return this.#tasks;
  }

  /** Resolves when a task of `bytes` fits. A task larger than the limit runs alone. Supports one caller at a time. */
  async room(bytes: number): Promise<void> {
    while (this.#tasks > 0 && !this.#fits(bytes)) await this.#change();
  }

  /** Starts `task` after the earlier tasks with the same key have finished. `task` must not throw. */
  start(key: Uint8Array | string, bytes: number, task: () => Promise<void>): void {
    const name = typeof key === 'string' ? key : latin1(key);
    const earlier = this.#lastOfKey.get(name);
    this.#tasks += 1;
    this.#bytes += bytes;
    const running = earlier === undefined ? task() : earlier.then(task);
    const ended = running.then(() => {
      if (this.#lastOfKey.get(name) === ended) this.#lastOfKey.delete(name);
      this.#tasks -= 1;
      this.#bytes -= bytes;
      this.#wakeUp?.();
    });
    this.#lastOfKey.set(name, ended);
  }

  /** Resolves when no task is in flight, or at most so many. */
  async idle(tasksMax = 0): Promise<void> {
    while (this.#tasks > tasksMax) await this.#change();
  }

  #fits(bytes: number): boolean {
    return this.#tasks < this.#limits.tasksMax && this.#bytes + bytes <= this.#limits.bytesMax;
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeUp = resolve;
    });
  }
}
