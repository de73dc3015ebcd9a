/**
 * Estimates the network's round trip on one peer link as the minimum of the recent heartbeats. Queues and pauses only lengthen a sample,
 * so the minimum ignores them. The samples outlast the connection, because a peer that has just restarted is slow.
 */
import { FLOAT_ZERO } from '../base/float-zero.ts';
import { ROUND_TRIP_MS_MAX } from '../base/limits.ts';
import { DISTANT_MS_MIN } from '../replication/round-trips.ts';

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

  get awaitsPong(): boolean {
    return this.#unanswered > 0;
  }

  onConnected(): void {
    this.#unanswered = 0;
  }

  onPing(): void {
    this.#unanswered++;
  }

  /**
   * @param elapsedMs since the last PING. It is too short for a PONG that answers an earlier one.
   * @param isDelayed a standing queue or a lagging peer delays every sample. Mistaken for distance, the queue would grow further, and
   *   requests would wait for the peer again.
   */
  onPong(elapsedMs: number, isDelayed: boolean): void {
    if (this.#unanswered === 0 || --this.#unanswered > 0) return;
    if (isDelayed && elapsedMs > this.ms && this.#samples.length >= CONFIRMING_SAMPLES) return;
    if (this.#samples.push(elapsedMs) > SAMPLES_MAX) this.#samples.shift();
    this.ms = Math.min(ROUND_TRIP_MS_MAX, ...this.#samples);
  }
}
