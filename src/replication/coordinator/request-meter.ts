/** How requests have ended since the start of the node, and how long they took: from their arrival to the answer. */
import type { ErrorCode } from '../../base/errors.js';
import { Histogram } from '../../base/histogram.js';
import { type Operation, ORIGINS, type Origin } from '../../base/origin.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { Responder } from '../peer.js';

/** Of one operation, by where it came from. Those that were refused before they began count as errors, and took no time. */
export interface OperationCounts {
  readonly name: Operation;
  /** The key was there, or the write is done. */
  readonly ok: Float64Array;
  /** A read found nothing. */
  readonly absent: Float64Array;
  readonly error: Float64Array;
  /** Of those that had begun, however they ended. */
  readonly durations: Histogram;
  /** Of those that were answered, without what they had waited for their turn: from the first question to the reply that decided. */
  readonly quorumWaits: Histogram;
}

export interface ErrorCounts {
  /** Nothing has happened. */
  definite: number;
  /** It may have. */
  indefinite: number;
}

export class RequestMeter {
  readonly operations: Readonly<Record<Operation, OperationCounts>> = {
    get: newCounts('get'),
    set: newCounts('set'),
    delete: newCounts('delete'),
    atomic: newCounts('atomic'),
  };
  /** By code. */
  readonly errors = new Map<ErrorCode, ErrorCounts>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * A request is about to be answered, after so long.
   * @param quorumMs without what it had waited for its turn.
   */
  onAnswer(
    operation: OperationCounts,
    responder: Responder,
    key: KeyRef,
    isAbsent: boolean,
    elapsedMs: number,
    quorumMs: number,
  ): void {
    const { origin } = responder;
    if (isAbsent) operation.absent[origin]!++;
    else operation.ok[origin]!++;
    operation.durations.record(elapsedMs);
    operation.quorumWaits.record(quorumMs);
    responder.onTook?.(elapsedMs, operation.name, key);
  }

  onError(operation: OperationCounts, origin: Origin, code: ErrorCode, isDefinite: boolean): void {
    operation.error[origin]!++;
    let counts = this.errors.get(code);
    if (counts === undefined) {
      counts = { definite: 0, indefinite: 0 };
      this.errors.set(code, counts);
    }
    if (isDefinite) counts.definite++;
    else counts.indefinite++;
  }

  /** For {@link onAtomic}. */
  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /**
   * An atomic operation has ended. Several take place as one request, so that each is counted by whoever has asked for it.
   * @param startMs what {@link nowMs} said when it began.
   */
  onAtomic(origin: Origin, startMs: number, error?: { code: ErrorCode; definite: boolean }): void {
    const { atomic } = this.operations;
    if (error === undefined) atomic.ok[origin]!++;
    else this.onError(atomic, origin, error.code, error.definite);
    atomic.durations.record(this.nowMs() - startMs);
  }
}

function newCounts(name: Operation): OperationCounts {
  const byOrigin = (): Float64Array => new Float64Array(ORIGINS.length);
  return {
    name,
    ok: byOrigin(),
    absent: byOrigin(),
    error: byOrigin(),
    durations: new Histogram(),
    quorumWaits: new Histogram(),
  };
}
