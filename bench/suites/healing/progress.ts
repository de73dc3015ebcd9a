/**
 * Detects convergence: after the last transfer, the target node has had a round without differences with every peer. The number of
 * transferred keys alone is no proof, because two peers may send the same key.
 */
import { growth, type Sample } from './monitor.ts';

export interface ProgressOptions {
  readonly start: Sample;
  readonly targetIndex: number;
  /** The number of peers. */
  readonly others: number;
  /** At least this many keys must be transferred. */
  readonly differing: number;
}

export class HealingProgress {
  /** The first and the latest sample that showed a transfer. */
  first: Sample | undefined;
  last: Sample;
  readonly #options: ProgressOptions;
  /** Peers with a round without differences since the latest transfer. */
  readonly #clean = new Set<string>();
  #moved = 0;
  #lastRoundAt = 0;

  constructor(options: ProgressOptions) {
    this.#options = options;
    this.last = options.start;
  }

  /** @returns whether the replicas have converged. */
  onSample(sample: Sample): boolean {
    const { start, targetIndex, others, differing } = this.#options;
    const moved = growth(start, sample, (state) => state.antiEntropy.keysMoved);
    if (moved !== this.#moved) {
      this.#moved = moved;
      this.first ??= sample;
      this.last = sample;
      this.#clean.clear();
    }
    const own = sample.states[targetIndex]?.antiEntropy;
    if (own !== undefined && own.lastRoundAt !== this.#lastRoundAt) {
      this.#lastRoundAt = own.lastRoundAt;
      if (own.lastSlotsDiffering === 0) this.#clean.add(own.lastPeer);
    }
    return moved >= differing && this.#clean.size === others;
  }
}
