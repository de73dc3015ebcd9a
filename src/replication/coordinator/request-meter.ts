/** Request outcomes and latencies since the node started. Latency runs from a request's arrival to its response. */
import type { ErrorCode } from '../../base/errors.ts';
import { Histogram } from '../../base/histogram.ts';
import { type Operation, ORIGINS, type Origin } from '../../base/origin.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Responder } from '../peer.ts';

/**
 * The counts of one operation type, indexed by origin. A request refused at admission counts as an error, without a
 * duration.
 */
export interface OperationCounts {
  readonly name: Operation;
  /** A read found the key, or a write succeeded. */
  readonly ok: Float64Array;
  /** A read found nothing. */
  readonly absent: Float64Array;
  readonly error: Float64Array;
  /** Of admitted requests, whatever their outcome. */
  readonly durations: Histogram;
  /** Of successful requests, without queueing: from the first message to the deciding reply. */
  readonly quorumWaits: Histogram;
}

export interface ErrorCounts {
  /** The request did not take effect. */
  definite: number;
  /** The request may have taken effect. */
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
   * Called just before a successful response.
   * @param quorumMs `elapsedMs` without the time spent queueing.
   */
  onSuccess(
    operation: OperationCounts,
    responder: Responder,
    key: KeyRef,
    isAbsent: boolean,
    elapsedMs: number,
    quorumMs: number,
  ): void {
    const { origin } = responder.terms;
    if (isAbsent) operation.absent[origin]!++;
    else operation.ok[origin]!++;
    operation.durations.record(elapsedMs);
    operation.quorumWaits.record(quorumMs);
    responder.onElapsed?.(elapsedMs, operation.name, key);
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
   * An atomic operation has finished. A batch is one request, so each operation's caller reports it here.
   * @param startMs the value of {@link nowMs} when it began.
   */
  onAtomic(
    origin: Origin,
    startMs: number,
    error?: { code: ErrorCode; definite: boolean },
    kind: Operation = 'atomic',
  ): void {
    const counts = this.operations[kind];
    if (error === undefined) counts.ok[origin]!++;
    else this.onError(counts, origin, error.code, error.definite);
    counts.durations.record(this.nowMs() - startMs);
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
