/** Gives the items of a group's prefix their results, keyspace events and metrics, in the order sent. */
import { latin1 } from '../../base/bytes.ts';
import { type EventOnKey, eventsOfWrite, onKey, withExpiry } from '../../ops/key-events.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import {
  hasExpiry,
  recordKeptVersion,
  recordNodeIn,
  recordTimeIn,
  recordVersion,
} from '../../version/record.ts';
import type { RequestContext } from '../coordinator/request.ts';
import type { Responder } from '../peer.ts';
import type { GroupItem, GroupPlan } from './group-plan.ts';

/** The caller of a group. */
export interface GroupCaller {
  /** The receiver of one item's result. It is taken only for the items of the prefix, just before each result. */
  receiverOf(responder: Responder, key: KeyRef, isDelete?: boolean): Responder;
  /** The first `taken` items have had their results. The others have had no effect. */
  onEnd(taken: number): void;
}

const UNKNOWN = 'too few replicas have confirmed the pipelined commands';

export class GroupResults {
  readonly #context: RequestContext;
  readonly #plan: GroupPlan;
  readonly #prefix: readonly GroupItem[];
  readonly #caller: GroupCaller;

  constructor(context: RequestContext, plan: GroupPlan, length: number, caller: GroupCaller) {
    this.#context = context;
    this.#plan = plan;
    this.#prefix = plan.items.slice(0, length);
    this.#caller = caller;
  }

  /** @returns what the results must wait for, so that the events of a later write cannot overtake these. */
  publishEvents(): Promise<unknown> | undefined {
    const events = this.#context.events && this.#prefix.flatMap((item) => this.#eventsOf(item));
    return events === undefined || events.length === 0 ? undefined : this.#context.events!.publish(events);
  }

  #eventsOf({ kind, key, record, existed, operation, error }: GroupItem): EventOnKey[] {
    if (kind === 'get') return [];
    if (kind === 'execute')
      return error === undefined ? onKey(latin1(key.ref.key()), operation!.takeEvents?.() ?? []) : [];
    const { bytes, start } = this.#plan.sliceOf(record);
    const own = withExpiry('set', hasExpiry(bytes, start));
    return onKey(latin1(key.ref.key()), eventsOfWrite(existed, kind === 'set', own));
  }

  succeed(elapsedMs: number): void {
    const { meter, counters } = this.#context;
    for (const item of this.#prefix) {
      const { kind, key, existed } = item;
      if (kind === 'execute') {
        this.#answerOperation(item);
        continue;
      }
      const receiver = this.#caller.receiverOf(item.responder!, key.ref, kind === 'delete');
      meter.onSuccess(
        meter.operations[kind],
        receiver,
        key.ref,
        kind === 'get' && !existed,
        elapsedMs,
        elapsedMs,
      );
      const { bytes, view, start, length } = this.#plan.sliceOf(kind === 'get' ? item.found : item.record);
      if (kind === 'get') counters.reads++;
      else counters.writes++;
      if (kind === 'get') receiver.onRead(0, bytes, start, length);
      // Like any exact delete, this one may have written nothing, and so has no version.
      else if (kind === 'delete') receiver.onWritten(0, 0, 0, existed);
      else receiver.onWritten(0, recordTimeIn(view, start), recordNodeIn(view, start), existed);
    }
  }

  #answerOperation({ operation, error, key, record, found }: GroupItem): void {
    if (error !== undefined) return operation!.onError(error.code, error.message, true);
    const after = record.length > 0 ? record : found;
    const { bytes, start } = this.#plan.sliceOf(after);
    const version =
      after === key.stored
        ? { time: key.grants.time, node: key.grants.node }
        : (recordKeptVersion(bytes, start) ?? recordVersion(bytes, start));
    operation!.onDone(version, false);
  }

  /** The outcome is unknown. */
  fail(elapsedMs: number): void {
    const { meter, counters, events } = this.#context;
    events?.onLoss(this.#prefix.filter(({ kind }) => kind !== 'get').map(({ key }) => latin1(key.ref.key())));
    for (const { kind, key, responder, operation: atomic } of this.#prefix) {
      if (kind === 'execute') {
        atomic!.onError('QUORUM_UNAVAILABLE', UNKNOWN, false);
        continue;
      }
      const receiver = this.#caller.receiverOf(responder!, key.ref);
      const operation = meter.operations[kind];
      counters.failures++;
      meter.onError(operation, receiver.terms.origin, 'QUORUM_UNAVAILABLE', kind === 'get');
      operation.durations.record(elapsedMs);
      receiver.onElapsed?.(elapsedMs, kind, key.ref);
      receiver.onError(0, 'QUORUM_UNAVAILABLE', UNKNOWN, kind === 'get');
    }
  }
}
