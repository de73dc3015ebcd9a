/**
 * Atomic operations on one key that take effect together: applied in order, and written as one record. Each has its own deadline and its
 * own reply. Operations with request ids are checked against the record's receipts, and leave receipts of their own.
 */

import { copyBytes } from '../../base/bytes.ts';
import { type ErrorCode, KvError } from '../../base/errors.ts';
import { isPaged } from '../../collections/collection.ts';
import { PagesMissing } from '../../collections/tree/page-source.ts';
import { areFieldsDue, nextFieldMs } from '../../ops/field-expiry.ts';
import type { KeyEvent } from '../../ops/key-events.ts';
import {
  type FoundKey,
  fillsProposal,
  type KeyState,
  KeyView,
  provisionalBytes,
} from '../../ops/key-view.ts';
import { NODE_TERMS } from '../../scheduling/request-terms.ts';
import { SHORT_RESERVATION } from '../../scheduling/result-memory.ts';
import { POSTPONED, type Ticket, TOO_LONG, type WorkBudget } from '../../scheduling/work-budget.ts';
import { exceedsBound, TOO_LATE } from '../../version/time-bound.ts';
import { isSameVersion, type Version } from '../../version/version.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import type { RequestId } from '../../wire/request-id.ts';
import type { Responder } from '../peer.ts';
import { FieldExpiry } from './due-fields.ts';
import { type AtomicOperation, GAVE_UP } from './operation.ts';
import { FAILED, REPLIED, REPLY_DROPPED, type Receipt } from './receipts/receipt-codec.ts';
import type { ReceiptTable } from './receipts/receipt-table.ts';

export interface WaitingOperation {
  readonly operation: AtomicOperation;
  /** Monotonic. */
  readonly deadlineMs: number;
  /** Set once it has given way to an expiry. It ignores later deadlines of fields, which could otherwise starve it. */
  fieldCutoffMs?: number;
}

/** The queue that a batch came from. */
export interface BatchOwner {
  readonly work: WorkBudget;
  readonly ticket: Ticket;
  /** The operation did not run, because the work budget or the batch had no room. The owner now answers it. */
  onPostponed(waiting: WaitingOperation): void;
  /** The batch has learned the size of the record that it reads or writes. */
  onResize(bytes: number): void;
  /** The operation did not run, because the key holds this intent. The owner now answers it. */
  onIntent(waiting: WaitingOperation, intent: Uint8Array): void;
  /** Moves the deadlines of the operations whose clients have set no timeout. @returns whether there is one. */
  extend(waiting: readonly WaitingOperation[], untilMs: number): boolean;
  /** All operations have been answered. */
  onEnd(hasSucceeded: boolean): void;
}

/** The inputs of one run of the batch. */
export interface Step {
  /** The base record's state. */
  readonly found: FoundKey;
  /** The base record's version, which a kept version hides from `found`. */
  readonly base: Version;
  /** The base record's receipts. */
  readonly receipts: ReceiptTable;
  /** The version of the record that the run writes, if it writes one. */
  readonly next: Version;
  readonly nowMs: number;
  /** The error for a change that the replicas have no room for. Absent while none of them is short of space. */
  readonly noRoom?: ((before: KeyState, after: KeyState) => KvError | undefined) | undefined;
  readonly pages: StepPages;
}

export interface StepPages {
  /** The same state. If it holds a paged collection, that reads the pages of the batch. @throws KvError if it cannot be stored. */
  bind<State extends KeyState>(state: State): State;
}

/** A run that lacked pages. Its step is spoiled, because it has added receipts. */
export class VoidRun {
  /** The first operation that lacked pages. The later ones ran without its effect, only to find theirs. */
  readonly operation: AtomicOperation;
  readonly missing: PagesMissing[] = [];

  constructor(operation: AtomicOperation) {
    this.operation = operation;
  }
}

/** How an operation is answered in place of `onDone`. */
type OtherReply = (operation: AtomicOperation) => void;

type Attempted = KeyState | KvError | PagesMissing | typeof POSTPONED | undefined;

const NO_BYTES = new Uint8Array(0);
export const OVERDUE = 'the atomic operation timed out';

export class AtomicBatch implements Responder {
  readonly terms = NODE_TERMS;
  /** The operations that have not been answered. */
  #waiting: readonly WaitingOperation[];
  /** Operations that the last run failed, refused, blocked, or found a receipt for. */
  #otherReplies: Map<AtomicOperation, OtherReply> | undefined;
  /** The inputs of the last run, if it was long and changed nothing. */
  #unchanged: { readonly base: Version; readonly waiting: readonly WaitingOperation[] } | undefined;
  /** The inputs of the last void run on a hash with deadlines. */
  #voided: Pick<Step, 'base' | 'nowMs'> | undefined;
  /** The events of the fields that the last run has expired. */
  fieldEvents: readonly KeyEvent[] | undefined;
  readonly owner: BatchOwner;

