/** Counts the events of all watchers against the work budget. While it rests, watchers wait in line, and their changes are merged. */
import { COPIED_BYTES_PER_STEP, spend } from '../../../base/work-meter.ts';
import { ChargedWork } from '../../../scheduling/charged-work.ts';
import type { WorkBudget } from '../../../scheduling/work-budget.ts';
import type { WatchEvent } from './events.ts';

const EVENT_STEPS = 150;

interface Delivering {
  deliver(): void;
}

export class EventPace {
  readonly #work: ChargedWork;
  readonly #batchSteps: number;
  readonly #waiting = new Set<Delivering>();
  /** Not charged yet. Charging each event would cost as much as sending it. */
  #steps = 0;

  constructor(work: WorkBudget) {
    this.#work = new ChargedWork(work, () => this.#resume());
    this.#batchSteps = work.trialSteps;
  }

  /** If false, the watcher is called again later. */
  admits(watcher: Delivering): boolean {
    if (this.#work.pause === undefined) return true;
    this.#waiting.add(watcher);
    return false;
  }

  onSent(event: WatchEvent): void {
    const bytes = event.kind === 'state' ? event.key.length + (event.value?.length ?? 0) : 0;
    this.#steps += EVENT_STEPS + bytes / COPIED_BYTES_PER_STEP;
    if (this.#steps <= this.#batchSteps) return;
    this.#work.charge(() => spend(this.#steps));
    this.#steps = 0;
  }

  #resume(): void {
    for (const watcher of this.#waiting) {
      if (this.#work.pause !== undefined) return;
      this.#waiting.delete(watcher);
      watcher.deliver();
    }
  }
}
