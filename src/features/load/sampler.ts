/**
 * Chooses the requests that enter the load tables: all of them at low load, and otherwise about {@link SAMPLES_PER_SECOND}.
 *
 * A request's *size* is its duration plus the mean duration. Requests are laid end to end, and those that contain a point of a Poisson
 * process are sampled. One slow script among 100,000 fast reads is therefore seen, and the weights give unbiased counts and times.
 */
import { SeededRandom } from '../../base/seeded-random.ts';
import type { Clock } from '../../ports/clock.ts';

export const SAMPLES_PER_SECOND = 400;
/** The gap is adjusted at least after this many samples, so that a burst is not sampled in full. */
const PERIOD_SAMPLES = SAMPLES_PER_SECOND;
const PERIOD_MS = 900;
const SIZE_MS_MIN = 0.001;

export class Sampler {
  readonly #clock: Clock;
  readonly #random = new SeededRandom(1);
  #baseMs = SIZE_MS_MIN;
  /** The mean gap between two points; 0 to sample every request. */
  #gapMs = 0;
  #untilPointMs = -SIZE_MS_MIN;
  #periodStartMs: number;
  #samples = 0;
  /** Estimates for the period. */
  #requests = 0;
  #totalMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#periodStartMs = clock.monotonicMs();
  }

  /** Whether the request is sampled. If so, call {@link take}. */
  selects(elapsedMs: number): boolean {
    this.#untilPointMs -= elapsedMs + this.#baseMs;
    return this.#untilPointMs <= 0;
  }

  /** @returns the number of requests that the sample stands for. */
  take(elapsedMs: number): number {
    const weight = -1 / Math.expm1(-(elapsedMs + this.#baseMs) / this.#gapMs);
    this.#requests += weight;
    this.#totalMs += weight * elapsedMs;
    if (++this.#samples >= PERIOD_SAMPLES) this.#adjust();
    else this.#drawGap();
    return weight;
  }

  onTick(nowMs: number): void {
    if (nowMs - this.#periodStartMs >= PERIOD_MS) this.#adjust();
  }

  #adjust(): void {
    const nowMs = this.#clock.monotonicMs();
    // A short burst says little about the rate, and must not hide the requests that follow it.
    const wanted = (SAMPLES_PER_SECOND * Math.max(PERIOD_MS / 8, nowMs - this.#periodStartMs)) / 1000;
    this.#baseMs = Math.max(SIZE_MS_MIN, this.#totalMs / Math.max(1, this.#requests));
    this.#gapMs = this.#requests <= wanted ? 0 : (this.#totalMs + this.#requests * this.#baseMs) / wanted;
    this.#periodStartMs = nowMs;
    this.#samples = this.#requests = this.#totalMs = 0;
    this.#drawGap();
  }

  #drawGap(): void {
    this.#untilPointMs = -this.#gapMs * Math.log(1 - this.#random.next());
  }
}
