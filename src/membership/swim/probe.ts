/**
 * The deadlines and replies of one SWIM probe. The failure detector sends the messages and acts on the result.
 *
 * States: direct → indirect → finished. Without a link to the target, a probe starts as indirect, and adds the direct
 * probe if the link comes up in time. Times are on the detector's clock.
 */
import { probeIntervalMs, probeTimeoutMs } from './swim-timing.ts';

export class Probe {
  readonly target: string;
  /** Whether the direct probe has been sent. */
  isDirect = false;
  /** The number of helpers that were asked, that sent a nack, and whose request failed. */
  asked = 0;
  nacks = 0;
  lost = 0;
  isIndirect = false;
  readonly #timeoutMs: number;
  readonly #startedMs: number;
  #directUntilMs: number;
  #untilMs: number;

  /**
   * @param health the local health multiplier, which scales the timeouts.
   * @param isShort ends after the direct timeout. For confirming a suspicion, when both kinds of probe start together.
   */
  constructor(target: string, nowMs: number, health: number, isShort = false) {
    this.target = target;
    this.#startedMs = nowMs;
    this.#timeoutMs = probeTimeoutMs(health);
    this.#directUntilMs = nowMs + this.#timeoutMs;
    this.#untilMs = nowMs + (isShort ? this.#timeoutMs : probeIntervalMs(health));
  }

  /** The deadline of the current phase. */
  get dueMs(): number {
    return this.isIndirect ? this.#untilMs : this.#directUntilMs;
  }

  /** The direct probe was sent. */
  onSent(nowMs: number): void {
    this.isDirect = true;
    this.#directUntilMs = nowMs + this.#timeoutMs;
    this.#untilMs = Math.max(this.#untilMs, this.#directUntilMs);
  }

  /** The indirect probe was sent to this many helpers. */
  onAsked(helpers: number): void {
    this.isIndirect = true;
    this.asked = helpers;
    this.#endEarly();
  }

  onNack(): void {
    this.nacks++;
    this.#endEarly();
  }

  onHelperLost(): void {
    this.lost++;
    this.#endEarly();
  }

  /**
   * Without a direct probe or an outstanding helper, no ack can arrive. The probe then waits only for the direct
   * timeout, in case the link reconnects at once.
   */
  #endEarly(): void {
    if (this.isDirect || this.nacks + this.lost < this.asked) return;
    this.#untilMs = Math.min(this.#untilMs, this.#startedMs + this.#timeoutMs);
  }
}
