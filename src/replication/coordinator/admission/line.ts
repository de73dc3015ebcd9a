/**
 * The line in which clients of all protocols wait while the node has no room for their next request (`src/docs/waits.md`).
 * They get turns in order of arrival. Each lane waits for its own kind of room, so a slow disk does not delay reads.
 */
import type { Clock } from '../../../ports/clock.ts';

/** `none` is a hard limit. Where room is only `scarce`, fairness may still admit a request. */
export type Room = 'free' | 'scarce' | 'none';

/** Called for a client's turn, in which it asks {@link Lane.admits} again. Must not throw. */
export type Waiter = () => void;

const REQUESTS_PER_TURN = 16;
/** The most turns in one iteration of the event loop. */
const TURNS_MAX = 128;
/** Room can appear without the end of a request. A lane that has not moved for this long also gets a pass. */
export const CHECK_MS = 100;

export class Lane {
  readonly #line: AdmissionLine;
  readonly #room: () => Room;
  /** With their places in the whole line. */
  readonly #waiters = new Map<Waiter, number>();
  /** Requests that may start although room is scarce. */
  #passes = 0;
  #hasMoved = false;
  #served: Waiter | undefined;
  #leftInTurn = 0;

  constructor(line: AdmissionLine, room: () => Room) {
    this.#line = line;
    this.#room = room;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** The place of the first waiter, or infinity if none can have a turn now. */
  get readyPlace(): number {
    return this.size > 0 && this.#hasRoom() ? this.#waiters.values().next().value! : Number.POSITIVE_INFINITY;
  }

  /** Whether the client may start one request now. Otherwise it should {@link join}. */
  admits(waiter?: Waiter): boolean {
    if (waiter === undefined || waiter !== this.#served) return this.size === 0 && this.#room() === 'free';
    if (this.#leftInTurn === 0 || !this.#hasRoom()) return false;
    this.#leftInTurn--;
    if (this.#passes > 0) this.#passes--;
    return true;
  }

  /** A client that is already waiting keeps its place. */
  join(waiter: Waiter): void {
    if (!this.#waiters.has(waiter)) this.#waiters.set(waiter, this.#line.takePlace());
  }

  leave(waiter: Waiter): void {
    this.#waiters.delete(waiter);
  }

  /** A request that does not wait has started. One that waits may then start too, so neither kind starves the other. */
  onOvertaken(): void {
    if (this.#passes < this.size) this.#passes++;
  }

  /** For {@link AdmissionLine}. */
  serveFirst(): void {
    const waiter = this.#waiters.keys().next().value!;
    this.#waiters.delete(waiter);
    this.#hasMoved = true;
    this.#served = waiter;
    this.#leftInTurn = REQUESTS_PER_TURN;
    waiter();
    this.#served = undefined;
  }

  /** For {@link AdmissionLine}. Work that never waits, such as that of peers, could otherwise keep all the room. */
  onCheck(): void {
    if (!this.#hasMoved) this.onOvertaken();
    this.#hasMoved = false;
  }

  #hasRoom(): boolean {
    const room = this.#room();
    return room === 'free' || (room === 'scarce' && this.#passes > 0);
  }
}

export class AdmissionLine {
  readonly #clock: Clock;
  readonly #lanes: Lane[] = [];
  #places = 0;
  #scheduledTurns = 0;
  /** True whenever a client waits. */
  #isCheckScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  addLane(room: () => Room): Lane {
    const lane = new Lane(this, room);
    this.#lanes.push(lane);
    return lane;
  }

  /** For {@link Lane}. */
  takePlace(): number {
    this.#scheduleCheck();
    return this.#places++;
  }

  leave(waiter: Waiter): void {
    for (const lane of this.#lanes) lane.leave(waiter);
  }

  /** A cheap test that no client waits. It stays false for a moment after the last has left. */
  get isIdle(): boolean {
    return !this.#isCheckScheduled;
  }

  /** Call it when there may be new room. */
  wake(): void {
    if (!this.#isCheckScheduled || this.#scheduledTurns > 0) return;
    this.#scheduledTurns = Math.min(TURNS_MAX, this.size);
    // Each turn has its own callback, so that a request that starts in a microtask has taken its room before the next.
    for (let i = 0; i < this.#scheduledTurns; i++) this.#clock.defer(this.#serve);
  }

  readonly #serve = (): void => {
    this.#scheduledTurns--;
    const places = this.#lanes.map(({ readyPlace }) => readyPlace);
    const first = Math.min(...places);
    if (first === Number.POSITIVE_INFINITY) return;
    this.#lanes[places.indexOf(first)]!.serveFirst();
    this.wake();
  };

  get size(): number {
    return this.#lanes.reduce((sum, { size }) => sum + size, 0);
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#clock.setTimer(CHECK_MS, () => {
      this.#isCheckScheduled = false;
      if (this.size === 0) return;
      for (const lane of this.#lanes) lane.onCheck();
      this.#scheduleCheck();
      this.wake();
    });
  }
}
