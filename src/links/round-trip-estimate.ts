/**
 * Estimates the network's round trip on one peer link as the minimum of the recent heartbeats. Queues and pauses only lengthen a sample,
 * so the minimum ignores them. The samples outlast the connection, because a peer that has just restarted is slow.
 */
import { FLOAT_ZERO } from '../base/float-zero.js';
import { ROUND_TRIP_MS_MAX } from '../base/limits.js';
import { DISTANT_MS_MIN } from '../replication/round-trips.js';

/** About half a minute, after which a longer route has replaced the old one. */
const SAMPLES_MAX = 15;
const CONFIRMING_SAMPLES = 3;

export class RoundTripEstimate {
  /** 0 until known. */
  ms = FLOAT_ZERO;
  readonly #samples: number[] = [];
  #unanswered = 0;

  /** Whether the peer looks distant, but may only have been busy starting. The next sample should then be taken at once. */
  get needsConfirmation(): boolean {
    return this.#unanswered === 0 && this.ms >= DISTANT_MS_MIN && this.#samples.length < CONFIRMING_SAMPLES;
  }

  onConnected(): void {
    this.#unanswered = 0;
  }

  onPing(): void {
    this.#unanswered++;
  }

  /**
   * @param elapsedMs since the last PING. It is too short for a PONG that answers an earlier one.
   * @param isQueueing a standing queue delays every sample. Mistaking it for distance would let the queue grow further.
   */
  onPong(elapsedMs: number, isQueueing: boolean): void {
    if (this.#unanswered === 0 || --this.#unanswered > 0) return;
    if (isQueueing && elapsedMs > this.ms && this.#samples.length >= CONFIRMING_SAMPLES) return;
    if (this.#samples.push(elapsedMs) > SAMPLES_MAX) this.#samples.shift();
    this.ms = Math.min(ROUND_TRIP_MS_MAX, ...this.#samples);
  }
}
