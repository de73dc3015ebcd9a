/** Puts back the elements whose client left while their pop was committing. */
import type { BlockingCounters } from '../../base/counters.js';
import { asKvError } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import { pause } from '../../ports/pause.js';
import type { MemoryBudget } from '../../scheduling/memory/budget.js';
import type { Taken } from './blocked-command.js';
import { isTransient } from './failures.js';
import type { OwnSteps } from './own-steps.js';

export interface ReturnsParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly memory: MemoryBudget;
  readonly steps: OwnSteps;
  readonly counts: BlockingCounters;
}

const RETRY_PAUSE_MS = 250;

export class Returns {
  readonly #parts: ReturnsParts;
  #isStopped = false;

  constructor(parts: ReturnsParts) {
    this.#parts = parts;
  }

  /** Never rejects. It tries for as long as the node runs, because no other node has these elements. */
  async add(taken: Taken): Promise<void> {
    const { clock, memory, counts, log } = this.#parts;
    memory.addBlocked(taken.bytes);
    try {
      while (!(await this.#tryOnce(taken))) await pause(clock, RETRY_PAUSE_MS);
      counts.returned++;
    } catch (error) {
      counts.dropped++;
      log.warn('could not put back elements that were popped for a disconnected client', {
        error: asKvError(error).message,
      });
    } finally {
      memory.addBlocked(-taken.bytes);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #tryOnce({ key, undo, expiryMs }: Taken): Promise<boolean> {
    try {
      await this.#parts.steps.putBack(key, undo, expiryMs);
      return true;
    } catch (error) {
      const { code, definite } = asKvError(error);
      if (this.#isStopped || !(isTransient(error) || code === 'NO_SPACE')) throw error;
      if (!definite) this.#parts.counts.inDoubt++;
      return false;
    }
  }
}
