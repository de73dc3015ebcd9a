/**
 * Counts the keys that this node's clients delete, and records the unusual bursts as events (`src/docs/monitoring.md`). A loop may connect
 * for each key, so the counts are by user and by family of keys. That also keeps an application's expected deletes apart from a mistake.
 */
import type { DeletedKeys } from '../../base/deleted-keys.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { BURST_KEYS_MIN, describeBurst, familyOf } from './delete-burst.ts';
import {
  type BurstEvent,
  type Deleter,
  DeleteSeries,
  DeleteTally,
  joinSpans,
  type Span,
} from './delete-series.ts';
import type { EventHistory, RecordedEvent } from './event-history.ts';

const REVIEW_MS = 1000;
/** Of each user: the families with a series of their own, and those that are counted towards one. */
const FAMILIES_MAX = 128;
/** A node of a large cluster records no smaller part of a burst. */
const PART_KEYS_MIN = 10;
/** Stands for keys of several families, or of none. */
const MIXED = '';

export interface DeleteWatchOptions {
  readonly name: string;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly history: Pick<EventHistory, 'revise'>;
  readonly log: Pick<Log, 'audit'>;
  readonly memberCount: () => number;
}

export class DeleteWatch {
  readonly #options: DeleteWatchOptions;
  readonly #users = new Map<string, UserDeletes>();
  #nextReviewMs = 0;

  constructor(options: DeleteWatchOptions) {
    this.#options = options;
  }

  /** One request has deleted these keys. Its event has the time of its start, because a restore needs a moment before the commit. */
  add(client: Deleter, deleted: DeletedKeys, elapsedMs = 0): void {
    let user = this.#users.get(client.user);
    if (user === undefined) {
      user = new UserDeletes(() => new DeleteSeries(() => this.#newEvent()));
      this.#users.set(client.user, user);
    }
    const nowMs = this.#options.clock.monotonicMs();
    user.tallyFor(deleted).add(client, deleted, nowMs - elapsedMs, nowMs);
  }

  onTick(nowMs: number): void {
    if (nowMs >= this.#nextReviewMs) this.review();
  }

  /** Brings the history up to date. */
  review(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#nextReviewMs = nowMs + REVIEW_MS;
    const keysMin = Math.max(PART_KEYS_MIN, Math.floor(BURST_KEYS_MIN / this.#options.memberCount()));
    for (const [name, user] of this.#users) {
      user.review(keysMin, nowMs);
      if (user.isIdle) this.#users.delete(name);
    }
  }

  #newEvent(): BurstEvent {
    const { name, clock, history, log } = this.#options;
    const wallOffsetMs = clock.wallMs() - clock.monotonicMs();
    let recorded: RecordedEvent | undefined;
    return {
      update(span) {
        const [before, after] = [recorded?.burst, span?.burst];
        if (before?.count === after?.count && before?.hasContinued === after?.hasContinued) return;
        const event = span && {
          at: Math.floor(span.startMs + wallOffsetMs),
          kind: 'delete',
          severity: 'info' as const,
          // For a node that does not know `burst`, and so cannot check its reader.
          text: describeBurst(span.burst, [name], () => false),
          burst: span.burst,
        };
        recorded = history.revise(recorded, event);
      },
      end() {
        // Only the report can tell whether a smaller part belongs to a burst.
        if (recorded?.burst === undefined || recorded.burst.count < BURST_KEYS_MIN) return;
        const { user, address, count } = recorded.burst;
        log.audit('deleted many keys', {
          user,
          from: address,
          keys: count,
          since: new Date(recorded.at).toISOString(),
        });
      },
    };
  }
}

interface Family {
  readonly series: DeleteSeries;
  tally: DeleteTally | undefined;
}

/**
 * A family gets a series of its own once a window has enough of its keys. Until then its keys count as mixed, so that names such as
 * `user:ann:cart`, each a family of its own, still add up. Large requests have separate series, so that no steady flow of small ones hides them.
 */
class UserDeletes {
  readonly #newSeries: () => DeleteSeries;
  readonly #large = new Map<string, Family>();
  readonly #small = new Map<string, Family>();
  readonly #mixed: DeleteSeries;
  readonly #candidates = new Map<string, DeleteTally>();

  constructor(newSeries: () => DeleteSeries) {
    this.#newSeries = newSeries;
    this.#mixed = newSeries();
  }

  get isIdle(): boolean {
    return this.#large.size + this.#small.size + this.#candidates.size === 0 && this.#mixed.isIdle;
  }

  tallyFor(deleted: DeletedKeys): DeleteTally {
    const name = familyOf(deleted.prefix);
    const family = deleted.count >= BURST_KEYS_MIN ? this.#largeFamily(name) : this.#small.get(name);
    if (family !== undefined) family.tally ??= new DeleteTally();
    return family?.tally ?? this.#candidate(name);
  }

  #largeFamily(name: string): Family {
    const hasRoom = this.#large.has(name) || this.#large.size < FAMILIES_MAX;
    return this.#large.getOrInsertComputed(hasRoom ? name : MIXED, () => ({
      series: this.#newSeries(),
      tally: undefined,
    }));
  }

  #candidate(name: string): DeleteTally {
    const hasRoom = this.#candidates.has(name) || this.#candidates.size < FAMILIES_MAX;
    return this.#candidates.getOrInsertComputed(hasRoom ? name : MIXED, () => new DeleteTally());
  }

  review(keysMin: number, nowMs: number): void {
    // The smaller pages of a loop belong to the event of its large ones.
    const minOf = (name: string) => (this.#large.get(name)?.series.hasEvent === true ? 1 : keysMin);
    reviewAll(this.#large, () => keysMin, nowMs);
    let mixed: Span | undefined;
    for (const [name, tally] of this.#candidates) {
      if (name !== MIXED && tally.count >= minOf(name) && this.#small.size < FAMILIES_MAX) {
        this.#small.set(name, { series: this.#newSeries(), tally });
        this.#candidates.delete(name);
      } else mixed = mixed === undefined ? tally.spanOf(MIXED) : joinSpans(mixed, tally.spanOf(MIXED));
    }
    reviewAll(this.#small, minOf, nowMs);
    if (this.#mixed.review(mixed, minOf(MIXED), nowMs)) this.#candidates.clear();
  }
}

function reviewAll(families: Map<string, Family>, minOf: (name: string) => number, nowMs: number): void {
  for (const [name, family] of families) {
    if (family.series.review(family.tally?.spanOf(name), minOf(name), nowMs)) family.tally = undefined;
    if (family.tally === undefined && family.series.isIdle) families.delete(name);
  }
}
