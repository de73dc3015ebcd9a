/**
 * Decides which of one user's deletes in one family of keys are unusual. They are counted in windows, each of which ends at a pause or after
 * about a minute. A window is usual if ten others within six hours were at least a third as large. So a steady application is one event
 * when it starts, a frequent job is ten, and a much larger burst is an event again.
 */
import { commonPrefix, type DeletedKeys } from '../../base/deleted-keys.ts';
import { BURST_PAUSE_MS, type DeleteBurst, joinBursts } from './delete-burst.ts';

const WINDOW_MS = 60_000;
/** A window waits for such a gap, for up to another minute, so that it does not cut off the start of a fast burst. */
const GAP_MS = 1000;
const USUAL_WINDOWS = 10;
const USUAL_FOR_MS = 6 * 3_600_000;
const UNUSUAL_FACTOR = 3;

export interface Deleter {
  readonly user: string;
  readonly host: string;
  readonly address: string;
  readonly name: string;
}

/** Adds up deletes. Times are monotonic. */
export class DeleteTally {
  count = 0;
  startMs = Infinity;
  lastMs = -Infinity;
  #prefix = '';
  /** The winner of a majority vote among the hosts (Boyer and Moore), and its lead in keys. */
  #client: Deleter | undefined;
  #lead = 0;
  #hasOtherConnections = false;
  #hasOtherHosts = false;

  add(client: Deleter, { count, prefix }: DeletedKeys, startMs: number, nowMs: number): void {
    this.#prefix = this.count === 0 ? prefix : commonPrefix(this.#prefix, prefix);
    this.count += count;
    this.startMs = Math.min(this.startMs, startMs);
    this.lastMs = nowMs;
    this.#vote(client, count);
  }

  #vote(client: Deleter, count: number): void {
    this.#client ??= client;
    this.#hasOtherConnections ||= client.address !== this.#client.address;
    const isSameHost = client.host === this.#client.host;
    this.#hasOtherHosts ||= !isSameHost;
    this.#lead += isSameHost ? count : -count;
    if (this.#lead < 0) [this.#client, this.#lead] = [client, -this.#lead];
  }

  /** The tally must not be empty. */
  spanOf(family: string): Span {
    const { user, host, address, name } = this.#client!;
    const burst = {
      user,
      host,
      address: this.#hasOtherConnections ? host : address,
      clientName: name,
      hasOtherHosts: this.#hasOtherHosts,
      count: this.count,
      prefix: this.#prefix,
      family,
      forMs: Math.round(this.lastMs - this.startMs),
      hasContinued: false,
    };
    return { startMs: this.startMs, burst };
  }
}

export interface Span {
  /** Monotonic. */
  readonly startMs: number;
  readonly burst: DeleteBurst;
}

export function joinSpans(a: Span, b: Span): Span {
  const [first, other] = a.startMs <= b.startMs ? [a, b] : [b, a];
  const offsetMs = Math.round(other.startMs - first.startMs);
  return { startMs: first.startMs, burst: joinBursts(first.burst, other.burst, offsetMs) };
}

/** One event in the history, which changes while its burst lasts. */
export interface BurstEvent {
  /** Undefined withdraws the event. */
  update(span: Span | undefined): void;
  end(): void;
}

export class DeleteSeries {
  readonly #newEvent: () => BurstEvent;
  /** The oldest first. `outdone` counts the later ones that were at least as large. */
  #windows: { readonly count: number; readonly endMs: number; outdone: number }[] = [];
  /** `earlier` is the sum of the event's windows that have ended. */
  #open: { readonly event: BurstEvent; earlier: Span | undefined } | undefined;

  constructor(newEvent: () => BurstEvent) {
    this.#newEvent = newEvent;
  }

  get hasEvent(): boolean {
    return this.#open !== undefined;
  }

  /** Whether it has nothing to remember. */
  get isIdle(): boolean {
    return this.#open === undefined && this.#windows.length === 0;
  }

  /**
   * Brings the event up to date.
   * @param window the deletes since the last window ended, if any.
   * @param keysMin a smaller window begins no event.
   * @returns whether the window has ended.
   */
  review(window: Span | undefined, keysMin: number, nowMs: number): boolean {
    while (nowMs - (this.#windows[0]?.endMs ?? nowMs) >= USUAL_FOR_MS) this.#windows.shift();
    const earlier = this.#open?.earlier;
    if (window === undefined) {
      if (earlier === undefined) this.#open?.event.update(undefined);
      if (earlier === undefined || nowMs - endOf(earlier) >= BURST_PAUSE_MS) this.end();
      return false;
    }
    const { count } = window.burst;
    const [quietMs, ageMs] = [nowMs - endOf(window), nowMs - window.startMs];
    const hasEnded = quietMs >= BURST_PAUSE_MS || ageMs >= (quietMs >= GAP_MS ? WINDOW_MS : 2 * WINDOW_MS);
    if ((count >= keysMin || earlier !== undefined) && count > UNUSUAL_FACTOR * this.#usualCount()) {
      const whole = earlier === undefined ? window : joinSpans(earlier, window);
      this.#open ??= { event: this.#newEvent(), earlier };
      this.#open.event.update(whole);
      if (hasEnded) this.#open.earlier = whole;
    } else if (earlier === undefined) this.#open?.event.update(undefined);
    else if (hasEnded) {
      this.#open!.event.update({ ...earlier, burst: { ...earlier.burst, hasContinued: true } });
      this.end();
    }
    if (quietMs >= BURST_PAUSE_MS) this.end();
    if (hasEnded) this.#remember(count, nowMs);
    return hasEnded;
  }

  end(): void {
    this.#open?.event.end();
    this.#open = undefined;
  }

  #remember(count: number, endMs: number): void {
    // A window matters only until ten later ones are at least as large.
    const kept = this.#windows.filter((window) => window.count > count || ++window.outdone < USUAL_WINDOWS);
    this.#windows = [...kept, { count, endMs, outdone: 0 }];
  }

  #usualCount(): number {
    return this.#windows.map(({ count }) => count).sort((a, b) => b - a)[USUAL_WINDOWS - 1] ?? 0;
  }
}

function endOf({ startMs, burst }: Span): number {
  return startMs + burst.forMs;
}
