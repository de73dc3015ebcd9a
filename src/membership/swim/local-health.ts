/**
 * Lifeguard's local health multiplier. Missed replies, suspicions against this node and late timers all suggest that
 * this node is the slow one, so they lengthen its probe timeouts. Each successful probe lowers the multiplier by one.
 */
import { HEALTH_MAX } from './swim-timing.ts';

export class LocalHealth {
  #multiplier = 1;

  /** From 1 (healthy) to {@link HEALTH_MAX}. */
  get multiplier(): number {
    return this.#multiplier;
  }

  /** A direct or indirect probe succeeded. */
  onAck(): void {
    this.#add(-1);
  }

  /** A probe was due, but this node is the only member. No ack will ever make up for its stalls. */
  onAlone(): void {
    this.#add(-1);
  }

  /** A direct probe timed out, and no helper was available. */
  onMissedAck(): void {
    this.#add(1);
  }

  /** This many helpers sent neither an ack nor a nack. */
  onMissedNacks(missed: number): void {
    this.#add(missed);
  }

  /** This node had to refute a suspicion, so it is replying too slowly. */
  onRefuted(): void {
    this.#add(1);
  }

  /** A timer fired late: the event loop was blocked, or the process stalled. */
  onLate(): void {
    this.#add(1);
  }

  #add(steps: number): void {
    this.#multiplier = Math.min(HEALTH_MAX, Math.max(1, this.#multiplier + steps));
  }
}
