/**
 * The source of `expired` events (`src/docs/events.md`). A replica that stores an expired form may only have missed a renewal. So it
 * reports to the slot's first live replica, which publishes the event once a majority has reported the same version.
 */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import type { PubSubCounters } from '../../base/counters.js';
import { RecencyMap } from '../../base/recency-map.js';
import { majority } from '../../membership/config/cluster-config.js';
import { SETTINGS_LEVEL } from '../../membership/config/feature-level.js';
import type { EventOnKey } from '../../ops/key-events.js';
import type { Clock } from '../../ports/clock.js';
import type { Coordinator } from '../../replication/coordinator.js';
import { slotSchema } from '../../replication/slot-schemas.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { slotOf } from '../../ring/slot.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { handle, peerRpc, type RpcMembers } from '../../wire/peer-rpc.js';
import * as s from '../../wire/schema.js';

/** An expired form that comes longer than this before its time is an eviction. */
export const EARLY_MS = 2000;
const REPORTS_PER_CALL = 256;
const CALL_TIMEOUT_MS = 3000;
/** How long a report is retried, and waits for the others. */
const LIFETIME_MS = 60_000;
/** For the reports on their way, and again for those that wait for a majority. */
const BYTES_MAX = 8 * 1024 * 1024;
const ENTRY_BYTES = 200;

/** A stored key, its slot, and the version of its expired form. */
const report = s.tuple(
  s.convert(s.bytes, (bytes) => latin1(bytes), latin1Bytes),
  slotSchema,
  s.count,
  s.count,
);
type Report = s.Infer<typeof report>;

export const EXPIRED_KEYS = peerRpc('EXPIRED_KEYS', 0xa1, {
  level: SETTINGS_LEVEL,
  request: s.map({ keys: s.array(report, REPORTS_PER_CALL) }),
  reply: s.empty,
});

export interface ExpiryReportsOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly coordinator: Pick<Coordinator, 'placement' | 'events'>;
  readonly committer: Pick<GroupCommitter, 'whenCommitted'>;
  readonly peers: RpcMembers;
  readonly counters: PubSubCounters;
}

interface Batch {
  readonly reports: Report[];
  readonly untilMs: number;
}

export class ExpiryReports {
  readonly handlers = [
    handle(EXPIRED_KEYS, ({ keys }, { name }) => {
      this.#count(name, keys);
      return {};
    }),
  ];
  readonly #options: ExpiryReportsOptions;
  /** The reports that wait for the newest batch of the log. */
  #queued: (Batch & { readonly seq: number }) | undefined;
  readonly #failed: Batch[] = [];
  #reportBytes = 0;
  readonly #tallies = new RecencyMap<string, { readonly replicas: string[]; readonly untilMs: number }>();
  #tallyBytes = 0;

  constructor(options: ExpiryReportsOptions) {
    this.#options = options;
  }

  /** This node's voting replica has replaced a value with an expired form, in the log's batch `seq`. */
  onExpired(key: KeyRef, time: number, node: number, seq: number, dueMs: number): void {
    const { coordinator, committer, clock, counters } = this.#options;
    if (coordinator.events?.enabled.includes('expired') !== true || dueMs > clock.wallMs() + EARLY_MS) return;
    if (this.#reportBytes > BYTES_MAX) {
      counters.eventsDropped++;
      return;
    }
    if (this.#queued?.seq !== seq || this.#queued.reports.length === REPORTS_PER_CALL) {
      const batch = { seq, reports: [], untilMs: clock.monotonicMs() + LIFETIME_MS };
      this.#queued = batch;
      void committer.whenCommitted().then((isCommitted) => {
        if (this.#queued === batch) this.#queued = undefined;
        if (isCommitted) this.#send(batch);
        else this.#forget(batch.reports);
      });
    }
    this.#queued.reports.push([latin1(key.key()), slotOf(key.hashHi), time, node]);
    this.#reportBytes += ENTRY_BYTES + key.length;
  }

  onTick(nowMs: number): void {
    for (const batch of this.#failed.splice(0)) {
      if (nowMs < batch.untilMs) this.#send(batch);
      else {
        this.#options.counters.eventsDropped += batch.reports.length;
        this.#forget(batch.reports);
      }
    }
    while ((this.#tallies.oldest?.value.untilMs ?? Infinity) <= nowMs)
      this.#dropTally(this.#tallies.oldest!.key);
  }

  /** The reports that prove an expiry, among this many replicas. */
  quorumOf(replicas: number): number {
    return majority(replicas);
  }

  #send({ reports, untilMs }: Batch): void {
    const { name, coordinator, peers } = this.#options;
    const byLeader = new Map<string, Report[]>();
    for (const each of reports) {
      const leader = coordinator.placement.owners(each[1]).find(({ isLive }) => isLive)?.name ?? name;
      if (!byLeader.has(leader)) byLeader.set(leader, []);
      byLeader.get(leader)!.push(each);
    }
    for (const [leader, keys] of byLeader) {
      if (leader === name) {
        this.#count(name, keys);
        this.#forget(keys);
      } else
        peers.call(leader, EXPIRED_KEYS, { keys }, CALL_TIMEOUT_MS).then(
          () => this.#forget(keys),
          () => this.#failed.push({ reports: keys, untilMs }),
        );
    }
  }

  #forget(reports: readonly Report[]): void {
    for (const [key] of reports) this.#reportBytes -= ENTRY_BYTES + key.length;
  }

  #count(replica: string, reports: readonly Report[]): void {
    const { coordinator, clock } = this.#options;
    const events: EventOnKey[] = [];
    for (const [key, slot, time, node] of reports) {
      const id = `${time} ${node} ${key}`;
      if (!this.#tallies.has(id)) {
        this.#tallies.set(id, { replicas: [], untilMs: clock.monotonicMs() + LIFETIME_MS });
        this.#tallyBytes += ENTRY_BYTES + id.length;
      }
      const { replicas } = this.#tallies.get(id)!;
      const owners = coordinator.placement.owners(slot);
      if (replicas.includes(replica) || !owners.some(({ name }) => name === replica)) continue;
      replicas.push(replica);
      const count = owners.filter(({ name }) => replicas.includes(name)).length;
      if (count === this.quorumOf(owners.length)) events.push([key, 'expired']);
      if (count === owners.length) this.#dropTally(id);
    }
    while (this.#tallyBytes > BYTES_MAX) this.#dropTally(this.#tallies.oldest!.key);
    coordinator.events?.publish(events);
  }

  #dropTally(id: string): void {
    this.#tallies.delete(id);
    this.#tallyBytes -= ENTRY_BYTES + id.length;
  }
}
