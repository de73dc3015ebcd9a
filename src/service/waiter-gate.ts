/**
 * Puts one session's single-key requests behind the waiters of their keys, and keeps its writes to such a key in order.
 * It also keeps its requests behind a delete, which takes a round more than they may.
 */

import { copyBytes } from '../base/bytes.ts';
import { isSparing } from '../ops/sparing-writes.ts';
import type { Operation } from '../ops/table.ts';
import type { Clock } from '../ports/clock.ts';
import type { KeyRef } from '../ring/key-ref.ts';
import type { Body } from '../wire/body.ts';
import type { WaiterBarriers } from './waiter-barriers.ts';
import { NO_INTEREST, TAKING, tagOf } from './waiter-barriers.ts';

/** The session's writes to one key that have not ended. */
interface Writes {
  count: number;
  /** The next one starts when this resolves. */
  start?: Promise<unknown> | undefined;
  /** The end of the last one that may add to the key. */
  added?: Promise<unknown>;
  /** One of them is a delete, which reads follow too. */
  hasDelete?: boolean;
  /** Set if the last of them is a delete. */
  lastDelete?: { readonly start: Promise<unknown> | undefined } | undefined;
}

export class WaiterGate {
  readonly #barriers: WaiterBarriers;
  readonly #clock: Clock;
  /** By tag. Never empty. */
  #writes: Map<number, Writes> | undefined;
  #lastAddedTag = -1;

  constructor(barriers: WaiterBarriers, clock: Clock) {
    this.#barriers = barriers;
    this.#clock = clock;
  }

  /** No request has to wait. */
  get isOpen(): boolean {
    return this.#writes === undefined && this.#barriers.isEmpty;
  }

  holdsRead(key: KeyRef): boolean {
    return !this.isOpen && this.#holdsRead(tagOf(key.hashLo));
  }

  holdsWrite(key: KeyRef): boolean {
    return !this.isOpen && this.#holdsWrite(tagOf(key.hashLo));
  }

  beforeRead(key: KeyRef, timeoutMs: number): Promise<unknown> {
    return this.#beforeRead(tagOf(key.hashLo), timeoutMs);
  }

  /**
   * Calls `start` when a delete may start. The later requests on its key start when it has ended, except for the deletes that follow it
   * directly, so that a busy key's deletes still share their rounds.
   * @param start must not reject.
   */
  delete(key: KeyRef, timeoutMs: number, start: () => Promise<void>): void {
    const tag = tagOf(key.hashLo);
    const follows = this.#followsWaiters(tag);
    const earlier = this.#writes?.get(tag);
    const earlierEnd = earlier?.start;
    if (earlier?.lastDelete !== undefined) earlier.start = earlier.lastDelete.start;
    const ended = this.#write(tag, { follows, adds: false, timeoutMs }, start);
    const writes = this.#writes!.get(tag)!;
    writes.hasDelete = true;
    writes.lastDelete = { start: writes.start };
    writes.start = earlierEnd?.then(() => ended) ?? ended;
  }

  /** Calls `start` when a plain write may start. */
  put(key: KeyRef, timeoutMs: number, start: () => Promise<void>): Promise<void> {
    if (!this.holdsWrite(key)) return start();
    const tag = tagOf(key.hashLo);
    return this.#write(tag, { follows: this.#followsWaiters(tag), adds: false, timeoutMs }, start);
  }