  constructor(waiting: readonly WaitingOperation[], owner: BatchOwner) {
    this.#waiting = waiting;
    this.owner = owner;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** The shortest time that one of its operations has waited in a gateway. */
  get waitedMs(): number {
    let waitedMs = this.#waiting[0]?.operation.terms.waitedMs ?? 0;
    for (const { operation } of this.#waiting) waitedMs = Math.min(waitedMs, operation.terms.waitedMs);
    return waitedMs;
  }

  /** Whether an operation has told its caller the version that it found. */
  get exposesFoundVersion(): boolean {
    return this.#waiting.some(({ operation }) => operation.wantsFoundVersion === true);
  }

  get ignoresLag(): boolean {
    for (const { operation } of this.#waiting) if (operation.ignoresLag !== true) return false;
    return true;
  }

  get isBounded(): boolean {
    return this.#waiting.some(({ operation }) => operation.timeMax !== undefined);
  }

  /** The record must be written at or above this time, so that whatever replaces it has a horizon that covers these requests. */
  highestStamp(): number {
    let stamp = 0;
    for (const { operation } of this.#waiting) stamp = Math.max(stamp, operation.request?.stamp ?? 0);
    return stamp;
  }

  /**
   * Applies the operations in order. No reply is sent before the base, or the record written from it, is committed.
   * @returns the state to write; undefined if neither the value nor the receipts have changed.
   */
  run(given: Step): KeyState | VoidRun | undefined {
    const step = this.#resumed(given);
    if (this.#hasRunOn(step)) return undefined;
    const { counters, trialSteps } = this.owner.work;
    const before = counters.steps;
    const changed = this.#runAll(step);
    if (changed instanceof VoidRun && nextFieldMs(step.found) > 0)
      this.#voided = { base: step.base, nowMs: step.nowMs };
    const isKept = changed === undefined && counters.steps - before > trialSteps;
    this.#unchanged = isKept ? { base: step.base, waiting: this.#waiting } : undefined;
    return changed;
  }

  /** A void run repeats at its own time. The time selects the pages of a hash's deadlines, so a later one could miss others for ever. */
  #resumed(step: Step): Step {
    const last = this.#voided;
    if (last === undefined || !isSameVersion(last.base, step.base)) return step;
    return { ...step, nowMs: Math.min(last.nowMs, step.nowMs) };
  }

  /**
   * The fast path cannot confirm a run that changes nothing, so a prepare round follows it. If that finds the same value, the run
   * stands. Repeating it would double its cost, and the work budget might postpone the repetition every time.
   */
  #hasRunOn({ base, found }: Step): boolean {
    const last = this.#unchanged;
    if (last?.waiting !== this.#waiting || last.base.time !== base.time || last.base.node !== base.node)
      return false;
    return found.value !== undefined && found.expiryMs === 0 && found.isProvisional !== true;
  }

  #runAll(step: Step): KeyState | VoidRun | undefined {
    this.#otherReplies = undefined;
    this.fieldEvents = undefined;
    let isCut = false;
    let voided: VoidRun | undefined;
    const view = new KeyView(step.pages.bind(step.found), step.next);
    let intent: { readonly found: FoundKey; readonly copy: Uint8Array } | undefined;
    for (const waiting of this.#waiting) {
      const { operation } = waiting;
      const { request } = operation;
      if (request !== undefined && !this.#mayRun(operation, request, step)) continue;
      const { found } = view;
      if (found.isProvisional === true && operation.seesIntents !== true) {
        if (intent?.found !== found) intent = { found, copy: copyBytes(provisionalBytes(found)) };
        const { copy } = intent;
        operation.place?.onDisplaced();
        this.#replyOtherwise(operation, () => this.owner.onIntent(waiting, copy));
        continue;
      }
      // It leaves no receipt even as a retry, because its client sends it again with the same id.
      if (operation.place?.takeTurn() === false) {
        this.#replyOtherwise(operation, skip);
        continue;
      }
      isCut ||= mustEndBefore(operation, view.changed);
      const result = isCut ? POSTPONED : this.#expireAndAttempt(waiting, view, step);
      if (result === POSTPONED) {
        isCut = true;
        this.#replyOtherwise(operation, () => this.owner.onPostponed(waiting));
        continue;
      }
      if (result instanceof PagesMissing) {
        voided ??= new VoidRun(operation);
        voided.missing.push(result);
      } else if (voided !== undefined || this.#keepsOrder(operation, result, step))
        this.#record(operation, result, view, step);
    }
    return voided ?? view.changed;
  }

  /**
   * If the expiry fails or must wait, so does the operation. Hidden fields alone cause no write, or no condition on the version could
   * hold until all were purged.
   */
  #expireAndAttempt(waiting: WaitingOperation, view: KeyView, step: Step): Attempted {
    const { operation, fieldCutoffMs = step.nowMs } = waiting;
    if (operation.seesIntents !== true && areFieldsDue(view.found, fieldCutoffMs)) {
      const expiry = new FieldExpiry(fieldCutoffMs, step.noRoom !== undefined);
      const state = attempt(expiry, view.found, step, this.owner);
      if (state === POSTPONED || state instanceof PagesMissing || state instanceof KvError) return state;
      view.write(state);
      this.fieldEvents = [...(this.fieldEvents ?? []), ...expiry.events];
      // The expiry commits alone, or the state that the operation finds would share its version with the next.
      if (operation.wantsFoundVersion === true) {
        waiting.fieldCutoffMs = fieldCutoffMs;
        return POSTPONED;
      }
    }
    const result = attempt(operation, view.found, step, this.owner);
    return result === undefined && lacksRoom(operation, step) ? GAVE_UP : result;
  }

  /**
   * An earlier operation of the round that has no receipt would run again if its reply were lost, so nothing may be written behind it.
   * @returns false if the operation is skipped.
   */
  #keepsOrder(operation: AtomicOperation, result: KeyState | KvError | undefined, step: Step): boolean {
    const { place, request } = operation;
    if (place === undefined) return true;
    const isFailure = result instanceof KvError;
    // Its client may send it again as a transaction.
    if (isFailure && result.code === 'TOO_LARGE' && result !== SHORT_RESERVATION) place.onFailed();
    const writes = this.needsReceipt(request!, !isFailure && result !== undefined);
    if (!writes || followsReceipt(operation, step)) return true;
    place.onSkipped();
    this.#replyOtherwise(operation, skip);
    return false;
  }

  #record(
    operation: AtomicOperation,
    result: KeyState | KvError | undefined,
    view: KeyView,
    step: Step,
  ): void {
    const { request } = operation;
    const isFailure = result instanceof KvError;
    if (isFailure)
      this.#replyOtherwise(operation, () => operation.onError(result.code, result.message, true));
    else view.write(result);
    if (request === undefined) return;
    const isNeeded = this.needsReceipt(request, !isFailure && result !== undefined);
    // If the batch writes anyway, a receipt for an operation that changes nothing lets the next one of its round write.
    const mayBeWritten = view.changed !== undefined || operation !== this.#waiting.at(-1)!.operation;
    if (!isNeeded && (isFailure || !mayBeWritten || !followsReceipt(operation, step))) return;
    step.receipts.add(
      request,
      receiptOf(operation, isFailure ? result : undefined, view.found.keptVersion ?? step.next),
      step.nowMs,
    );
    if (isNeeded) view.changed ??= view.found;
  }

  /** A retry leaves a receipt even if it changes nothing: its first attempt may still arrive, and must not run then. */
  needsReceipt({ isRetry }: RequestId, hasChanged: boolean): boolean {
    return hasChanged || isRetry;
  }

  #mayRun(operation: AtomicOperation, request: RequestId, { receipts }: Step): boolean {
    const receipt = receipts.find(request);
    if (receipt !== undefined) this.#replyOtherwise(operation, replay(receipt));
    else if (receipts.isAcknowledged(request) || receipts.isBehindHorizon(request)) {
      operation.place?.onFailed();
      this.#replyOtherwise(operation, refuse);
    } else return true;
    return false;
  }

  #replyOtherwise(operation: AtomicOperation, reply: OtherReply): void {
    this.#otherReplies ??= new Map();
    this.#otherReplies.set(operation, reply);
  }

