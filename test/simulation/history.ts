/** What the clients saw, per key, and their answers counted by outcome. */
import { majority } from '../../src/membership/config/cluster-config.ts';
import { NO_VERSION, type Version } from '../../src/version/version.ts';
import type { Answer } from '../support/frame-client.ts';
import type { Operation } from '../support/linearizability.ts';
import type { ListedPage } from './checkers/listings.ts';
import type { Scan } from './checkers/scans.ts';
import type { Glimpse, RecordedTransaction } from './checkers/transactions.ts';
import type { Sighting } from './checkers/version-order.ts';
import type { QuorumOperation } from './checkers/weak-reads.ts';

/** Operations are counted in stretches of this length. */
const STRETCH_MS = 1000;

export class History {
  /**
   * Operations through majorities as they were, and writes that fewer acknowledged as open ones: those may be lost, and
   * may come to be seen at any time.
   */
  readonly byKey = new Map<string, QuorumOperation[]>();
  /** Reads that asked fewer than a majority. */
  readonly weakReads = new Map<string, QuorumOperation[]>();
  /** Of all of them those whose version is known, and that have ended. */
  readonly sightings = new Map<string, Sighting[]>();
  readonly scans: Scan[] = [];
  readonly pages: ListedPage[] = [];
  /** All operations on the keys that transactions use. Those keys are in none of the maps above. */
  readonly transactions: RecordedTransaction[] = [];
  /** All operations on the cells of `fields/cells.ts`. */
  readonly cells: RecordedTransaction[] = [];
  readonly glimpses: Glimpse[] = [];
  /** How often each kind of operation ended in each way. */
  readonly outcomes = new Map<string, number>();
  readonly #majority: number;
  /** How many operations ended in each stretch of time. */
  readonly #perStretch: number[] = [];
  operations = 0;
  /** A majority has acknowledged or returned this version. */
  onCommitted: (key: string, version: Version) => void = () => {};
  /** A majority read that began at this time has found no value. */
  onAbsent: (key: string, calledAt: number) => void = () => {};

  /** @param replicas of each key, at most. */
  constructor(replicas: number) {
    this.#majority = majority(replicas);
  }

  /**
   * @param version what it read or wrote, where the answer told.
   * @param named R or W as the client asked for it; 0: the cluster's own, a majority.
   */
  add(key: string, operation: Operation, version: Version = NO_VERSION, named = 0): void {
    const quorum = named === 0 ? this.#majority : named;
    const { kind, value, calledAt, returnedAt, by = '' } = operation;
    if (version.time !== 0 && returnedAt !== Infinity && (kind === 'read' || kind === 'write'))
      addTo(this.sightings, key, { kind, version, value, calledAt, returnedAt, by, quorum });
    if (quorum >= this.#majority && returnedAt !== Infinity) this.onCommitted(key, version);
    if (quorum >= this.#majority && (kind === 'read' || kind === 'exists') && value === '')
      this.onAbsent(key, calledAt);
    if (quorum >= this.#majority) addTo(this.byKey, key, { ...operation, quorum });
    else if (kind === 'write') addTo(this.byKey, key, { ...operation, returnedAt: Infinity, quorum });
    else addTo(this.weakReads, key, { ...operation, quorum });
  }

  count(what: string, answer: Answer, atMs: number): void {
    const outcome = answer.kind === 'error' ? `${answer.code}${answer.definite ? '!' : '?'}` : 'ok';
    const name = `${what} ${outcome}`;
    this.outcomes.set(name, (this.outcomes.get(name) ?? 0) + 1);
    const stretch = Math.floor(atMs / STRETCH_MS);
    this.#perStretch[stretch] = (this.#perStretch[stretch] ?? 0) + 1;
    this.operations++;
  }

  /** Most operations that ended within so long, at any time. */
  mostWithin(ms: number): number {
    const stretches = Math.ceil(ms / STRETCH_MS) + 1;
    let [within, most] = [0, 0];
    for (let i = 0; i < this.#perStretch.length; i++) {
      within += (this.#perStretch[i] ?? 0) - (this.#perStretch[i - stretches] ?? 0);
      most = Math.max(most, within);
    }
    return most;
  }
}

function addTo<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
