/**
 * Measures a peer's wall clock on one connection. A heartbeat was sent before it arrived, which bounds the clock from below, and a PONG
 * was sent after its PING, which bounds it from above. The tightest bounds are kept, so a slow heartbeat changes nothing.
 */
import { CLOCK_TOLERANCE_MS, type ClockReading, type ClockVerdict } from './cluster-time.ts';

export class PeerClock {
  /** The bounds on the peer's wall time minus the local monotonic time. */
  #lowMs = Number.NEGATIVE_INFINITY;
  #highMs = Number.POSITIVE_INFINITY;
  #verdict: ClockVerdict | undefined;
  /** When each unanswered PING was sent, oldest first. */
  readonly #askedAtMs: number[] = [];

  /** @param nowMs monotonic, as in all methods. */
  read(nowMs: number): ClockReading | undefined {
    if (this.#lowMs === Number.NEGATIVE_INFINITY) return undefined;
    const highMs = this.#highMs === Number.POSITIVE_INFINITY ? undefined : this.#highMs + nowMs;
    return { lowMs: this.#lowMs + nowMs, highMs, verdict: this.#verdict };
  }

  onAsked(nowMs: number): void {
    this.#askedAtMs.push(nowMs);
  }

  /** @returns whether the reading may have changed by more than a small correction. */
  onHeartbeat(wallMs: number, verdict: ClockVerdict | undefined, isPong: boolean, nowMs: number): boolean {
    const askedAtMs = (isPong ? this.#askedAtMs.shift() : undefined) ?? Number.NEGATIVE_INFINITY;
    const [lowMs, highMs] = [wallMs - nowMs, wallMs - askedAtMs];
    const knownMs = this.#highMs === Number.POSITIVE_INFINITY ? this.#lowMs : this.#highMs;
    if (lowMs > knownMs + CLOCK_TOLERANCE_MS || highMs < this.#lowMs) {
      [this.#lowMs, this.#highMs, this.#verdict] = [lowMs, highMs, verdict];
      return true;
    }
    this.#lowMs = Math.max(this.#lowMs, lowMs);
    this.#highMs = Math.max(this.#lowMs, Math.min(this.#highMs, highMs));
    // A PING cannot show that the clock was set back, so its verdict may be about another time than the bounds.
    if (isPong) this.#verdict = verdict;
    return isPong;
  }

  /** The local monotonic clock may have stood still, which voids the upper bound and the round trips under way. */
  dropUpperBound(): void {
    this.#verdict = undefined;
    this.#highMs = Number.POSITIVE_INFINITY;
    this.#askedAtMs.fill(Number.NEGATIVE_INFINITY);
  }
}
