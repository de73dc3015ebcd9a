/**
 * Collects a session's one-key commands, and runs them so that they take effect in the order added, for observers on any node
 * (`src/docs/groups.md`). The object is reused, one run at a time. Start a run only when the session's earlier commands have ended, and start
 * nothing else until it has.
 *
 * Each method that adds an item copies its key and value. It returns false, without any effect, if the group is full or the command must run
 * as a request of its own. That request then waits, or reports the error.
 */
import { assert, definite } from '../../base/errors.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import { accessOf, type Operation, type ResultOf } from '../../ops/table.ts';
import type { GroupPlan } from '../../replication/groups/group-plan.ts';
import type { Groups } from '../../replication/groups/groups.ts';
import { GROUP_BYTES_MAX } from '../../replication/groups/limits.ts';
import type { Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { CallContext, CallResponder } from '../call-context.ts';
import { mayDelete } from '../execution/delete-results.ts';
import type { Executed, Execution, Executor } from '../execution/executor.ts';
import type { FaultBoundary } from '../fault-boundary.ts';
import { type KeyObserver, observedOperation } from '../observer/observed.ts';

export type GroupedCommand = 'get' | 'set' | 'delete' | Operation;

/** No client sees this error: the operation runs again, in a later group or alone. */
const RESULTS_TOO_LARGE = definite('TOO_LARGE', 'the results of the group are too large');

/** Bounds the results of a group's writes, which wait in memory without a reservation. */
class ResultLimit {
  #bytes = 0;

  cover(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > GROUP_BYTES_MAX) throw RESULTS_TOO_LARGE;
  }

  mayRetry(): boolean {
    return false;
  }
}

type Caller = Pick<CallResponder, 'database' | 'terms'>;

/** What a group needs of its session. */
export interface GroupSession {
  readonly groups: Groups;
  readonly executor: Executor;
  readonly faults: FaultBoundary;
  observer(): KeyObserver | undefined;
  /** The stored key, if the session lets the command run now. Valid until the next call. */
  admit(command: GroupedCommand, key: KeyRef, valueBytes: number, responder: Caller): KeyRef | undefined;
  /** The receiver of exactly one result. */
  receiverOf(responder: Responder, key: KeyRef, isDelete?: boolean): Responder;
  /** Counts the key as deleted once the operation has deleted it. */
  countDelete(name: string, operation: Operation, executing: Promise<Executed>): void;
}

export class Group {
  readonly #session: GroupSession;
  /** Undefined while the group is empty, so that an idle session keeps no memory. */
  #plan: GroupPlan | undefined;
  #isRunning = false;
  #results: ResultLimit | undefined;

  constructor(session: GroupSession) {
    this.#session = session;
  }

  /** The items that have been added since the last run. */
  get size(): number {
    return this.#plan?.size ?? 0;
  }

  /** The result is never an intent, an expired record or a paged string. */
  get(given: KeyRef, responder: CallResponder): boolean {
    const key = this.#admit('get', given, 0, responder);
    if (key !== undefined) this.#plan!.addGet(key, responder);
    return key !== undefined;
  }

  /** @param expiryMs milliseconds since 1970, 0 for none. */
  put(
    given: KeyRef,
    value: Uint8Array,
    start: number,
    length: number,
    expiryMs: number,
    responder: CallResponder,
  ): boolean {
    const key = this.#admit('set', given, length, responder);
    if (key !== undefined) this.#plan!.addSet(key, value, start, length, expiryMs, responder);
    return key !== undefined;
  }

  /** Of concurrent deletes, exactly one reports that the key existed. */
  delete(given: KeyRef, responder: CallResponder): boolean {
    const key = this.#admit('delete', given, 0, responder);
    if (key !== undefined) this.#plan!.addDelete(key, responder);
    return key !== undefined;
  }

  /**
   * Adds any operation of the table, which must not change afterwards. One on a paged value ends the prefix.
   * @returns undefined if it was not added. The promise never settles if the prefix ends before the operation, and may otherwise
   *   settle after the run has ended.
   */
  execute<O extends Operation>(
    given: KeyRef,
    operation: O,
    context: CallContext,
  ): Promise<Executed<ResultOf<O>>> | undefined {
    const isRead = accessOf(operation) === 'read';
    const key = this.#admit(operation, given, isRead ? 0 : encodedBytesMax(operation), context);
    if (key === undefined) return undefined;
    const plan = this.#plan!;
    const { terms } = context;
    if (isRead)
      return this.#session.executor.reads.withReader(key.id(), operation, terms, (reader) =>
        plan.addGet(key, reader, true),
      );
    const observer = this.#session.observer();
    const add = (more?: Pick<Execution, 'onApplied'>) =>
      this.#addWrite(key, operation, { terms, timeoutMs: 0, ...more }) as Promise<Executed<ResultOf<O>>>;
    if (observer === undefined) return add();
    plan.needsOwnVersions = true;
    return observedOperation(observer, key.id(), operation, add);
  }

  #addWrite(key: KeyRef, operation: Operation, execution: Execution): Promise<Executed> {
    this.#results ??= new ResultLimit();
    const memory = this.#results;
    const executing = new Promise<Executed>((resolve, reject) => {
      const write = this.#session.executor.groupedWrite(key, operation, execution, {
        memory,
        resolve,
        reject,
      });
      this.#plan!.addOperation(key, write);
    });
    if (mayDelete(operation)) this.#session.countDelete(key.id(), operation, executing);
    return executing;
  }

  #admit(command: GroupedCommand, given: KeyRef, valueBytes: number, responder: Caller): KeyRef | undefined {
    assert(!this.#isRunning, 'a running group takes no items');
    const { groups } = this.#session;
    const key = this.#session.admit(command, given, valueBytes, responder);
    if (key === undefined || !groups.admits(key, responder.terms, command === 'set')) return undefined;
    this.#plan ??= groups.newPlan();
    if (this.#plan.hasRoomFor(key, valueBytes)) return key;
    if (this.#plan.size === 0) this.clear();
    return undefined;
  }

  /** Forgets the items without running them. */
  clear(): void {
    if (this.#plan !== undefined) this.#session.groups.discard(this.#plan);
    this.#plan = this.#results = undefined;
  }

  /**
   * Runs a prefix of the items, which may be empty. Each item in it gets exactly one result, in order. The others get none, and have had no effect.
   * If the outcome is unknown, the writes get an indefinite error and the reads a definite one.
   * @param onEnd called after the results with their number, and never during this call. It may fill the group and run it again.
   */
  run(onEnd: (taken: number) => void): void {
    const session = this.#session;
    const plan = this.#plan;
    assert(plan !== undefined, 'a group that runs has items');
    this.#plan = this.#results = undefined;
    this.#isRunning = true;
    session.groups.run(plan, {
      receiverOf: session.receiverOf,
      onEnd: (taken) => {
        this.#isRunning = false;
        session.faults.run(() => onEnd(taken));
      },
    });
  }
}