  /** Fails the operations whose deadline has passed. @param isDefinite nothing that was proposed can take effect. */
  expire(nowMs: number, isDefinite: boolean): void {
    if (this.#waiting.every(({ deadlineMs }) => deadlineMs > nowMs)) return;
    const overdue = this.#waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    for (const { operation } of overdue) operation.onError('QUORUM_TIMEOUT', OVERDUE, isDefinite);
  }

  /** The unanswered operations. */
  get waiting(): readonly WaitingOperation[] {
    return this.#waiting;
  }

  /** Takes an operation out, for the caller to answer. @returns false if it has been answered already. */
  remove(operation: AtomicOperation): boolean {
    const before = this.#waiting.length;
    this.#waiting = this.#waiting.filter((each) => each.operation !== operation);
    return this.#waiting.length < before;
  }

  /**
   * Offers each operation to the key's forwarding target. Call it only if no proposal of the batch can ever take
   * effect.
   */
  reroute(key: Uint8Array): void {
    this.#waiting = this.#waiting.filter(({ operation }) => operation.reroute?.(key) !== true);
  }

  /** Ends a batch that has no operations left. */
  end(): void {
    this.#replyToAll(false, () => {});
  }

  /** The last run is committed. */
  succeed(version: Version, isFast: boolean): void {
    this.#replyToAll(true, (operation) => {
      const reply = this.#otherReplies?.get(operation);
      if (reply === undefined) operation.onDone(version, isFast);
      else reply(operation);
    });
  }

  onRead(): void {}

  onWritten(): void {}

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#replyToAll(false, (operation) => operation.onError(code, message, isDefinite));
  }

  #replyToAll(hasSucceeded: boolean, reply: (operation: AtomicOperation) => void): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { operation } of waiting) reply(operation);
    this.owner.onEnd(hasSucceeded);
  }
}

