/**
 * Holds back client requests after the node has stalled, for example on a suspended VM, until its peer links are back.
 * Peers drop their links during a long stall, so requests would otherwise fail for lack of a quorum that is available a
 * moment later. It also holds them while the node is learning the cluster time, because a TTL is fixed when its request is read.
 */
import type { Clock } from '../ports/clock.ts';

/** A peer link. */
export interface WatchedLink {
  readonly isLive: boolean;
  /** When data was last received on it (monotonic). */
  readonly heardAtMs: number;
}

/** A gap this long between ticks is a stall. Ticks are 500 ms apart, and peers skip a node after 2 s of silence. */
const STALL_MS = 2500;
/** After this long, requests proceed even if some links are still down. */
const RECONNECT_TIMEOUT_MS = 2000;
const CHECK_INTERVAL_MS = 20;

export type WatchedClock = Clock & { readonly isSettling: boolean };

export class StallGuard {
  readonly #clock: WatchedClock;
  readonly #links: () => Iterable<WatchedLink>;
  /** The links that were up at the last tick. */
  #live: readonly WatchedLink[] = [];
  #tickedMs: number;
  #resumedMs = 0;
  #isReconnecting = false;
  /** Whether all links were up at the previous check. */
  #wereBack = false;
  #waiting: (() => void)[] = [];

  constructor(clock: WatchedClock, links: () => Iterable<WatchedLink>) {
    this.#clock = clock;
    this.#links = links;
    this.#tickedMs = clock.monotonicMs();
  }

  /** Whether clients must wait. Called for all client input. */
  get mustWait(): boolean {
    if (!this.#isReconnecting) this.#detectStall(this.#clock.monotonicMs(), this.awaitsTime);
    return this.#isReconnecting;
  }

  get awaitsTime(): boolean {
    return this.#clock.isSettling;
  }

  /** Called every 500 ms. */
  onTick(nowMs: number): void {
    if (!this.#isReconnecting) this.#detectStall(nowMs);
    if (this.#isReconnecting) return;
    this.#tickedMs = nowMs;
    this.#live = [...this.#links()].filter(({ isLive }) => isLive);
  }

  /** Calls `proceed` when the links are back or the timeout has passed. */
  wait(proceed: () => void): void {
    this.#waiting.push(proceed);
  }

  #detectStall(nowMs: number, isSettling = false): void {
    const hasStalled = nowMs - this.#tickedMs >= STALL_MS;
    if (!hasStalled && !isSettling) return;
    if (!hasStalled) this.#live = [];
    this.#isReconnecting = true;
    this.#resumedMs = nowMs;
    this.#wereBack = false;
    this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    this.#clock.setTimer(CHECK_INTERVAL_MS, () => this.#checkLinks());
  }

  #checkLinks(): void {
    const isBack = ({ isLive, heardAtMs }: WatchedLink): boolean => isLive && heardAtMs >= this.#resumedMs;
    const hasTimedOut = this.#clock.monotonicMs() - this.#resumedMs >= RECONNECT_TIMEOUT_MS;
    const areBack = this.#live.every(isBack) && !this.awaitsTime;
    // Require two checks in a row: the first data received may be old, with the connection's close queued behind it.
    const areConfirmed = areBack && this.#wereBack;
    this.#wereBack = areBack;
    if (!hasTimedOut && !areConfirmed) return this.#scheduleCheck();
    this.#isReconnecting = false;
    this.#tickedMs = this.#clock.monotonicMs();
    for (const proceed of this.#waiting.splice(0)) proceed();
  }
}
