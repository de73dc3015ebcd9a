/** What a replica remembers of the groups that it no longer holds, for the inquiries of the others and for a late GROUP_COMMIT. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CommitStatus } from '../../wire/group-messages.ts';
import type { RoundTrips } from '../round-trips.ts';
import { inquiryWaitMs, outcomeWaitMs } from './limits.ts';

const GROUPS_MAX = 100_000;

export interface EndedGroup {
  /** `unknown` if an inquiry has named the group, and the replica knew nothing of it. It may have forgotten its commit. */
  readonly status: Exclude<CommitStatus, 'received'> | 'unknown';
  /** Set if the replica has committed the group. */
  readonly outcome: Uint8Array | undefined;
  readonly untilMs: number;
}

export class EndedGroups {
  readonly #clock: Clock;
  readonly #roundTrips: RoundTrips;
  /** These are many, and are needed only until the other participants have ended their inquiries. */
  readonly #committed = new RecencyMap<string, EndedGroup>();
  /** These are rare, and must outlast their coordinator's deadline. */
  readonly #others = new RecencyMap<string, EndedGroup>();

  constructor(clock: Clock, roundTrips: RoundTrips) {
    this.#clock = clock;
    this.#roundTrips = roundTrips;
  }

  get(name: string): EndedGroup | undefined {
    return this.#committed.get(name) ?? this.#others.get(name);
  }

  add(name: string, status: EndedGroup['status'], outcome?: Uint8Array): void {
    const nowMs = this.#clock.monotonicMs();
    const groups = outcome === undefined ? this.#others : this.#committed;
    const keptMs =
      outcome === undefined
        ? REQUEST_TIMEOUT_MS_MAX
        : 2 * (outcomeWaitMs(this.#roundTrips) + inquiryWaitMs(this.#roundTrips));
    for (let oldest = groups.oldest; oldest !== undefined; oldest = groups.oldest) {
      if (oldest.value.untilMs > nowMs && groups.size < GROUPS_MAX) break;
      groups.delete(oldest.key);
    }
    groups.set(name, { status, outcome, untilMs: nowMs + keptMs });
  }
}
