/**
 * Decides whether a request may start. It refuses one whose quorum exceeds the replica count, that would exceed the node's
 * limits, or that could not finish in time ({@link LoadLimit}), and all of them on a node that is leaving or stopping.
 *
 * Gateways avoid the refusals for load by waiting in the line. The steps of a command that has passed it are not shed.
 * `src/docs/waits.md` shows what else a request may wait for.
 */

import { definite, type KvError, loadingError, OVERLOADED, stoppingError } from '../../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import { FROM_FRAME, FROM_HTTP, type Origin, type RequestKind } from '../../../base/origin.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import { membershipProblem } from '../../../membership/availability.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { slotOf } from '../../../ring/slot.ts';
import type { RequestTerms } from '../../../scheduling/request-terms.ts';
import type { Responder } from '../../peer.ts';
import { passesLoad, type RequestContext, refuse } from '../request.ts';
import type { OperationCounts } from '../request-meter.ts';
import { CacheLane } from './cache-lane.ts';
import { AdmissionLine, type Lane, type Room, type Waiter } from './line.ts';
import { LoadLimit } from './load-limit.ts';

/** Waiters take all room as soon as it appears, so the requests that cannot wait need a higher limit beside them. */
const LIMIT_BESIDE_WAITERS = 1.5;
/** The rest of the node's count and memory limits is left for the later steps of admitted commands. */
const NEW_COMMANDS_SHARE = 3 / 4;

/** The state of the coordinator that admission depends on. */
interface Occupancy {
  readonly isRetired: boolean;
  readonly isFull: boolean;
  readonly inFlight: number;
  isFilledTo(share: number): boolean;
}

export class AdmissionControl {
  isDraining = false;
  readonly readLoad: LoadLimit;
  readonly writeLoad: LoadLimit;
  readonly line: AdmissionLine;
  readonly cache: CacheLane;
  readonly reads: Lane;
  readonly writes: Lane;
  readonly #context: RequestContext;
  readonly #node: Occupancy;

