/** How many failures a round of pipelines has met, which decides what it may expect of commands that were never acknowledged. */
import type { Cluster } from '../../support/cluster.ts';
import { CLOCK_FAULTS, type Strike } from '../faults.ts';

/** Each of these harms one node or one link, once. */
export const SINGLE_FAULTS: readonly string[] = [
  ...['crash', 'stop', 'power', 'pause', 'isolate', 'lost-disk', 'new-address'],
  ...['cut', 'one-way', 'reset', 'torn', 'slow-link', 'slow-node', 'slow-disk', 'slow-reads'],
  ...['full-disk', 'failed-write'],
];

/** For so long after a failure's end, nodes may still be reconnecting. */
export const AFTERMATH_MS = 1500;
const POLL_MS = 100;

export type Failures = 'none' | 'one' | 'several';

/** A failure lasts from its fault until every node runs and has recovered. A move is no failure. */
export class FailureWatch {
  readonly #cluster: Cluster;
  readonly #strikes: () => readonly Strike[];
  /** The times at which every node was seen to run and to have recovered. */
  readonly #soundAt: number[] = [];
  /** Failures that no fault explains, such as the operator's replacement of a machine. */
  readonly #others: Strike[] = [];
  #unsound: readonly string[] = [];

  constructor(cluster: Cluster, strikes: () => readonly Strike[]) {
    this.#cluster = cluster;
    this.#strikes = strikes;
  }

  /** Looks at the nodes until `isOver` holds. */
  start(isOver: () => boolean): void {
    const poll = (): void => {
      this.#look();
      if (!isOver()) this.#cluster.clock.setTimer(POLL_MS, poll);
    };
    this.#cluster.clock.setTimer(0, poll);
  }

  /** A failure that begins while another one, which the round has met, still lasts counts too. */
  during(fromMs: number, toMs: number): Failures {
    const [first] = this.#between(fromMs, toMs);
    if (first === undefined) return 'none';
    const isAlone = this.#between(fromMs, Math.max(toMs, this.#endOf(first))).length === 1;
    return isAlone && SINGLE_FAULTS.includes(first.fault) ? 'one' : 'several';
  }

  #between(fromMs: number, toMs: number): Strike[] {
    return [...this.#strikes(), ...this.#others].filter(
      (strike) =>
        !CLOCK_FAULTS.includes(strike.fault) && strike.atMs <= toMs && this.#endOf(strike) >= fromMs,
    );
  }

  #endOf({ endMs }: Strike): number {
    return (this.#soundAt.find((atMs) => atMs >= endMs) ?? Infinity) + AFTERMATH_MS;
  }

  #look(): void {
    const atMs = this.#cluster.clock.monotonicMs();
    const unsound = this.#cluster.names.filter((name) => {
      const { node, parts } = this.#cluster.machine(name);
      return (
        parts === undefined ||
        (node?.isRemoved !== true && parts.votes.unsynced.count + parts.votes.behind.count > 0)
      );
    });
    const isWorse = unsound.some((name) => !this.#unsound.includes(name));
    if (unsound.length === 0) this.#soundAt.push(atMs);
    else if (isWorse && unsound.length > this.#between(atMs, atMs).length)
      this.#others.push({ fault: 'crash', atMs: atMs - POLL_MS, endMs: atMs });
    this.#unsound = unsound;
  }
}
