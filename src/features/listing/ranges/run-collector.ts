/**
 * Collects the runs of one page. It asks the planned members, and the spare ones as soon as one of those fails, cannot vote or is late.
 * It ends with the first quorum, so it never waits for a member that it can do without.
 */
import { KvError } from '../../../base/errors.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { hedgeDelayMs } from '../../../replication/coordinator/latency.ts';
import type { RangeMember, RunQuorum, VotingRun } from './run-quorum.ts';

/** A long run may take this much longer than a read before it is hedged. */
const HEDGE_MS_PER_KEY = 0.1;
const HEDGE_KEYS_MAX = 1024;

export interface RunSource<Member, Run> {
  readonly clock: Clock;
  /** About how many keys a member examines for its run. */
  readonly keys: number;
  fetch(member: Member): Promise<Run>;
  /** Changes with the member's connection. */
  generationOf(member: Member): number;
}

export interface Failure {
  readonly name: string;
  readonly error: KvError;
}

export interface Collected<Member, Run> {
  /** They fall short of the quorum only if no member is left to ask. */
  readonly runs: ReadonlyMap<Member, Run>;
  readonly failures: readonly Failure[];
}

export class RunCollector<Member extends RangeMember, Run extends VotingRun> {
  readonly #quorum: RunQuorum<Member, Run>;
  readonly #source: RunSource<Member, Run>;
  readonly #runs = new Map<Member, Run>();
  readonly #generations = new Map<Member, number>();
  readonly #failures: Failure[] = [];
  #spare: readonly Member[] = [];
  #pending = 0;
  #timer: Timer | undefined;
  /** Undefined once the collection has ended. */
  #caller: { resolve(collected: Collected<Member, Run>): void; reject(error: unknown): void } | undefined;

  constructor(quorum: RunQuorum<Member, Run>, source: RunSource<Member, Run>) {
    this.#quorum = quorum;
    this.#source = source;
  }

  collect(): Promise<Collected<Member, Run>> {
    return new Promise((resolve, reject) => {
      const { first, spare } = this.#quorum.plan();
      this.#caller = { resolve, reject };
      this.#spare = spare;
      if (first.length === 0) return this.#decide();
      if (spare.length > 0) {
        const { clock, keys } = this.#source;
        const runMs = Math.min(keys, HEDGE_KEYS_MAX) * HEDGE_MS_PER_KEY;
        this.#timer = clock.setTimer(Math.max(...first.map(hedgeDelayMs)) + runMs, () => this.#askSpare());
      }
      for (const member of first) this.#ask(member);
    });
  }

  #ask(member: Member): void {
    this.#pending++;
    this.#generations.set(member, this.#source.generationOf(member));
    this.#source.fetch(member).then(
      (run) => this.#onRun(member, run),
      (error) => this.#onFailure(member, error),
    );
  }

  #askSpare(): void {
    for (const member of this.#spare) this.#ask(member);
    this.#spare = [];
  }

  #onRun(member: Member, run: Run): void {
    if (this.#caller === undefined) return;
    this.#pending--;
    this.#runs.set(member, run);
    this.#decide();
  }

  #onFailure({ name }: Member, error: unknown): void {
    if (this.#caller === undefined) return;
    if (!(error instanceof KvError)) return this.#end().reject(error);
    this.#pending--;
    this.#failures.push({ name, error });
    this.#askSpare();
    this.#decide();
  }

  #decide(): void {
    // The plan has no member to spare.
    if (this.#pending > 0 && this.#spare.length > 0) return;
    this.#dropReconnected();
    if (!this.#quorum.isMetBy(this.#runs)) {
      this.#askSpare();
      if (this.#pending > 0) return;
    }
    this.#end().resolve({ runs: this.#runs, failures: this.#failures });
  }

  /** A member that has restarted may have lost what it listed, so a later run of another must not complete a majority with it. */
  #dropReconnected(): void {
    for (const member of this.#runs.keys())
      if (this.#source.generationOf(member) !== this.#generations.get(member)) this.#runs.delete(member);
  }

  #end() {
    const caller = this.#caller!;
    this.#caller = undefined;
    if (this.#timer !== undefined) this.#source.clock.clearTimer(this.#timer);
    return caller;
  }
}

/** Why a slot fails a page, as the end of a sentence about the scan or listing. */
export function lackOfQuorum<Member extends RangeMember, Run extends VotingRun>(
  quorum: RunQuorum<Member, Run>,
  slot: number,
  { runs, failures }: Collected<Member, Run>,
): string {
  return [
    `needs ${quorum.needed(slot)} replicas of every slot`,
    `slot ${slot} has ${quorum.votesOn(slot, runs)} of ${quorum.placement.owners(slot).length}`,
    ...failures.slice(-1).map(({ name, error }) => `${name}: ${error.message}`),
  ].join('; ');
}
