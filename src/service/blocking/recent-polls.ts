/** The polls that this node has recorded lately. Waiters share the reads that find a key empty, so a poll has no run of its own to decide in. */
import { RecencyMap } from '../../base/recency-map.js';
import { POLL_INTERVAL_MS } from '../../ops/collections/stream-consumers.js';
import type { Clock } from '../../ports/clock.js';

const TABLE_BYTES_MAX = 2 * 1024 * 1024;
const ENTRY_BYTES = 128;

export class RecentPolls {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When each is due again. */
  readonly #dueMs = new RecencyMap<string, number>();
  #bytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Returns whether the poll is due, and if so, counts it as recorded. */
  claim(name: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    for (let oldest = this.#dueMs.oldest; oldest !== undefined; oldest = this.#dueMs.oldest) {
      if (oldest.value > nowMs && this.#bytes <= TABLE_BYTES_MAX) break;
      this.#bytes -= ENTRY_BYTES + oldest.key.length;
      this.#dueMs.delete(oldest.key);
    }
    if (this.#dueMs.has(name)) return false;
    this.#dueMs.set(name, nowMs + POLL_INTERVAL_MS);
    this.#bytes += ENTRY_BYTES + name.length;
    return true;
  }
}
