/** A transaction *yields* to the blocked clients from which it would take something (`src/docs/notify.md`). Keys are stored keys in Latin-1. */
import { type Collection, isTypedCollection, type Value } from '../collections/collection.ts';
import { TRAITS } from '../collections/types.ts';
import type { KeyState } from '../ops/key-view.ts';
import type { Deadline } from './deadline.ts';

/** The blocked clients of all nodes. */
export interface Waiters {
  readonly isEmpty: boolean;
  /** Whether such a use of the key must follow its waiters. */
  precede(name: string, use: 'read' | 'write'): boolean;
  /** Resolves when they have what the keys hold for them, and within half of the timeout. Never rejects. */
  serveKeys(names: readonly string[], timeoutMs: number): Promise<unknown>;
}

/** What one run does to keys with waiters. */
export class WaitedWrites {
  /** The keys from which it may have taken something. */
  readonly taken = new Set<string>();
  /** A request has taken from a key to which an earlier request of the run had added. */
  hasOvertaken = false;
  readonly #waiters: Waiters;
  /** The first request that added to each key. */
  readonly #addedBy = new Map<string, number>();
  #request = 0;

  constructor(waiters: Waiters) {
    this.#waiters = waiters;
  }

  onNextRequest(): void {
    this.#request++;
  }

  onWrite(name: string, { value: before }: KeyState, { value: after }: KeyState, isSparing: boolean): void {
    if (!(mayServe(before) || mayServe(after)) || !this.#waiters.precede(name, 'write')) return;
    const addedBy = this.#addedBy.get(name) ?? this.#request;
    const takes = !isSparing && mayServe(before);
    if (takes) this.taken.add(name);
    if (takes && addedBy < this.#request) this.hasOvertaken = true;
    if (mayServe(after) && (!takes || after.size >= before.size)) this.#addedBy.set(name, addedBy);
  }
}

/** One transaction's yielding. It yields once for each key, because whatever arrives later is concurrent with it. */
export class Yielding {
  readonly waiters: Waiters;
  readonly #deadline: Deadline;
  readonly #seen = new Set<string>();
  readonly #due: string[] = [];

  constructor(waiters: Waiters, deadline: Deadline) {
    this.waiters = waiters;
    this.#deadline = deadline;
  }

  /** Whether a run must not count. If so, release the keys, {@link wait}, and run again. @param stateOf before the run. */
  rejects(taken: Iterable<string>, stateOf: (name: string) => KeyState | undefined): boolean {
    for (const name of taken) if (mayServe(stateOf(name)?.value)) this.#add(name, 'write');
    return this.#due.length > 0;
  }

  /** Yields without a run. */
  waitFor(names: Iterable<string>, use: 'read' | 'write'): Promise<unknown> | undefined {
    for (const name of names) this.#add(name, use);
    return this.wait();
  }

  wait(): Promise<unknown> | undefined {
    if (this.#due.length === 0) return undefined;
    return this.waiters.serveKeys(this.#due.splice(0), Math.max(1, this.#deadline.remainingMs));
  }

  #add(name: string, use: 'read' | 'write'): void {
    if (this.#seen.has(name) || !this.waiters.precede(name, use)) return;
    this.#seen.add(name);
    this.#due.push(name);
  }
}

function mayServe(value: Value | undefined): value is Collection {
  return isTypedCollection(value) && TRAITS[value.type].mayHaveWaiters;
}
