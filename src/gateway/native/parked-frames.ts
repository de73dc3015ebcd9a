/**
 * The reads and writes of one native connection that wait for room on the node, in order. The socket is still read, so that
 * pings are answered and each timeout counts from its request's arrival.
 *
 * A client that exceeds the bounds here probably does not wait for its replies. For a while, its requests then start or fail at once.
 * Paced cache writes have wider bounds, and start when their time is up.
 */

import { FROM_FRAME, type RequestKind } from '../../base/origin.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { MemoryAccount } from '../../scheduling/memory/account.ts';
import type { Stage } from '../../scheduling/request-terms.ts';
import type { FaultBoundary } from '../../service/fault-boundary.ts';
import type { Service } from '../../service/service.ts';
import { frameBody } from '../../wire/body.ts';
import { REQUEST_BODY_BYTES, readTimeoutField } from '../../wire/client-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import { copyFrame, payloadBytes } from '../../wire/frame-copy.ts';
import { CHANGE, COMMAND, DELETE, EVAL, GET, PING, RING, SET, TRANSACT } from '../../wire/message-type.ts';
import { timeout } from '../../wire/requests/fields.ts';
import { parse } from '../../wire/schema.ts';
import { growingKeys } from './growing-keys.ts';

const FRAMES_MAX = 128;
/** As much as a paused connection may hold of its last read. */
const BYTES_MAX = 64 * 1024;
/** The bounds with paced writes, which load shedding would not slow. */
const PACED = { framesMax: 4096, bytesMax: 16 * 1024 * 1024 };
/** An estimate of the objects that hold one frame. */
const OVERHEAD_BYTES = 512;
/** After an overrun or an overdue request, no request waits for this long. That keeps goodput up under open-loop load. */
const BYPASS_MS = 10_000;
const TYPES_WITH_BUDGET: ReadonlySet<number> = new Set([CHANGE, COMMAND, EVAL, TRANSACT]);

interface Parked {
  readonly frame: Frame;
  readonly kind: RequestKind;
  /** Above 0 for a paced cache write. */
  readonly weight: number;
  /** It is, or has waited behind, such a write. */
  readonly isPaced: boolean;
  readonly arrivedMs: number;
  /** 0 for the default. */
  readonly timeoutMs: number;
  /** After this, too little of its timeout would be left. */
  readonly untilMs: number;
}

/** How a request has left the queue. */
export interface Release {
  /** It must be refused. */
  readonly isOverdue: boolean;
  /** `admitted` if it has had its turn. */
  readonly stage: Stage;
  /** The part of its wait that `budgetMs` does not include. */
  readonly waitedMs: number;
  /** Replaces the `budget` in its body. */
  readonly budgetMs: number | undefined;
}

type OnLeft = (frame: Frame, release: Release) => void;

