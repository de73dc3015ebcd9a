/** Puts one session's single-key requests behind the waiters of their keys, and keeps its writes to such a key in order. */
import { copyBytes } from '../../base/bytes.js';
import { isSparing } from '../../ops/sparing-writes.js';
import { accessOf, type Operation } from '../../ops/table.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { Body } from '../../wire/body.js';
import type { Barriers } from './barriers.js';
import { NO_INTEREST, TAKING, tagOf } from './rpcs.js';

/** The session's writes to one key that have not ended. */
interface Writes {
  count: number;
  /** The last of them starts when this resolves. */
  start?: Promise<unknown>;
  /** The end of the last one that may add to the key. */
  added?: Promise<unknown>;
}

export class WaiterGate {
  readonly #barriers: Barriers;
  readonly #clock: Clock;
  /** By tag. Never empty. */
  #writes: Map<number, Writes> | undefined;
  #lastAddedTag = -1;

  constructor(barriers: Barriers, clock: Clock) {
    this.#barriers = barriers;
    this.#clock = clock;
  }

  /** No request has to wait. */
  get isOpen(): boolean {
    return this.#writes === undefined && this.#barriers.isEmpty;
  }

  holdsRead(key: KeyRef): boolean {
    return !this.#barriers.isEmpty && this.#barriers.interestIn(tagOf(key.hashLo)) === TAKING;
  }

  holdsWrite(key: KeyRef): boolean {
    return !this.isOpen && this.#holdsWrite(tagOf(key.hashLo));
  }

  beforeRead(key: KeyRef, timeoutMs: number): Promise<unknown> {
    return this.#barriers.serve(tagOf(key.hashLo), timeoutMs);
  }

  /** Calls `start` when a plain write may start. */
  put(key: KeyRef, timeoutMs: number, start: () => Promise<void>): Promise<void> {
    if (!this.holdsWrite(key)) return start();
    return this.#write(tagOf(key.hashLo), { follows: true, adds: false, timeoutMs }, start);
  }

  /** Calls `start` when the operation may start. A pipeline's batch may be cut short. @param given it is copied. */
  execute<O extends Operation, R>(
    given: Uint8Array,
    whole: O,
    timeoutMs: number,
    start: (key: Uint8Array, operation: O) => Promise<R>,
  ): Promise<R> {
    const tag = this.#barriers.tagOf(given);
    const isRead = accessOf(whole) === 'read';
    const isTaken = this.#barriers.interestIn(tag) === TAKING;
    if (!(isRead ? isTaken : this.#holdsWrite(tag))) return start(given, whole);
    const key = copyBytes(given);
    if (isRead) return this.#barriers.serve(tag, timeoutMs).then(() => start(key, whole));
    const { operation, follows, adds } = planOf(whole, isTaken, this.#clock.wallMs());
    if (adds) this.#lastAddedTag = tag;
    return this.#write(tag, { follows, adds, timeoutMs }, () => start(key, operation as O));
  }

  /** A client that adds to a key and then blocks on it must not get its own element ahead of the waiters of other nodes. */
  beforeBlocking(key: Uint8Array): Promise<unknown> | undefined {
    const tag = this.#lastAddedTag;
    if (tag < 0 || tag !== this.#barriers.tagOf(key)) return undefined;
    this.#lastAddedTag = -1;
    return this.#barriers.serveOnPeers(tag);
  }

  #holdsWrite(tag: number): boolean {
    return this.#barriers.interestIn(tag) !== NO_INTEREST || this.#writes?.has(tag) === true;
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
