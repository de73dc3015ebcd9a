/** Time as a port: the real one in `os/`, a virtual one in the simulator. All times are milliseconds. */

/** An opaque timer handle, for {@link Clock.clearTimer}. */
export type Timer = { readonly timer: unknown };

export interface Clock {
  /** Wall time since 1970-01-01 UTC. May jump in either direction. */
  wallMs(): number;
  /** Fractional time since an arbitrary origin, for intervals and deadlines. Never decreases. */
  monotonicMs(): number;
  /** Calls `callback` once after `delayMs`. */
  setTimer(delayMs: number, callback: () => void): Timer;
  clearTimer(timer: Timer): void;
  /** Calls `callback` at the end of this event-loop turn, after pending input has been handled. */
  defer(callback: () => void): void;
}

/** A clock whose `wallMs` is the earliest that the cluster time can be, so that it judges no expiry early. */
export interface ClusterClock extends Clock {
  /** How much later the time may be, as of the last `wallMs`. It is 0 unless the members' clocks disagree without a majority. */
  readonly doubtMs: number;
}

/** The time from which a new TTL counts: the latest that the cluster time can be. */
export function ttlStartMs(clock: ClusterClock): number {
  return clock.wallMs() + clock.doubtMs;
}
