/** Puts back the elements whose client left while their pop was committing, unless a later flush would have deleted them. */
import type { BlockingCounters } from '../../../base/counters.ts';
import { asKvError } from '../../../base/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { messageOrCrash } from '../../../ports/fatal-assertion.ts';
import type { Log } from '../../../ports/log.ts';
import { pause } from '../../../ports/pause.ts';
import type { FlushFences } from '../../../replication/coordinator/flush-fences.ts';
import type { MemoryBudget } from '../../../scheduling/memory/budget.ts';
import type { HybridClock } from '../../../version/hybrid-clock.ts';
import { FLUSH_NODE, type Version } from '../../../version/version.ts';
import type { Taken } from './blocked-command.ts';
import { isTransient } from './failures.ts';
import type { OwnSteps } from './own-steps.ts';

export interface ReturnsParts {
  readonly clock: Clock;
  readonly hybridClock: Pick<HybridClock, 'current'>;
  readonly flushFences: Pick<FlushFences, 'hasFencedSince'>;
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
    const { clock, hybridClock, memory, counts, log } = this.#parts;
    // A fence that this node knew before the pop is below this time.
    const poppedTime = hybridClock.current();
    memory.addBlocked(taken.bytes);
    try {
      while (!(await this.#tryOnce(taken, poppedTime))) await pause(clock, RETRY_PAUSE_MS);
    } catch (error) {
      counts.dropped++;
      log.warn('could not put back elements that were popped for a disconnected client', {
        error: messageOrCrash(clock, error),
      });
    } finally {
      memory.addBlocked(-taken.bytes);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #tryOnce({ key, undo, expiryMs }: Taken, poppedTime: number): Promise<boolean> {
    const { steps, flushFences, counts } = this.#parts;
    // A node that has missed the flush can still meet its tombstone.
    const isFlushed = ({ time, node }: Version) =>
      flushFences.hasFencedSince(key, poppedTime) || (node === FLUSH_NODE && time >= poppedTime);
    try {
      if (await steps.putBack(key, undo, expiryMs, isFlushed)) counts.returned++;
      return true;
    } catch (error) {
      const { code, definite } = asKvError(error);
      if (this.#isStopped || !(isTransient(error) || code === 'NO_SPACE' || code === 'LOADING')) throw error;
      if (!definite) counts.inDoubt++;
      return false;
    }
  }
}
