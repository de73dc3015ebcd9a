/**
 * Collects a session's one-key commands, and runs them so that they take effect in the order added, for observers on any node
 * (`src/docs/groups.md`). The object is reused, one run at a time. Start a run only when the session's earlier commands have ended, and start
 * nothing else until it has.
 *
 * Each method that adds an item copies its key and value. It returns false, without any effect, if the group is full or the command must run
 * as a request of its own. That request then waits, or reports the error.
 */
import { assert } from '../../base/errors.ts';
import type { GroupPlan } from '../../replication/groups/group-plan.ts';
import type { Groups } from '../../replication/groups/groups.ts';
import type { Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { CallResponder } from '../call-context.ts';
import type { FaultBoundary } from '../fault-boundary.ts';

export type GroupedCommand = 'get' | 'set' | 'delete';

/** What a group needs of its session. */
export interface GroupSession {
  readonly groups: Groups;
  readonly faults: FaultBoundary;
  /** The stored key, if the session lets the command run now. Valid until the next call. */
  admit(
    command: GroupedCommand,
    key: KeyRef,
    valueBytes: number,
    responder: CallResponder,
  ): KeyRef | undefined;
  /** The receiver of exactly one result. */
  receiverOf(responder: Responder, key: KeyRef): Responder;
}

export class Group {
  readonly #session: GroupSession;
  /** Undefined while the group is empty, so that an idle session keeps no memory. */
  #plan: GroupPlan | undefined;
  #isRunning = false;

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

  #admit(
    command: GroupedCommand,
    given: KeyRef,
    valueBytes: number,
    responder: CallResponder,
  ): KeyRef | undefined {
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
    this.#plan = undefined;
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
    this.#plan = undefined;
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
