/**
 * Admits the coordinator's reads and starts them: in a batch ({@link BatchedReads}) if possible, otherwise as a pooled
 * {@link ReadRequest}. A large read that has waited for memory starts again here.
 */
import { type KvError, loadingError } from '../../base/errors.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type MemoryBudget, overdueError } from '../../scheduling/memory/budget.ts';
import type { Responder } from '../peer.ts';
import { type AdmissionControl, isNeverShed } from './admission/admission-control.ts';
import type { LoadLimit } from './admission/load-limit.ts';
import { BatchedReads, type BatchedReadsOptions } from './batched-reads.ts';
import type { WaitingRead } from './large-reads.ts';
import { type ReadPurpose, ReadRequest } from './read-request.ts';
import { POOL_MAX, passesLoad, type RequestContext, refuse } from './request.ts';

interface ReadsOptions extends Omit<BatchedReadsOptions, 'onSuccess' | 'readIndividually'> {
  readonly admission: AdmissionControl;
  readonly memory: MemoryBudget;
}

export class Reads {
  readonly load: LoadLimit;
  readonly batched: BatchedReads;
  readonly #pool: ReadRequest[] = [];
  readonly #context: RequestContext;
  readonly #admission: AdmissionControl;
  readonly #memory: MemoryBudget;
  readonly #enter: ReadsOptions['enter'];

  constructor(options: ReadsOptions) {
    this.#context = options.context;
    this.#admission = options.admission;
    this.#memory = options.memory;
    this.#enter = options.enter;
    this.load = options.admission.readLoad;
    this.batched = new BatchedReads({
      ...options,
      onSuccess: (elapsedMs) => this.load.onEnd(elapsedMs, true),
      readIndividually: (key, startMs, timeoutMs, responder, token) => {
        if (this.#context.placement.isLoading && !passesLoad(key, responder.terms)) {
          this.load.onEnd(0, false);
          return refuse(responder, token, loadingError());
        }
        const waitedMs = this.#context.clock.monotonicMs() - startMs;
        this.#startIndividually(key, 0, timeoutMs, responder, token, 'read', waitedMs);
      },
    });
  }

  start(
    key: KeyRef,
    r: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
    purpose: ReadPurpose,
  ): void {
    const operation = purpose === 'read' ? this.#context.meter.operations.get : undefined;
    const boundedMs = this.#admission.timeoutOf(timeoutMs);
    if (!this.#admission.canBegin(key, r, operation, responder, token)) return;
    if (
      !isNeverShed(key) &&
      !this.#admission.admitUnderLoad(this.load, boundedMs, operation, responder, token)
    )
      return;
    this.#context.counters.reads++;
    this.load.onBegin();
    // A batched read has a majority.
    if (purpose === 'read' && r <= 0 && this.batched.tryAdd(key, boundedMs, responder, token)) return;
    this.#startIndividually(key, r, boundedMs, responder, token, purpose);
  }

  /** Keeps a finished request for reuse. */
  recycle(request: ReadRequest): void {
    if (this.#pool.length < POOL_MAX) this.#pool.push(request);
  }

  /** Starts the read again once its memory is reserved. */
  waitForMemory(read: WaitingRead): void {
    const { clock, meter } = this.#context;
    const { account, bytes, replyIndex, responder } = read;
    const deadlineMs = responder.terms.counts('memory') ? read.deadlineMs : Number.POSITIVE_INFINITY;
    const onRefused = (error: KvError): void => {
      meter.onError(meter.operations.get, responder.terms.origin, error.code, true);
      refuse(responder, read.token, error);
    };
    const onGranted = (): void => {
      const timeoutMs = Math.min(deadlineMs - clock.monotonicMs(), read.deadlineMs - read.startMs);
      const problem = timeoutMs > 0 ? this.#restart(read, timeoutMs) : overdueError();
      if (problem === undefined) return;
      account.release('loading', bytes);
      onRefused(problem);
    };
    account.wait({ kind: 'loading', bytes, replyIndex, deadlineMs, isWrite: false, onGranted, onRefused });
  }

  #startIndividually(
    key: KeyRef,
    r: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
    purpose: ReadPurpose,
    waitedMs?: number,
  ): void {
    const request = this.#pool.pop() ?? new ReadRequest(this.#context);
    this.#enter(request);
    const mayWait = purpose === 'read' && !isNeverShed(key);
    const account = mayWait ? (responder.terms.account ?? this.#memory.nodeAccount) : undefined;
    request.memory.reset(account, responder.terms.replyIndex, 0);
    request.start(key, r, timeoutMs, purpose, responder, token, waitedMs);
  }

  /** Starts the read with its reservation, or returns the reason why it cannot. */
  #restart(read: WaitingRead, timeoutMs: number): KvError | undefined {
    const problem = this.#admission.problemWith(read.key, read.r, read.responder.terms);
    if (problem !== undefined) return problem;
    const request = this.#pool.pop() ?? new ReadRequest(this.#context);
    this.load.onBegin();
    this.#enter(request);
    request.memory.reset(read.account, read.replyIndex, read.bytes);
    request.start(read.key, read.r, timeoutMs, 'read', read.responder, read.token, 0);
    return undefined;
  }
}
