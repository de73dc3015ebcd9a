/** Notes when a node counts an outcome as unknown. Only that may cause a duplicate. */
import type { BlockingCounters } from '../../../src/base/counters.ts';
import type { Cluster } from '../../support/cluster.ts';
import type { Incident } from './records.ts';

export class DoubtWatch {
  readonly doubts: Incident[] = [];
  readonly #cluster: Cluster;
  /** The counters of every process so far, with their last value. */
  readonly #known = new Map<BlockingCounters, { readonly node: string; inDoubt: number }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Dates the doubts that arise during a wait no later than its end. */
  during<T>(wait: Promise<T>): Promise<T> {
    this.sample();
    return wait.finally(() => this.sample());
  }

  sample(): void {
    const cluster = this.#cluster;
    for (const node of cluster.names) {
      const counts = cluster.machine(node).node?.host?.notify.blocking.counts;
      if (counts !== undefined && !this.#known.has(counts)) this.#known.set(counts, { node, inDoubt: 0 });
    }
    for (const [counts, known] of this.#known)
      for (; known.inDoubt < counts.inDoubt; known.inDoubt++)
        this.doubts.push({ node: known.node, atMs: cluster.clock.monotonicMs() });
  }

  /** How many pops were undone because their client had left. */
  get returned(): number {
    return [...this.#known.keys()].reduce((sum, { returned }) => sum + returned, 0);
  }
}