  /** Calls `start` when the operation may start. A pipeline's batch may be cut short. @param given it is copied. */
  execute<O extends Operation, R>(
    given: Uint8Array,
    whole: O,
    { isRead, timeoutMs }: { readonly isRead: boolean; readonly timeoutMs: number },
    start: (key: Uint8Array, operation: O) => Promise<R>,
  ): Promise<R> {
    const tag = this.#barriers.tagOf(given);
    const isTaken = this.#barriers.interestIn(tag) === TAKING;
    if (!(isRead ? this.#holdsRead(tag) : this.#holdsWrite(tag))) return start(given, whole);
    const key = copyBytes(given);
    if (isRead) return this.#beforeRead(tag, timeoutMs).then(() => start(key, whole));
    const { operation, follows, adds } = planOf(whole, isTaken, this.#clock.wallMs());
    if (adds) this.#lastAddedTag = tag;
    return this.#write(tag, { follows: follows && this.#followsWaiters(tag), adds, timeoutMs }, () =>
      start(key, operation as O),
    );
  }

  /** For a request that changes all keys. Undefined if it may start at once. */
  beforeAllKeys(): Promise<unknown> | undefined {
    return this.isOpen ? undefined : this.#barriers.serveAllKeys();
  }

  /** A client that adds to a key and then blocks on it must not get its own element ahead of the waiters of other nodes. */
  beforeBlocking(key: Uint8Array): Promise<unknown> | undefined {
    const tag = this.#lastAddedTag;
    if (tag < 0 || tag !== this.#barriers.tagOf(key)) return undefined;
    this.#lastAddedTag = -1;
    return this.#barriers.serveOnPeers(tag);
  }

  #holdsRead(tag: number): boolean {
    return this.#barriers.interestIn(tag) === TAKING || this.#writes?.get(tag)?.hasDelete === true;
  }

  #holdsWrite(tag: number): boolean {
    return this.#hasWaiters(tag) || this.#writes?.has(tag) === true;
  }

  #hasWaiters(tag: number): boolean {
    return this.#barriers.interestIn(tag) !== NO_INTEREST;
  }

  /** A write that is held only by a delete needs no barrier. */
  #followsWaiters(tag: number): boolean {
    const writes = this.#writes?.get(tag);
    return this.#hasWaiters(tag) || (writes !== undefined && writes.hasDelete !== true);
  }

  #beforeRead(tag: number, timeoutMs: number): Promise<unknown> {
    const writes = this.#writes?.get(tag);
    const deleted = writes?.hasDelete === true ? writes.start : undefined;
    if (this.#barriers.interestIn(tag) !== TAKING) return deleted!;
    const served = this.#barriers.serve(tag, timeoutMs);
    return deleted?.then(() => served) ?? served;
  }

  #write<R>(
    tag: number,
    { follows, adds, timeoutMs }: { follows: boolean; adds: boolean; timeoutMs: number },
    start: () => Promise<R>,
  ): Promise<R> {
    this.#writes ??= new Map();
    const all = this.#writes;
    const writes = all.get(tag) ?? { count: 0 };
    all.set(tag, writes);
    writes.count++;
    writes.lastDelete = undefined;
    if (follows) {
      const served = this.#barriers.serve(tag, timeoutMs, writes.added);
      writes.start = writes.start?.then(() => served) ?? served;
    }
    const result = writes.start?.then(start) ?? start();
    const end = (): void => {
      if (--writes.count === 0) all.delete(tag);
      if (all.size === 0) this.#writes = undefined;
    };
    const ended = result.then(end, end);
    if (adds) writes.added = ended;
    return result;
  }
}

/**
 * Whether a write must follow the waiters, and whether it may add to the key. A sequence that may end early does so before a step
 * that must follow an addition.
 * @param isTaken the waiters change the key, so reads follow them too.
 */
function planOf(operation: Operation, isTaken: boolean, nowMs: number) {
  const steps: readonly Body[] = operation.op === 'sequence' ? operation.operations : [operation];
  let [follows, adds] = [false, false];
  for (const [i, step] of steps.entries()) {
    const isRead = step.op === 'readCollection' || step.op === 'describe' || step.op === 'get';
    if (isRead ? !isTaken : isSparing(step, nowMs)) adds ||= !isRead && step.command !== 'xack';
    else if (adds && operation.op === 'sequence' && operation.answerBytesMax !== undefined)
      return { operation: { ...operation, operations: steps.slice(0, i) }, follows, adds };
    else follows = true;
  }
  return { operation, follows, adds };
}
