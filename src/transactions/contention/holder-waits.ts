/**
 * The waits of requests for a transaction that holds or has claimed their keys. A wait is ordinary at first, and counts against
 * the request's deadline. If it lasts, it becomes *long*: it ends when its client leaves, and has no deadline unless the client set
 * one or too many requests wait. The holder's own deadline bounds it then.
 */

import { assert, heldError, stoppingError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import type { Presence } from '../../scheduling/presence.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { Deadline } from '../deadline.ts';
import { WaitGraph } from './wait-graph.ts';

/** Below the time after which the library suspects a silent node, and a forwarding node its target. */
const LONG_MS = 250;
const LONG_ROUND_TRIPS = 8;
/** The measured memory that a wait adds to its request. A large request also counts as running. */
export const WAIT_BYTES = 3072;
/** The typical memory of a request with its wait: a GET has 8 KB, and a script on 14 keys has 19 KB. */
export const WAITING_REQUEST_BYTES = 12 * 1024;

export interface HolderWaitsOptions {
  readonly clock: Clock;
  readonly roundTrips: RoundTrips;
  readonly memory: MemoryBudget;
}

interface Wait {
  readonly key: Uint8Array | undefined;
  resolve(): void;
  reject(error: unknown): void;
}

export class HolderWaits {
  readonly graph: WaitGraph;
  readonly #options: HolderWaitsOptions;
  /** A promise cannot forget a callback, and may outlast any number of requests. */
  readonly #byPending = new WeakMap<Promise<unknown>, Set<Wait>>();
  readonly #long = new Set<Wait>();
  /** The connections that have an uncharged wait. */
  readonly #exempt = new Set<Presence>();
  #chargedBytes = 0;
  #isClosed = false;

  constructor(options: HolderWaitsOptions) {
    this.#options = options;
    this.graph = new WaitGraph(options.clock);
  }

  /** A wait is long after this time. */
  get longMs(): number {
    return this.#options.roundTrips.waitMs(LONG_MS, LONG_ROUND_TRIPS);
  }

  /**
   * Waits until the holder is out of the way. A deadline that was suspended starts afresh.
   * @param pending should be shared by all requests that wait for the same event.
   * @param key the key that it waits for. A writer names none, because the graph has its job.
   * @param onLong must give up whatever the request holds that others need, such as a turn.
   * @throws KvError, which is definite unless `pending` throws it.
   */
  async behind(
    pending: Promise<unknown>,
    deadline: Deadline,
    terms: RequestTerms,
    key?: Uint8Array,
    onLong?: () => void,
  ): Promise<void> {
    const { clock } = this.#options;
    const waits = this.#waitsFor(pending);
    if (terms.account?.presence.hasDropped === true) throw terms.account.presence.drop();
    const undo: (() => unknown)[] = [];
    let isOver = false;
    try {
      await new Promise<void>((resolve, reject) => {
        const wait = { key, resolve, reject };
        const lengthen = (): void => {
          if (isOver) return;
          if (this.#isClosed) return reject(stoppingError());
          if (terms.timeout === 'forwarded' || deadline.remainingMs <= 0) return reject(heldError());
          onLong?.();
          deadline.onLongWait?.();
          undo.push(...this.#lengthen(wait, deadline, terms));
        };
        // After a stall of this node, the holder's reply may be waiting in a socket.
        const ordinaryMs = Math.max(0, Math.min(this.longMs, deadline.remainingMs));
        const timer = clock.setTimer(ordinaryMs, () => clock.defer(lengthen));
        waits.add(wait);
        this.graph.requests.add(wait);
        undo.push(
          () => waits.delete(wait),
          () => this.graph.requests.delete(wait),
          () => clock.clearTimer(timer),
        );
      });
    } finally {
      isOver = true;
      for (const each of undo) each();
    }
  }

  /** For shutdown: the clients of long waits should try another node. */
  close(): void {
    this.#isClosed = true;
    for (const wait of this.#long) wait.reject(stoppingError());
  }

  #waitsFor(pending: Promise<unknown>): Set<Wait> {
    const known = this.#byPending.get(pending);
    if (known !== undefined) return known;
    const waits = new Set<Wait>();
    const endAll = (end: (wait: Wait) => void): void => {
      this.#byPending.delete(pending);
      waits.forEach(end);
    };
    this.#byPending.set(pending, waits);
    pending.then(
      () => endAll((wait) => wait.resolve()),
      (error: unknown) => endAll((wait) => wait.reject(error)),
    );
    return waits;
  }

  /** @returns what to undo when the wait ends. */
  #lengthen(wait: Wait, deadline: Deadline, terms: RequestTerms): (() => unknown)[] {
    const { clock } = this.#options;
    this.#long.add(wait);
    const undo: (() => unknown)[] = [() => this.#long.delete(wait)];
    const presence = terms.account?.presence;
    const release = terms.counts('held key') ? undefined : this.#reserve(presence);
    if (release !== undefined) undo.push(deadline.suspend(), release);
    else undo.push(deadline.whenPassed(() => clock.defer(() => wait.reject(heldError()))));
    if (presence !== undefined) undo.push(presence.continueWait(clock, this.longMs, wait.reject));
    return undo;
  }

  /**
   * One wait of each connection is exempt from the budget, like any small request. A timeout would free little, because a worker
   * sends its request again, and a charge would stall the requests for other keys. The budget's size still limits their number.
   * @returns a function that releases the room, or undefined if there is none.
   */
  #reserve(presence: Presence | undefined): (() => unknown) | undefined {
    const { ledger } = this.#options.memory;
    const mayExempt = this.#exempt.size < ledger.limitBytes / WAITING_REQUEST_BYTES;
    if (mayExempt && presence !== undefined && !this.#exempt.has(presence)) {
      this.#exempt.add(presence);
      return () => this.#exempt.delete(presence);
    }
    // Blocked commands share this part of the budget, and keep as much room as these waits take.
    if (!ledger.mayBlock(this.#chargedBytes + 2 * WAIT_BYTES)) return undefined;
    this.#charge(WAIT_BYTES);
    return () => this.#charge(-WAIT_BYTES);
  }

  #charge(bytes: number): void {
    this.#chargedBytes += bytes;
    assert(this.#chargedBytes >= 0, 'a wait returns its memory once');
    this.#options.memory.addBlocked(bytes);
  }
}
