/**
 * The plain reads and writes of one native connection that wait for room on the node, in order. The socket is still read, so that
 * pings are answered and each timeout counts from its request's arrival.
 *
 * A client that exceeds the bounds here probably does not wait for its replies. For a while, its requests then start or fail at once.
 */
import { copyBytes } from '../../base/bytes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Lane } from '../../scheduling/admission-line.js';
import type { MemoryAccount } from '../../scheduling/memory/account.js';
import type { FaultBoundary } from '../../service/fault-boundary.js';
import type { Service } from '../../service/service.js';
import { REQUEST_BODY_BYTES, readTimeoutField } from '../../wire/client-messages.js';
import { Frame } from '../../wire/frame.js';
import { DELETE, GET, PING, SET } from '../../wire/message-type.js';

const FRAMES_MAX = 128;
/** As much as a paused connection may hold of its last read. */
const BYTES_MAX = 64 * 1024;
/** An estimate of the objects that hold one frame. */
const OVERHEAD_BYTES = 512;
const BYPASS_MS = 10_000;

interface Parked {
  readonly frame: Frame;
  readonly lane: Lane;
  readonly arrivedMs: number;
  /** After this, too little of its timeout would be left. */
  readonly untilMs: number;
}

export class ParkedFrames {
  readonly #service: Service;
  readonly #account: MemoryAccount;
  readonly #clock: Clock;
  readonly #onLeft: (frame: Frame, isOverdue: boolean) => void;
  readonly #onTurn: () => void;
  readonly #parked: Parked[] = [];
  #bytes = 0;
  #bypassUntilMs = 0;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;

  /** @param onLeft starts the request, or refuses one that is overdue. */
  constructor(
    service: Service,
    account: MemoryAccount,
    clock: Clock,
    faults: FaultBoundary,
    onLeft: (frame: Frame, isOverdue: boolean) => void,
  ) {
    this.#service = service;
    this.#account = account;
    this.#clock = clock;
    this.#onLeft = onLeft;
    this.#onTurn = () => faults.run(() => this.#takeTurn());
  }

  get count(): number {
    return this.#parked.length;
  }

  /** @returns false if the caller must handle the frame now. Only a ping overtakes earlier frames. */
  park(frame: Frame): boolean {
    const { type } = frame;
    const isPlain =
      (type === GET || type === SET || type === DELETE) && frame.bodyLength >= REQUEST_BODY_BYTES;
    if (isPlain && this.#tryAdd(frame)) return true;
    if (this.count > 0 && type !== PING) this.releaseAll();
    return false;
  }

  /** Leaves the requests to load shedding. */
  releaseAll(): void {
    while (this.count > 0) this.#releaseFirst();
  }

  close(): void {
    while (this.count > 0) this.#shift();
  }

  #tryAdd(frame: Frame): boolean {
    const { admission } = this.#service;
    const lane = frame.type === GET ? admission.reads : admission.writes;
    if (this.count === 0 && lane.admits()) return false;
    const nowMs = this.#clock.monotonicMs();
    if (this.count === FRAMES_MAX) this.#bypassUntilMs = nowMs + BYPASS_MS;
    const bytes = frame.bodyStart + frame.bodyLength - frame.keyStart;
    if (nowMs < this.#bypassUntilMs || this.#bytes + bytes > BYTES_MAX) return false;
    const arrivedMs = nowMs - admission.waitedMs;
    const untilMs = arrivedMs + admission.waitMsMax(readTimeoutField(frame));
    if (untilMs <= nowMs || this.#service.memory.ledger.isFull) return false;
    this.#bytes += bytes;
    this.#account.addRunning(bytes + OVERHEAD_BYTES);
    if (this.#parked.push({ frame: copyOf(frame), lane, arrivedMs, untilMs }) === 1) lane.join(this.#onTurn);
    if (untilMs < this.#dueMs) this.#setDue(untilMs);
    return true;
  }

  #takeTurn(): void {
    while (this.#parked[0]?.lane.admits(this.#onTurn)) this.#releaseFirst();
    this.#parked[0]?.lane.join(this.#onTurn);
  }

  #releaseFirst(): void {
    const { frame, arrivedMs, untilMs } = this.#shift();
    const nowMs = this.#clock.monotonicMs();
    this.#service.afterWait(nowMs - arrivedMs, () => this.#onLeft(frame, nowMs >= untilMs));
  }

  #shift(): Parked {
    const first = this.#parked.shift()!;
    this.#bytes -= first.frame.bytes.length;
    this.#account.addRunning(-first.frame.bytes.length - OVERHEAD_BYTES);
    first.lane.leave(this.#onTurn);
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
    const dueMs = Math.min(...this.#parked.map(({ untilMs }) => untilMs));
    if (dueMs > nowMs) return this.#setDue(dueMs);
    this.#bypassUntilMs = nowMs + BYPASS_MS;
    this.releaseAll();
  }
}

/** The decoder reuses its frame and its buffer. */
function copyOf(frame: Frame): Frame {
  const bytes = copyBytes(frame.bytes.subarray(frame.keyStart, frame.bodyStart + frame.bodyLength));
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Object.assign(new Frame(), frame, {
    bytes,
    view,
    keyStart: 0,
    bodyStart: frame.bodyStart - frame.keyStart,
  });
}
