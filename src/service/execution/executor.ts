/**
 * Executes the operations of `ops/table.ts` through this node's coordinator: reads on the result of a quorum read,
 * writes as atomic operations.
 */

import { copyBytes, latin1 } from '../../base/bytes.ts';
import { reasonOf } from '../../base/error-reasons.ts';
import { definite, type ErrorCode, errorFor, KvError, messageOf, stackOf } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { PagesMissing } from '../../collections/tree/page-source.ts';
import { evaluate } from '../../ops/evaluate.ts';
import { type KeyEvent, onKey } from '../../ops/key-events.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import { accessOf, type Operation, type ResultOf } from '../../ops/table.ts';
import type { ClusterClock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { type AtomicOperation, GAVE_UP } from '../../replication/atomic/operation.ts';
import type { RequestMeter } from '../../replication/coordinator/request-meter.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import { bytesOfPages } from '../../replication/pages/batches.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import { ResultMemory } from '../../scheduling/result-memory.ts';
import type { RoundPlace } from '../../scheduling/round-place.ts';
import type { GiveUp } from '../../scheduling/work-budget.ts';
import type { Version } from '../../version/version.ts';
import { type Body, decodeBody, encodeBody } from '../../wire/body.ts';
import { clockField, type RequestId } from '../../wire/request-id.ts';
import type { LongReads } from '../reads/long-reads.ts';
import { Reads } from '../reads/reads.ts';
import type { ReplyStreams } from '../reads/reply-streams.ts';
import { OrderedWrite, type WriteOrder } from './write-order.ts';

export interface Executed<Result = Body> {
  readonly result: Result;
  /** The version of the key's record afterwards. */
  readonly version: Version;
  /** The next operation on the key can take the fast path. */
  readonly isFast?: boolean;
}

/** Makes a write safe to retry. */
export interface RetryIdentity {
  readonly request: RequestId;
  /** A larger result is not kept, so a retry cannot learn it. */
  readonly answerBytesMax: number;
  /** The client chose this node for being near, and can go to the first replica instead. Never set on a retry. */
  readonly mayRedirect?: boolean;
  readonly place?: RoundPlace | undefined;
}

/** A read that has a place in its client's round is queued: it takes the path of a write, which keeps it in order with the others. */
export function pathOf(
  operation: Operation,
  identity: RetryIdentity | undefined,
): 'read' | 'queued read' | 'write' {
  if (accessOf(operation) !== 'read') return 'write';
  return identity?.place === undefined ? 'read' : 'queued read';
}

export interface Execution {
  /** Without an account, the node pays for a read, and a write reserves nothing. */
  readonly terms: RequestTerms;
  /** 0 for the default. */
  readonly timeoutMs: number;
  /** The version must be that of exactly this write, so no later operation shares its record. */
  readonly wantsVersion?: boolean | undefined;
  /** See {@link AtomicOperation.timeMax}. Such a write must not be forwarded. */
  readonly timeMax?: number;
  readonly identity?: RetryIdentity | undefined;
  readonly order?: WriteOrder | undefined;
  /** A long write fails with {@link GAVE_UP}. */
  readonly givesUp?: GiveUp | undefined;
  /** The write stands in for a plain one, which never waits for memory. */
  readonly reservesNothing?: boolean;
  /** The metrics count it as this kind of request, instead of as atomic. */
  readonly countsAs?: 'delete';
  /** Called once the write has committed, unless another node or an earlier attempt has run it. */
  readonly onApplied?: ((hasChanged: boolean) => void) | undefined;
}

/** Takes over a write on a contended key before it has had any effect. Undefined leaves it with this node. */
export type Reroute = (key: Uint8Array) => Promise<Executed> | undefined;

/** The attempt did not run, because the key's record cannot show whether another attempt with its request id did. */
class RequestRefused extends KvError {
  constructor() {
    super('QUORUM_CONTESTED', 'the key has no receipt for this request', { definite: true });
  }
}

/** The attempt did not run, because the key is contended and its writes should meet at the first replica. */
export class RequestRedirected extends KvError {
  constructor() {
    super('QUORUM_CONTESTED', 'the key is contended; use its first replica', { definite: true });
  }
}

export class Executor {
  readonly clock: ClusterClock;
  readonly coordinator: Coordinator;
  readonly reads: Reads;
  readonly #hasher: KeyHasher;
  readonly #log: Log | undefined;
  readonly #key = new KeyRef();

  constructor(
    clock: ClusterClock,
    hasher: KeyHasher,
    coordinator: Coordinator,
    log?: Log,
    streams?: ReplyStreams,
    longReads?: LongReads,
  ) {
    this.#log = log;
    this.clock = clock;
    this.coordinator = coordinator;
    this.#hasher = hasher;
    this.reads = new Reads(
      clock,
      coordinator,
      (key, { r, timeoutMs }, responder) => coordinator.get(this.keyRef(key), r, timeoutMs, responder, 0),
      streams,
      longReads,
    );
  }

  /** The key with its hash. Valid until the next call. */
  keyRef(key: Uint8Array): KeyRef {
    this.#hasher.hash(key);
    this.#key.set(key, 0, key.length, this.#hasher.hi, this.#hasher.lo);
    return this.#key;
  }

  /** @param r 0 for the default. */
  read<O extends Operation>(
    key: Uint8Array,
    operation: O,
    r: number,
    { terms, timeoutMs }: Execution,
  ): Promise<Executed<ResultOf<O>>> {
    return this.reads.read(key, operation, {
      terms: terms.orAccount(this.coordinator.memory.nodeAccount),
      r,
      timeoutMs,
    });
  }

  /** A write whose result finds no memory has had no effect, and runs again once there is some. */
  write<O extends Operation>(
    key: Uint8Array,
    operation: O,
    execution: Execution,
    reroute?: Reroute,
  ): Promise<Executed<ResultOf<O>>> {
    const { terms, reservesNothing = terms.account === undefined, timeoutMs, identity, order } = execution;
    // A retry's failure would be stored in its receipt.
    const mustNotWait = identity?.request.isRetry === true;
    const isSmall = hasSmallResult(operation);
    if (reservesNothing || mustNotWait || (isSmall && order?.isIdle !== false))
      return this.#write(key, operation, execution, reroute);
    const copy = copyBytes(key);
    const memory = new ResultMemory(terms.orAccount(this.coordinator.memory.nodeAccount), {
      isWrite: true,
      timeoutMs,
    });
    if (order === undefined)
      return memory.run(() => this.#write(copy, operation, execution, reroute, memory));
    const place = new OrderedWrite(order, copy, !isSmall);
    const deadlineMs = this.clock.monotonicMs() + (timeoutMs || REQUEST_TIMEOUT_MS_MAX);
    const start = (): Promise<Executed> =>
      this.#write<Operation>(copy, operation, execution, reroute, memory, { place, startLater });
    const startLater = () => memory.waitBehind(place.wait(), deadlineMs).then(start);
    const written = memory.run(() => (place.isBlocked ? startLater() : start()));
    const end = () => place.end();
    written.then(end, end);
    return written as Promise<Executed<ResultOf<O>>>;
  }

  #write<O extends Operation>(
    key: Uint8Array,
    operation: O,
    execution: Execution,
    reroute: Reroute | undefined,
    memory?: ResultMemory,
    ordering?: Ordering,
  ): Promise<Executed<ResultOf<O>>> {
    return new Promise<Executed>((resolve, reject) => {
      const step = new AtomicStep(operation, execution, {
        meter: this.coordinator.meter,
        log: this.#log,
        notifier: this.coordinator.events && this.#notifierOf(latin1(key)),
        reroute,
        memory,
        ordering,
        resolve,
        reject,
      });
      step.givesUp = execution.givesUp;
      this.coordinator.executeAtomic(this.keyRef(key), step, (memory ?? execution).timeoutMs);
    }) as Promise<Executed<ResultOf<O>>>;
  }

  /**
   * A write for a group to run. It gets no result if the group ends before it.
   * @param memory fails an evaluation whose result is too large with `TOO_LARGE`.
   */
  groupedWrite(
    key: KeyRef,
    operation: Operation,
    execution: Execution,
    { memory, resolve, reject }: Pick<StepCallbacks, 'memory' | 'resolve' | 'reject'>,
  ): AtomicOperation {
    const step = new AtomicStep(operation, execution, {
      meter: this.coordinator.meter,
      log: this.#log,
      notifier: this.coordinator.events && this.#notifierOf(key.id()),
      reroute: undefined,
      memory,
      ordering: undefined,
      resolve,
      reject,
    });
    step.givesUp = 'early';
    return step;
  }

  #notifierOf(key: string): Notifier {
    return {
      publish: (events) => this.coordinator.events?.publish(onKey(key, events)),
      onLoss: () => this.coordinator.events?.onLoss([key]),
    };
  }

  /** The `clock` field of WELCOME and of a refusal. */
  clockField(): Body {
    return { clock: clockField(this.coordinator.stampClock()) };
  }

  /** The reply to an attempt that did not run because of its id. The sender starts over with a stamp from this clock. */
  refusal(): Body {
    return { refused: true, ...this.clockField() };
  }

  /** The reply to a CHANGE or CHANGES that was refused or redirected. Rethrows any other error. */
  refusalOf(error: unknown): Body {
    if (error instanceof RequestRedirected) return { redirected: true };
    if (!(error instanceof RequestRefused)) throw error;
    return this.refusal();
  }
}