function lacksRoom(operation: AtomicOperation, { receipts }: Step): boolean {
  if (operation.needsRoomInReceipts !== true) return false;
  const reply = operation.replyBytes!();
  return reply === undefined || !receipts.hasRoomForRead(reply.length);
}

/** False for an operation outside any round. */
function followsReceipt({ place, request }: AtomicOperation, { receipts }: Step): boolean {
  return (
    place !== undefined && (place.previous === 0 || receipts.hasResultOf(request!.client, place.previous))
  );
}

/** An intent holds only a root, so it must not replace a tree whose pages are yet to be sent. */
function mustEndBefore({ seesIntents }: AtomicOperation, changed: KeyState | undefined): boolean {
  return seesIntents === true ? isPaged(changed?.value) : fillsProposal(changed);
}

/** Applies one operation within the work budget. It has no effect. */
export function attempt(
  operation: AtomicOperation,
  found: FoundKey,
  step: Omit<Step, 'found' | 'receipts'>,
  { work, ticket }: Pick<BatchOwner, 'work' | 'ticket'>,
): Attempted {
  if (exceedsBound(step.next.time, operation.timeMax ?? 0)) return TOO_LATE;
  try {
    const apply = () => operation.apply(found, step.nowMs);
    const { isPaced, givesUp } = operation;
    const state =
      isPaced !== true
        ? apply()
        : givesUp === undefined
          ? work.attempt(ticket, apply)
          : work.attemptIfShort(ticket, apply, givesUp);
    if (state === TOO_LONG) return GAVE_UP;
    if (state === POSTPONED || state === undefined) return state;
    if (step.noRoom !== undefined && deletesNothing(operation, state, found, step)) return undefined;
    const refusal = operation.skipsRoomCheck === true ? undefined : step.noRoom?.(found, state);
    return refusal ?? step.pages.bind(state);
  } catch (error) {
    if (error instanceof KvError || error instanceof PagesMissing) return error;
    throw error;
  }
}

/** Whether a client's operation would only give a tombstone to a key without a record, as a SET with a past expiry does. */
function deletesNothing(
  operation: AtomicOperation,
  state: KeyState,
  found: FoundKey,
  { base }: Pick<Step, 'base'>,
): boolean {
  if (operation.seesIntents === true || operation.timeMax !== undefined) return false;
  return base.time === 0 && found.value === undefined && state.value === undefined;
}

function receiptOf(operation: AtomicOperation, error: KvError | undefined, { time, node }: Version): Receipt {
  const reply =
    error === undefined ? operation.replyBytes!() : encodeBody({ code: error.code, message: error.message });
  const outcome = reply === undefined ? REPLY_DROPPED : error === undefined ? REPLIED : FAILED;
  const bytes = reply ?? NO_BYTES;
  return {
    sequence: operation.request!.sequence,
    time,
    node,
    outcome,
    bytes,
    start: 0,
    length: bytes.length,
  };
}

/** The reply is copied, because the base record's bytes are reused before the batch is answered. */
function replay({ outcome, bytes, start, length, time, node }: Receipt): OtherReply {
  const reply = new Uint8Array(bytes.subarray(start, start + length));
  if (outcome === REPLIED) return (operation) => operation.onDuplicate!(reply, { time, node });
  const { code, message } = (outcome === FAILED ? decodeBody(reply) : undefined) ?? {};
  if (typeof code !== 'string' || typeof message !== 'string') return refuse;
  return (operation) => operation.onError(code as ErrorCode, message, true);
}

function refuse(operation: AtomicOperation): void {
  operation.onRefused!();
}

function skip(operation: AtomicOperation): void {
  operation.onError('BUSY', 'an earlier write to the key must take effect first', true);
}