  constructor(context: RequestContext, node: Occupancy) {
    this.#context = context;
    this.#node = node;
    this.readLoad = new LoadLimit(context.roundTrips);
    this.writeLoad = new LoadLimit(context.roundTrips);
    this.line = new AdmissionLine(context.clock);
    this.reads = this.line.addLane(() => this.#roomIn(this.readLoad));
    this.writes = this.line.addLane(() => this.#roomIn(this.writeLoad));
    this.cache = new CacheLane(this.line, context.clock, (mustWait) =>
      mustWait && !this.isDraining ? 'none' : this.#roomIn(this.writeLoad),
    );
  }

  #roomIn(load: LoadLimit): Room {
    if (this.isDraining) return 'free';
    if (this.#node.isFilledTo(NEW_COMMANDS_SHARE)) return this.#node.isFull ? 'none' : 'scarce';
    return load.isCrowded(this.#context.clock.monotonicMs()) ? 'scarce' : 'free';
  }

  /**
   * Whether a client may start one request now. Otherwise it should {@link join} the line.
   * @param weight from {@link CacheLane.weigh}; 0 unless the request is a paced cache write.
   * @param waiter that of a client that may be having its turn.
   */
  admits(kind: RequestKind, weight: number, waiter?: Waiter): boolean {
    return this.#laneOf(kind, weight).admits(waiter);
  }

  /** A client that is already waiting keeps its place. */
  join(kind: RequestKind, weight: number, waiter: Waiter): void {
    this.#laneOf(kind, weight).join(waiter);
  }

  leave(waiter: Waiter): void {
    this.line.leave(waiter);
  }

  /** Charges the cache's pace for a request that starts, with or without a turn. */
  onStarted(weight: number): void {
    if (weight > 0) this.cache.onStarted(weight);
  }

  #laneOf(kind: RequestKind, weight: number): Lane {
    return weight > 0 ? this.cache.lane : kind === 'get' ? this.reads : this.writes;
  }

  /**
   * How long a request may wait in the line. Then a paced cache write starts, and any other request is shed.
   * @param givenMs the timeout that the client has sent, or 0.
   */
  lineMsMax(origin: Origin, givenMs: number): number {
    // It keeps twice the time that the load limit aims at.
    if (origin === FROM_FRAME) return this.timeoutOf(givenMs) - this.timeoutOf(0) / 2;
    return origin === FROM_HTTP && givenMs > 0 ? givenMs / 2 : Number.POSITIVE_INFINITY;
  }

  /** @param givenMs 0 for the default. */
  timeoutOf(givenMs: number): number {
    return givenMs === 0
      ? this.#context.roundTrips.requestTimeoutMs
      : Math.min(givenMs, REQUEST_TIMEOUT_MS_MAX);
  }

  /** @returns false after answering a request that cannot start. */
  canBegin(
    key: KeyRef,
    quorum: number,
    operation: OperationCounts | undefined,
    responder: Responder,
    token: number,
  ): boolean {
    const problem = this.problemWith(key, quorum, responder.terms);
    if (problem === undefined) return true;
    if (operation !== undefined)
      this.#context.meter.onError(operation, responder.terms.origin, problem.code, true);
    refuse(responder, token, problem);
    return false;
  }

  /** The reason why a request cannot start, if any. */
  problemWith(key: KeyRef, quorum: number, terms: RequestTerms): KvError | undefined {
    const { placement } = this.#context;
    const problem = membershipProblem(placement);
    if (problem !== undefined) return problem;
    if (this.#node.isRetired)
      return definite('NOT_A_MEMBER', 'this node is leaving the cluster; use another node');
    if (this.isDraining) return stoppingError();
    if (placement.isLoading && !passesLoad(key, terms)) return loadingError();
    const replicas = placement.owners(slotOf(key.hashHi)).length;
    if (quorum > replicas) {
      const message = `a quorum of ${quorum} cannot be reached: keys have ${replicas} replicas in this cluster`;
      return definite('QUORUM_UNAVAILABLE', message);
    }
    if (!this.#node.isFull || terms.stage === 'transaction step' || isNeverShed(key)) return undefined;
    return this.#fullError();
  }

  /** For a native request that may be a transaction, and may not have waited. A full node would not refuse its steps. */
  transactionProblem(): KvError | undefined {
    if (!this.#node.isFull) return undefined;
    const [{ meter }, error] = [this.#context, this.#fullError()];
    meter.onAtomic(FROM_FRAME, meter.nowMs(), error);
    return error;
  }

  #fullError(): KvError {
    const message = `this node has ${this.#node.inFlight} requests in flight; try again after a pause`;
    return definite('BUSY', message);
  }

  /** @returns false after answering a request that is shed. */
  admitUnderLoad(
    load: LoadLimit,
    timeoutMs: number,
    operation: OperationCounts | undefined,
    responder: Responder,
    token: number,
  ): boolean {
    const { clock } = this.#context;
    const isCalm =
      responder.terms.waitedMs < timeoutMs && this.line.isIdle && !load.isOn(clock.monotonicMs());
    return isCalm || this.#admitOrRefuse(load, timeoutMs, operation, responder, token);
  }

  /** Under overload most requests end here, so this allocates no error object. */
  #admitOrRefuse(
    load: LoadLimit,
    timeoutMs: number,
    operation: OperationCounts | undefined,
    responder: Responder,
    token: number,
  ): boolean {
    if (this.#admits(load, timeoutMs, responder.terms)) return true;
    if (operation !== undefined) this.#context.meter.onError(operation, responder.terms.origin, 'BUSY', true);
    responder.onError(token, 'BUSY', OVERLOADED, true);
    return false;
  }

  /** Decides once for all the reads of a native command, because they may start after its turn. */
  admitCommand(terms: RequestTerms): boolean {
    if (this.#admits(this.readLoad, this.timeoutOf(0), terms)) return true;
    const { meter } = this.#context;
    meter.onError(meter.operations.get, FROM_FRAME, 'BUSY', true);
    return false;
  }

  #admits(load: LoadLimit, timeoutMs: number, { stage, waitedMs }: RequestTerms): boolean {
    const nowMs = this.#context.clock.monotonicMs();
    const lane = load === this.readLoad ? this.reads : this.writes;
    if (stage !== 'new' && waitedMs < timeoutMs && !load.isFailing(nowMs)) return true;
    if (load.admits(nowMs, timeoutMs, waitedMs, lane.size > 0 ? LIMIT_BESIDE_WAITERS : 1)) {
      lane.onOvertaken();
      if (lane === this.writes) this.cache.lane.onOvertaken();
      return true;
    }
    return false;
  }
}

/** Otherwise a user that overloads a node would keep it from learning that the user is revoked. Such requests are few. */
export function isNeverShed({ bytes, start, length }: KeyRef): boolean {
  return isSystemKey(bytes, start, length);
}