/** The reply to a CHANGE or CHANGES that has taken effect. */
export function replyOf({ result, version, isFast }: Executed, identity: RetryIdentity | undefined): Body {
  const pair = [version.time, version.node];
  return isFast === true && identity !== undefined
    ? { version: pair, fast: true, ...result }
    : { version: pair, ...result };
}

/** Only saves the most frequent writes the cost of a reservation. */
function hasSmallResult({ op, get }: Operation): boolean {
  return op === 'increment' || (get !== true && (op === 'set' || op === 'delete' || op === 'expire'));
}

interface Ordering {
  readonly place: OrderedWrite;
  readonly startLater: () => Promise<Executed>;
}

/** No client sees this error. */
const BLOCKED = errorFor('behindEarlierWrite');

/** An operation that may give up does so instead of loading more pages within its timeout. */
const MISSED_BYTES_MAX: Readonly<Record<GiveUp, number>> = { early: 8 * 1024 * 1024, late: 32 * 1024 * 1024 };
/** On a busy node, loading more than this can take longer than a client bears silence, or than the whole timeout. */
const MUCH_BYTES = 512 * 1024;

/** The node's event sink, for one key. */
interface Notifier {
  publish(events: readonly KeyEvent[]): Promise<unknown> | undefined;
  onLoss(): void;
}

