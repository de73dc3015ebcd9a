/** Counts the replicas' reports of lapses. One replica may only have missed a renewal, so an expiry needs a majority. */
import { majority } from '../../../membership/config/cluster-config.ts';
import type { EventOnKey } from '../../../ops/key-events.ts';
import type { Clock } from '../../../ports/clock.ts';
import { versionId } from '../../../version/version.ts';
import { RecentTable } from './recent-table.ts';
import type { Report } from './rpcs.ts';

const TALLY_LIFETIME_MS = 60_000;
/** Holds a round of background expiry from each of about 20 members. */
const OPEN_BYTES_MAX = 32 * 1024 * 1024;
const PUBLISHED_BYTES_MAX = 8 * 1024 * 1024;

interface Vote extends Pick<Report, 'owners' | 'since'> {
  readonly replica: string;
}

interface Tally {
  readonly votes: Vote[];
  waiters?: (() => void)[];
}

export class Tallies {
  readonly #open: RecentTable<Tally>;
  /** During a move, both replica sets may report a lapse. */
  readonly #published: RecentTable<true>;
  readonly #publish: (events: readonly EventOnKey[]) => void;

  constructor(clock: Clock, publish: (events: readonly EventOnKey[]) => void) {
    this.#open = new RecentTable(clock, TALLY_LIFETIME_MS, OPEN_BYTES_MAX, endWaits);
    this.#published = new RecentTable(clock, TALLY_LIFETIME_MS, PUBLISHED_BYTES_MAX);
    this.#publish = publish;
  }

  count(replica: string, reports: readonly Report[]): void {
    const events: EventOnKey[] = [];
    for (const report of reports) {
      const id = idOf(report);
      if (this.#published.get(id)) continue;
      const tally = this.#open.get(id) ?? { votes: [] };
      tally.votes.push({ replica, owners: report.owners, since: report.since });
      if (this.#hasMajority(tally)) {
        this.#open.delete(id);
        this.#published.set(id, true);
        events.push([report.key, 'expired']);
        endWaits(tally);
      } else this.#open.set(id, tally);
    }
    this.#publish(events);
  }

  /** Resolves when a report that was counted waits for no others: its event is published, or it is forgotten. */
  whenClosed(report: Report): Promise<void> {
    const tally = this.#open.get(idOf(report));
    return new Promise((resolve) => {
      if (tally === undefined) resolve();
      else tally.waiters = [...(tally.waiters ?? []), resolve];
    });
  }

  onTick(nowMs: number): void {
    this.#open.onTick(nowMs);
    this.#published.onTick(nowMs);
  }

  /** The reports that prove an expiry, among this many replicas. */
  quorumOf(replicas: number): number {
    return majority(replicas);
  }

  /** A report counts for its own replica set and for later ones. An earlier set knows nothing of renewals since its cutover. */
  #hasMajority({ votes }: Tally): boolean {
    return votes.some(({ owners, since }) => {
      const voters = owners.filter((name) =>
        votes.some((vote) => vote.replica === name && vote.since <= since),
      );
      return voters.length >= this.quorumOf(owners.length);
    });
  }
}

function idOf({ key, time, node }: Report): string {
  return versionId(time, node) + key;
}

function endWaits({ waiters = [] }: Tally): void {
  for (const resolve of waiters) resolve();
}
