/**
 * Collects the runs of one page. It asks the planned members, and the spare ones as soon as one of those fails, cannot vote or is late.
 * It ends with the first quorum, so it never waits for a member that it can do without.
 */
import { KvError } from '../../base/errors.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { hedgeDelayMs } from '../coordinator/latency.js';
import type { ReplicaPeer } from '../peer.js';
import type { ListQuorum, Runs } from './by-key/list-quorum.js';
import type { RunRequest } from './by-key/rpc.js';
import type { Run } from './by-key/run.js';
import { ListingError, type Obstacle } from './errors.js';

/** A long run may take this much longer than a read before it is hedged. */
const HEDGE_MS_PER_KEY = 0.1;

export interface RunSource {
  readonly clock: Clock;
  fetch(member: ReplicaPeer, request: RunRequest): Promise<Run>;
  /** Changes with the member's connection. */
  generationOf(member: ReplicaPeer): number;
}

export class RunCollector {
  readonly #source: RunSource;
  readonly #quorum: ListQuorum;
  readonly #request: RunRequest;
  readonly #acceptsMajority: boolean;
  readonly #runs = new Map<ReplicaPeer, Run>();
  readonly #generations = new Map<ReplicaPeer, number>();
  readonly #failures: { readonly name: string; readonly error: KvError }[] = [];
  #spare: readonly ReplicaPeer[] = [];
  #pending = 0;
  #timer: Timer | undefined;
  /** Undefined once the collection has ended. */
  #caller: { resolve(runs: Runs): void; reject(error: unknown): void } | undefined;

  /** @param acceptsMajority a majority suffices if a higher R cannot be reached. */
  constructor(source: RunSource, quorum: ListQuorum, request: RunRequest, acceptsMajority: boolean) {
    this.#source = source;
    this.#quorum = quorum;
    this.#request = request;
    this.#acceptsMajority = acceptsMajority;
  }

  /** @throws KvError `QUORUM_UNAVAILABLE` */
  collect(): Promise<Runs> {
    return new Promise((resolve, reject) => {
      const { first, spare } = this.#quorum.plan();
      this.#caller = { resolve, reject };
      this.#spare = spare;
      if (first.length === 0) return this.#decide();
      if (spare.length > 0) {
        const delayMs = Math.max(...first.map(hedgeDelayMs)) + this.#request.limit * HEDGE_MS_PER_KEY;
        this.#timer = this.#source.clock.setTimer(delayMs, () => this.#askSpare());
      }
      for (const member of first) this.#ask(member);
    });
  }

  #ask(member: ReplicaPeer): void {
    this.#pending++;
    this.#generations.set(member, this.#source.generationOf(member));
    this.#source.fetch(member, this.#request).then(
      (run) => this.#onRun(member, run),
      (error) => this.#onFailure(member, error),
    );
  }

  #askSpare(): void {
    for (const member of this.#spare) this.#ask(member);
    this.#spare = [];
  }

  #onRun(member: ReplicaPeer, run: Run): void {
    if (this.#caller === undefined) return;
    this.#pending--;
    this.#runs.set(member, run);
    this.#decide();
  }

  #onFailure({ name }: ReplicaPeer, error: unknown): void {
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
    const slot = this.#quorum.uncoveredSlot(this.#runs);
    if (slot === undefined) return this.#end().resolve(this.#runs);
    this.#askSpare();
    if (this.#pending > 0) return;
    // After an obstacle, a retry or a slot scan can still reach R replicas.
    if (this.#acceptsMajority && this.#obstacle() === undefined && this.#quorum.hasMajority(this.#runs))
      this.#end().resolve(this.#runs);
    else this.#end().reject(this.#noQuorum(slot));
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

  #noQuorum(slot: number): KvError {
    const quorum = this.#quorum;
    const parts = [
      `a listing needs ${quorum.needed(slot)} replicas of every slot`,
      `slot ${slot} has ${quorum.votesOn(slot, this.#runs)} of ${quorum.placement.owners(slot).length}`,
      ...this.#failures.slice(-1).map(({ name, error }) => `${name}: ${error.message}`),
    ];
    return new ListingError('QUORUM_UNAVAILABLE', parts.join('; '), this.#obstacle());
  }

  #obstacle(): Obstacle | undefined {
    const codes = this.#failures.map(({ error }) => error.code);
    if (codes.includes('SYNCING')) return 'index';
    const isSpreading =
      codes.includes('EPOCH_MISMATCH') || this.#quorum.members.some((member) => member.isConnecting);
    return isSpreading ? 'configuration' : undefined;
  }
}