interface StepCallbacks {
  readonly meter: RequestMeter;
  readonly log: Log | undefined;
  readonly notifier: Notifier | undefined;
  readonly reroute: Reroute | undefined;
  readonly memory: Pick<ResultMemory, 'cover' | 'mayRetry'> | undefined;
  readonly ordering: Ordering | undefined;
  readonly resolve: (executed: Executed | Promise<Executed>) => void;
  readonly reject: (error: KvError) => void;
}

/** One write as the proposer sees it. */
class AtomicStep implements AtomicOperation {
  readonly isPaced = true;
  givesUp: GiveUp | undefined;
  readonly wantsVersion: boolean;
  readonly request: RequestId | undefined;
  readonly #operation: Operation;
  readonly #execution: Execution;
  #callbacks: StepCallbacks;
  readonly #startMs: number;
  #result: Body | undefined;
  /** The result, encoded. A queued read needs it twice: for its size, and for its receipt. */
  #reply: Uint8Array | undefined;
  #events: readonly KeyEvent[] | undefined;
  #hasChanged: boolean | undefined;
  #missedBytes = 0;
  #isLoadingMuch = false;
  #dropped: KvError | undefined;

  constructor(operation: Operation, execution: Execution, callbacks: StepCallbacks) {
    this.wantsVersion = execution.wantsVersion === true;
    this.request = execution.identity?.request;
    this.#operation = operation;
    this.#execution = execution;
    this.#callbacks = callbacks;
    this.#startMs = callbacks.meter.nowMs();
  }

  get place(): RoundPlace | undefined {
    return this.#execution.identity?.place;
  }

