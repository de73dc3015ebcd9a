/**
 * An upper bound on the version times that this replica has ever accepted, and so on the version of a corrupt record.
 *
 * The node's own clock is no such bound, because versions may come from clocks that it does not follow. The bound is
 * reserved ahead and logged before the record that needs it, which costs one metadata write per ten seconds of version
 * time.
 */
import { COUNTER_LIMIT } from '../../version/version.ts';

const RESERVE = 10_000 * COUNTER_LIMIT;

export class AcceptedBound {
  readonly #store: (time: number) => void;
  #stored: number;
  /** No version above this one has been accepted. */
  time: number;
  /** Records queued since the node started. */
  records = 0;

  /**
   * @param stored the bound that earlier runs persisted.
   * @param store queues a new bound for the log.
   */
  constructor(stored: number, store: (time: number) => void) {
    this.#store = store;
    this.#stored = stored;
    this.time = stored;
  }

  /** Call this before queueing a record with this version time. */
  raise(time: number): void {
    this.records++;
    if (time > this.time) this.time = time;
    if (time <= this.#stored) return;
    this.#stored = this.time + RESERVE;
    this.#store(this.#stored);
  }

  /** The queued bound may not have reached the log, so the next record stores it again. */
  storeAgain(): void {
    this.#stored = 0;
  }
}
