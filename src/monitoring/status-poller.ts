/**
 * Keeps the latest status of each other member. It has no timer: each call of `refresh` starts the requests that are due,
 * so nothing is sent while there is no viewer.
 *
 * A request needs a connection of its own, and every status lists every member. At most {@link REQUESTS_PER_SECOND}
 * members are therefore refreshed in a second, oldest first: all of a small cluster, and each of 100 every 10 s.
 */
import { messageOf } from '../base/errors.ts';
import type { ReportedStatus } from '../base/node-status.ts';
import type { Clock } from '../ports/clock.ts';
import { within } from '../ports/pause.ts';

const REQUESTS_PER_SECOND = 10;
/** After a pause of this length between calls, the statuses are too old to show. */
const PAUSE_MS = 5000;
/** The longest wait for a live member of which nothing is known. */
const FIRST_REPLY_MS = 1000;

export interface PolledMember {
  readonly name: string;
  readonly isLive: boolean;
}

/** The outcome of the last request. */
export interface Polled {
  readonly status?: ReportedStatus;
  readonly problem?: string;
  /** This node's epoch when it sent the request. */
  readonly epoch: number;
}

interface Entry {
  readonly isLive: boolean;
  askedMs: number;
  isPending: boolean;
  polled?: Polled;
}

export class StatusPoller {
  readonly #clock: Clock;
  readonly #fetch: (name: string) => Promise<ReportedStatus>;
  #entries = new Map<string, Entry>();
  #refreshedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, fetch: (name: string) => Promise<ReportedStatus>) {
    this.#clock = clock;
    this.#fetch = fetch;
  }

  /** Undefined until the first request has ended. */
  get(name: string): Polled | undefined {
    return this.#entries.get(name)?.polled;
  }

  /** Waits only for the first reply of live members, so a member that dies or stalls later delays nothing. */
  async refresh(members: readonly PolledMember[], epoch: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#refreshedMs;
    this.#refreshedMs = nowMs;
    const before = elapsedMs < PAUSE_MS ? this.#entries : undefined;
    this.#entries = new Map();
    const firstReplies: Promise<void>[] = [];
    for (const { name, isLive } of members) {
      const known = before?.get(name);
      // A member that has gone down or come back is no longer described by its last reply.
      const entry = known?.isLive === isLive ? known : { isLive, askedMs: nowMs, isPending: false };
      this.#entries.set(name, entry);
      if (entry === known) continue;
      const reply = this.#ask(name, entry, epoch);
      if (isLive) firstReplies.push(reply);
    }
    const due = [...this.#entries].filter(([, { isPending }]) => !isPending);
    due.sort(([, a], [, b]) => a.askedMs - b.askedMs);
    for (const [name, entry] of due.slice(0, Math.round((elapsedMs / 1000) * REQUESTS_PER_SECOND)))
      void this.#ask(name, entry, epoch);
    if (firstReplies.length > 0) await within(this.#clock, FIRST_REPLY_MS, Promise.all(firstReplies));
  }

  async #ask(name: string, entry: Entry, epoch: number): Promise<void> {
    entry.askedMs = this.#clock.monotonicMs();
    entry.isPending = true;
    try {
      entry.polled = { status: await this.#fetch(name), epoch };
    } catch (error) {
      // Without a status, a live member would count as voting on the slots that it is recovering.
      if (entry.polled?.status?.state !== 'syncing') entry.polled = { problem: messageOf(error), epoch };
    }
    entry.isPending = false;
  }
}