  get needsRoomInReceipts(): boolean {
    return this.givesUp !== undefined && pathOf(this.#operation, this.#execution.identity) === 'queued read';
  }

  get timeMax(): number | undefined {
    return this.#execution.timeMax;
  }

  get terms(): RequestTerms {
    return this.#execution.terms;
  }

  apply(found: FoundKey, nowMs: number): KeyState | undefined {
    const { memory, ordering, notifier } = this.#callbacks;
    try {
      if (ordering?.place.isBlocked) throw BLOCKED;
      ordering?.place.leaveLine();
      this.#requireClient();
      const { next, result, events } = evaluate(
        this.#operation,
        found,
        nowMs,
        memory,
        notifier !== undefined,
      );
      this.#events = events;
      this.#result = result;
      this.#reply = undefined;
      this.#hasChanged = next !== undefined;
      return next;
    } catch (error) {
      if (error === BLOCKED || memory?.mayRetry(error)) ordering?.place.joinLine();
      if (error instanceof PagesMissing) this.#onMissing(error);
      if (error instanceof KvError || error instanceof PagesMissing) throw error;
      // An operation is pure, so its bug has changed nothing, and the rest of the batch can go on.
      const fields = { op: this.#operation.op, error: messageOf(error), stack: stackOf(error) };
      this.#callbacks.log?.error('an operation failed with an internal error', fields);
      throw definite('INTERNAL', fields.error, error);
    }
  }

  /** A write with a request id is never dropped, because its resend cannot take effect twice. @throws KvError */
  #requireClient(): void {
    const presence = this.terms.account?.presence;
    if (presence?.hasDropped !== true || this.request !== undefined) return;
    this.#dropped ??= presence.drop();
    throw this.#dropped;
  }

  /** Each load repeats the run, so the second half of a timeout gets less far than the first. @throws {@link GAVE_UP} */
  #onMissing({ refs }: PagesMissing): void {
    if (this.givesUp === undefined) return;
    this.#missedBytes += bytesOfPages(refs);
    const isSlow = this.#callbacks.meter.nowMs() - this.#startMs > this.#execution.timeoutMs / 2;
    if (this.#missedBytes > MISSED_BYTES_MAX[isSlow ? 'early' : this.givesUp]) throw GAVE_UP;
    if (this.#missedBytes > MUCH_BYTES && !this.#isLoadingMuch && !this.terms.counts('long work'))
      this.#onLoadingMuch();
  }

  /** Its client gets notices until the end. A retry on another node would only compete for the key, and load the same pages. */
  #onLoadingMuch(): void {
    this.#isLoadingMuch = true;
    const endWait = this.terms.account?.presence.beginWait(() => {});
    const { resolve, reject } = this.#callbacks;
    const ended = new Promise<Executed>((resolve, reject) => {
      this.#callbacks = { ...this.#callbacks, resolve, reject };
    });
    ended.finally(endWait).then(resolve, reject);
  }

  replyBytes(): Uint8Array | undefined {
    const bytes = this.#reply ?? encodeBody(this.#result);
    if (bytes.length <= this.#execution.identity!.answerBytesMax) this.#reply = bytes;
    return this.#reply;
  }

  reroute(key: Uint8Array): boolean {
    const forwarded = this.#callbacks.reroute?.(key);
    if (forwarded !== undefined) this.#callbacks.resolve(forwarded);
    return forwarded !== undefined;
  }

  takeEvents(): readonly KeyEvent[] | undefined {
    const events = this.#events;
    this.#events = undefined;
    return events;
  }

  onDone(version: Version, isFast: boolean): void {
    this.#count();
    const confirmed = this.#events && this.#callbacks.notifier!.publish(this.#events);
    if (this.#hasChanged !== undefined) this.#execution.onApplied?.(this.#hasChanged);
    const executed = { result: this.#result!, version, isFast };
    this.#callbacks.resolve(confirmed?.then(() => executed) ?? executed);
  }

  onDuplicate(answer: Uint8Array, version: Version): void {
    // The node that ran the first attempt may have died before it published the events.
    this.#callbacks.notifier?.onLoss();
    this.#events = undefined;
    this.#result = decodeBody(answer) ?? {};
    this.#hasChanged = undefined;
    this.onDone(version, false);
  }

  /** Not counted: the sender starts over, or reports the error itself. */
  onRefused(): void {
    this.#callbacks.reject(new RequestRefused());
  }

  onError(code: ErrorCode, message: string, isDefinite: boolean): void {
    const reason = reasonOf({ code, message });
    if (reason === 'behindEarlierWrite')
      return this.#callbacks.resolve(this.#callbacks.ordering!.startLater());
    // A retry that times out has left no receipt.
    if (this.#isLoadingMuch && code === 'QUORUM_TIMEOUT' && isDefinite && this.request?.isRetry !== true)
      return this.#callbacks.reject(GAVE_UP);
    const error = new KvError(code, message, { definite: isDefinite });
    if (!isDefinite) this.#callbacks.notifier?.onLoss();
    if (reason !== 'gaveUp') this.#count(error);
    this.#callbacks.reject(error);
  }

  #count(error?: KvError): void {
    this.#callbacks.meter.onAtomic(this.terms.origin, this.#startMs, error, this.#execution.countsAs);
  }
}
