/** Matches and delivers messages one after the other, within the work budget. On a node with room, that is synchronous. */
import type { WorkBudget } from '../../../scheduling/work-budget.ts';

const BACKLOG_BYTES_MAX = 64 * 1024 * 1024;

interface Delivery {
  readonly task: Generator<void, number | Promise<number>>;
  readonly bytes: number;
  readonly resolve: (receivers: number | Promise<number>) => void;
}

export class DeliveryQueue {
  /** The size of the messages that wait. */
  bytes = 0;
  readonly #work: WorkBudget;
  #waiting: Delivery[] = [];
  #isRunning = false;

  constructor(work: WorkBudget) {
    this.#work = work;
  }

  get isFull(): boolean {
    return this.bytes > BACKLOG_BYTES_MAX;
  }

  /** @param task returns the number of receivers. */
  add(bytes: number, task: Delivery['task']): Promise<number> {
    return new Promise((resolve) => {
      this.#waiting.push({ task, bytes, resolve });
      this.bytes += bytes;
      if (this.#isRunning) return;
      this.#isRunning = true;
      void this.#work.inSlices(this.#deliverAll());
    });
  }

  *#deliverAll(): Generator<void, void> {
    while (this.#waiting.length > 0) {
      const deliveries = this.#waiting.reverse();
      this.#waiting = [];
      for (let next = deliveries.pop(); next !== undefined; next = deliveries.pop()) {
        next.resolve(yield* next.task);
        this.bytes -= next.bytes;
        yield;
      }
    }
    this.#isRunning = false;
  }
}
