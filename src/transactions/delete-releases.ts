/**
 * Decides when a committed DEL replies. Key counts take an intent for a key, so a DEL usually waits for its releases. One that has already
 * taken long replies first, and the counts wait instead (`service/cluster/key-counts.ts`).
 */
import { PARALLEL } from '../base/key-window.ts';
import type { Clock } from '../ports/clock.ts';
import { within } from '../ports/pause.ts';
import type { Job } from './job.ts';

/** Half of the shortest timeout that common clients have by default. */
const REPLY_BY_MS = 500;

export class DeleteReleases {
  readonly #clock: Clock;
  /** The DELs that have replied, and still hold keys. */
  #late = 0;
  #endedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How long no DEL of this node has held keys after its reply; 0 while one does. */
  get quietMs(): number {
    return this.#late > 0 ? 0 : this.#clock.monotonicMs() - this.#endedAtMs;
  }

  async beforeReply(job: Job<unknown>): Promise<void> {
    const released = job.released();
    // Replying early helps only a DEL of medium size. The releases of a few keys take just one round trip, and those of a large
    // attempt take longer than a key count is willing to wait.
    const mayBeLate = job.keys.size > PARALLEL && job.attemptKind !== 'large';
    const waiting = mayBeLate
      ? within(this.#clock, REPLY_BY_MS - job.deadline.elapsedMs, released)
      : released;
    const isReleasedInTime = (await waiting) !== undefined;
    if (isReleasedInTime) return;
    this.#late++;
    void released.then(() => {
      this.#late--;
      this.#endedAtMs = this.#clock.monotonicMs();
    });
  }
}