export class ParkedFrames {
  readonly #service: Service;
  readonly #account: MemoryAccount;
  readonly #clock: Clock;
  readonly #onLeft: OnLeft;
  readonly #onTurn: () => void;
  readonly #parked: Parked[] = [];
  #bytes = 0;
  #pacedWrites = 0;
  #bypassUntilMs = 0;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(service: Service, account: MemoryAccount, clock: Clock, faults: FaultBoundary, onLeft: OnLeft) {
    this.#service = service;
    this.#account = account;
    this.#clock = clock;
    this.#onLeft = onLeft;
    this.#onTurn = () => faults.run(() => this.#takeTurn());
  }

  get count(): number {
    return this.#parked.length;
  }

  /** @returns false if the caller must handle the frame now. Only PING and RING overtake earlier frames. */
  park(frame: Frame, waitedMs: number): boolean {
    const { type } = frame;
    if ((isPlain(frame) || TYPES_WITH_BUDGET.has(type)) && this.#tryAdd(frame, waitedMs)) return true;
    if (this.count > 0 && type !== PING && type !== RING) this.releaseAll();
    return false;
  }

  /** Leaves the requests to load shedding. */
  releaseAll(): void {
    while (this.count > 0) this.#releaseFirst();
  }

  close(): void {
    while (this.count > 0) this.#shift();
  }

  #tryAdd(frame: Frame, waitedMs: number): boolean {
    const { admission } = this.#service;
    const weight = admission.cache.isPaced ? admission.cache.weigh(growingKeys(frame), frame.bodyLength) : 0;
    const kind = frame.type === GET || frame.type === COMMAND ? 'get' : 'set';
    if (this.count > 0 || !admission.admits(kind, weight))
      return this.#tryAddTo(kind, weight, frame, waitedMs);
    admission.onStarted(weight);
    return false;
  }

  #tryAddTo(kind: RequestKind, weight: number, frame: Frame, waitedMs: number): boolean {
    const { admission } = this.#service;
    const nowMs = this.#clock.monotonicMs();
    const bytes = payloadBytes(frame);
    const isPaced = weight > 0 || this.#pacedWrites > 0;
    if (!this.#fits(bytes, isPaced, nowMs)) return false;
    const timeoutMs = timeoutOf(frame);
    if (timeoutMs === undefined) return false;
    const arrivedMs = nowMs - waitedMs;
    const untilMs = arrivedMs + admission.lineMsMax(FROM_FRAME, timeoutMs);
    if (untilMs <= nowMs || this.#service.memory.ledger.isFull) return false;
    this.#bytes += bytes;
    if (weight > 0) this.#pacedWrites++;
    this.#account.addRunning(bytes + OVERHEAD_BYTES);
    const copy = copyFrame(frame, this.#parked.at(-1)?.frame);
    if (this.#parked.push({ frame: copy, kind, weight, isPaced, arrivedMs, timeoutMs, untilMs }) === 1)
      this.#join();
    if (untilMs < this.#dueMs) this.#setDue(untilMs);
    return true;
  }

  #fits(bytes: number, isPaced: boolean, nowMs: number): boolean {
    if (isPaced) return this.count < PACED.framesMax && this.#bytes + bytes <= PACED.bytesMax;
    if (this.count >= FRAMES_MAX) this.#bypassUntilMs = nowMs + BYPASS_MS;
    return nowMs >= this.#bypassUntilMs && this.#bytes + bytes <= BYTES_MAX;
  }

  #takeTurn(): void {
    const { admission } = this.#service;
    for (let first = this.#parked[0]; first !== undefined; first = this.#parked[0]) {
      if (!admission.admits(first.kind, first.weight, this.#onTurn)) return this.#join();
      this.#releaseFirst('admitted');
    }
  }

  /** The connection waits in the lane of its first frame. */
  #join(): void {
    const first = this.#parked[0];
    if (first !== undefined) this.#service.admission.join(first.kind, first.weight, this.#onTurn);
  }

  #releaseFirst(stage: Stage = 'new'): void {
    const { frame, weight, isPaced, arrivedMs, timeoutMs, untilMs } = this.#shift();
    this.#service.admission.onStarted(weight);
    const nowMs = this.#clock.monotonicMs();
    const waitedMs = nowMs - arrivedMs;
    if (isPlain(frame))
      return this.#onLeft(frame, {
        isOverdue: !isPaced && nowMs >= untilMs,
        stage,
        waitedMs,
        budgetMs: undefined,
      });
    // Atomic writes share batches, so even a late one may finish in time. The load limit must not count its wait.
    const budgetMs = timeoutMs === 0 ? undefined : Math.floor(timeoutMs - waitedMs);
    this.#onLeft(frame, { isOverdue: budgetMs !== undefined && budgetMs <= 0, stage, waitedMs: 0, budgetMs });
  }

  #shift(): Parked {
    const first = this.#parked.shift()!;
    this.#bytes -= payloadBytes(first.frame);
    this.#account.addRunning(-payloadBytes(first.frame) - OVERHEAD_BYTES);
    if (first.weight > 0) this.#pacedWrites--;
    this.#service.admission.leave(this.#onTurn);
    if (this.count === 0) this.#setDue(Number.POSITIVE_INFINITY);
    return first;
  }

  #setDue(dueMs: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    this.#dueMs = dueMs;
    const delayMs = Math.ceil(dueMs - this.#clock.monotonicMs());
    this.#timer = this.count === 0 ? undefined : this.#clock.setTimer(delayMs, () => this.#onDue());
  }

  #onDue(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    const overduePaced =
      this.#parked.findLastIndex(({ isPaced, untilMs }) => isPaced && untilMs <= nowMs) + 1;
    for (let i = 0; i < overduePaced && this.count > 0; i++) this.#releaseFirst();
    this.#join();
    const dueMs = Math.min(...this.#parked.map(({ untilMs }) => untilMs));
    if (dueMs > nowMs) return this.#setDue(dueMs);
    this.#bypassUntilMs = nowMs + BYPASS_MS;
    this.releaseAll();
  }
}

function isPlain({ type, bodyLength }: Frame): boolean {
  return (type === GET || type === SET || type === DELETE) && bodyLength >= REQUEST_BODY_BYTES;
}

/** Undefined if the request is malformed, or must not wait because a lease or a reservation would expire meanwhile. */
function timeoutOf(frame: Frame): number | undefined {
  if (isPlain(frame)) return readTimeoutField(frame);
  const body = frameBody(frame);
  if (body === undefined) return undefined;
  const isUrgent = body.op === 'renew' || body.reservation !== undefined;
  return isUrgent ? undefined : parse(timeout, body.budget ?? 0);
}
