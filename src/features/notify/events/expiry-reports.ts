/**
 * The source of `expired` events (`src/docs/expiry.md`). A replica reports each lapse to the nodes with subscribers, and each of those
 * counts the reports for itself. Until they have published the event, the replica delays its replies to writes of the key, so that no
 * event of those writes comes first.
 */
import type { PubSubCounters } from '../../../base/counters.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { hasSelf } from '../../../replication/peer.ts';
import type { Lapse, LapseListener } from '../../../replication/replica/lapses.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { ReplicaClient } from '../../../replication/replica/replica-client.ts';
import { Reply } from '../../../replication/reply.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { slotOf } from '../../../ring/slot.ts';
import { handle, type RpcHandler } from '../../../wire/peer-rpc.ts';
import { isResponding, type Link } from '../pubsub/link.ts';
import type { PubSub } from '../pubsub/pubsub.ts';
import { MovedLapses, type MovedLapsesOptions } from './moved-lapses.ts';
import { entryBytes, RecentTable } from './recent-table.ts';
import { AWAIT_LAPSE, CALL_TIMEOUT_MS, callsOf, LAPSES, type Report } from './rpcs.ts';
import { Tallies } from './tallies.ts';

/** The longest delay of a reply. A report that gets no majority always takes it, but then the other replicas form the write's quorum. */
const DELAY_MS_MAX = 250;
const DELAY_ROUND_TRIPS = 4;
const RECENT_BYTES_MAX = 8 * 1024 * 1024;

export interface ExpiryReportsOptions extends MovedLapsesOptions, Parts<'committer'> {
  readonly pubsub: PubSub;
}

/** The reports that wait for one batch of the log. */
interface Batch {
  readonly seq: number;
  readonly reports: Report[];
  readonly sent: Promise<void>;
}

/** A key's latest lapse, whose event may be unpublished. */
interface RecentLapse {
  readonly report: Report;
  readonly sent: Promise<void>;
  /** Shared by all writes of the key, and started by the first. */
  delay?: Promise<void>;
  isDelayOver?: true;
}

export class ExpiryReports implements LapseListener {
  readonly handlers: readonly RpcHandler[];
  readonly #options: ExpiryReportsOptions;
  readonly #tallies: Tallies;
  readonly #calls: ReportCalls;
  readonly #moved: MovedLapses;
  readonly #recent: RecentTable<RecentLapse>;
  readonly #timers = new Set<Timer>();
  #queued: Batch | undefined;
  #isStopped = false;

  constructor(options: ExpiryReportsOptions) {
    const { clock, coordinator, pubsub } = options;
    this.#options = options;
    this.#tallies = new Tallies(clock, (events) => coordinator.events?.publish(events, 'node'));
    this.#calls = new ReportCalls(pubsub.counters);
    this.#moved = new MovedLapses(options, (reports) => this.#send(reports));
    this.#recent = new RecentTable(clock, CALL_TIMEOUT_MS, RECENT_BYTES_MAX);
    this.handlers = [
      handle(LAPSES, ({ reports }, { name }) => {
        this.#tallies.count(name, reports);
        return {};
      }),
      handle(AWAIT_LAPSE, ({ report }) => this.#tallies.whenClosed(report).then(() => ({}))),
      this.#moved.handler,
    ];
  }

  onLapse(key: KeyRef, { time, node }: Lapse, seq: number): void {
    const { coordinator, pubsub } = this.#options;
    const { placement } = coordinator;
    const slot = slotOf(key.hashHi);
    if (!hasSelf(placement.owners(slot)) || isSystemKey(key.bytes, key.start, key.length)) return;
    if (!pubsub.wantsEvents && pubsub.linksWantingEvents().length === 0) return this.#record([key.id()], []);
    const owners = placement.owners(slot).map(({ name }) => name);
    const report = { key: key.id(), slot, time, node, owners, since: placement.since(slot) };
    if (this.#queued?.seq !== seq) this.#queued = this.#newBatch(seq);
    this.#queued.reports.push(report);
    this.#recent.set(report.key, { report, sent: this.#queued.sent });
  }

  receiverOf(key: KeyRef, client: ReplicaClient): ReplicaClient {
    const lapse = this.#recent.isEmpty ? undefined : this.#recent.get(key.id());
    if (lapse === undefined || lapse.isDelayOver) return client;
    lapse.delay ??= this.#delayFor(lapse);
    return new DelayedClient(client, lapse.delay, this.#options.clock);
  }

  onClusterChange(): void {
    this.#moved.onClusterChange(Array.from(this.#recent.values(), ({ report }) => report));
  }

  onTick(nowMs: number): void {
    this.#tallies.onTick(nowMs);
    this.#recent.onTick(nowMs);
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) this.#options.clock.clearTimer(timer);
  }

  #newBatch(seq: number): Batch {
    const reports: Report[] = [];
    const sent = this.#options.committer.whenCommitted().then((isCommitted) => {
      if (this.#queued?.reports === reports) this.#queued = undefined;
      if (isCommitted) this.#send(reports);
    });
    return { seq, reports, sent };
  }

  #send(all: readonly Report[]): void {
    const { name, peers, pubsub } = this.#options;
    if (pubsub.wantsEvents) this.#tallies.count(name, all);
    const links = pubsub.linksWantingEvents();
    const targets = links.map((link) => link.name);
    const unsent = new Set<string>();
    for (const [target, reports] of callsOf(all, () => targets))
      if (!this.#calls.start(target, reports, () => peers.call(target, LAPSES, { reports }, CALL_TIMEOUT_MS)))
        unsent.add(target);
    this.#record(
      all.map(({ key }) => key),
      links.filter((link) => unsent.has(link.name)),
    );
  }

  /** A node that misses a report may miss the event. */
  #record(keys: readonly string[], unsent: readonly Link[]): void {
    const { coordinator, pubsub } = this.#options;
    pubsub.record(coordinator.events?.addressesOf(keys.map((key) => [key, 'expired'])) ?? [], unsent);
  }

  async #delayFor(lapse: RecentLapse): Promise<void> {
    const { clock, coordinator, pubsub } = this.#options;
    const { report } = lapse;
    // A node that lacks the report would reply at once.
    await lapse.sent;
    if (this.#isStopped) return;
    const delayMs = coordinator.roundTrips.waitMs(DELAY_MS_MAX, DELAY_ROUND_TRIPS);
    const calls = pubsub
      .linksWantingEvents()
      .filter((link) => isResponding(link, clock))
      .map((link) => link.call(AWAIT_LAPSE, { report }, delayMs));
    const timer = await new Promise<Timer>((resolve) => {
      const limit: Timer = clock.setTimer(delayMs, () => resolve(limit));
      this.#timers.add(limit);
      void Promise.allSettled([this.#tallies.whenClosed(report), ...calls]).then(() => resolve(limit));
    });
    clock.clearTimer(timer);
    this.#timers.delete(timer);
    lapse.isDelayOver = true;
  }
}

/** Delays the replies that can count towards a quorum. To the protocols, this is a slow link. */
class DelayedClient extends ReplicaClient {
  readonly #client: ReplicaClient;
  readonly #delay: Promise<void>;
  readonly #clock: Clock;

  constructor(client: ReplicaClient, delay: Promise<void>, clock: Clock) {
    super();
    this.#client = client;
    this.#delay = delay;
    this.#clock = clock;
  }

  override onReply(id: number, reply: Reply): void {
    if (!reply.isInLog) return this.#client.onReply(id, reply);
    const copy = new Reply().copyFrom(reply);
    // Outside the promise, so that an exception ends the node as in any other reply.
    void this.#delay.then(() => this.#clock.defer(() => this.#client.onReply(id, copy)));
  }
}

const BYTES_PER_TARGET_MAX = 16 * 1024 * 1024;

/** Bounds the reports that are on their way to each node, so that a stalled node costs the others no events. */
class ReportCalls {
  readonly #bytes = new Map<string, number>();
  readonly #counters: PubSubCounters;

  constructor(counters: PubSubCounters) {
    this.#counters = counters;
  }

  /** Calls `send` at once if there is room. Otherwise, or if that rejects, the reports count as dropped. @returns whether it has called. */
  start(target: string, reports: readonly Report[], send: () => Promise<unknown>): boolean {
    const drop = () => {
      this.#counters.eventsDropped += reports.length;
    };
    if ((this.#bytes.get(target) ?? 0) > BYTES_PER_TARGET_MAX) {
      drop();
      return false;
    }
    const bytes = reports.reduce((sum, { key }) => sum + entryBytes(key), 0);
    this.#add(target, bytes);
    void send()
      .catch(drop)
      .then(() => this.#add(target, -bytes));
    return true;
  }

  #add(target: string, bytes: number): void {
    const total = (this.#bytes.get(target) ?? 0) + bytes;
    if (total === 0) this.#bytes.delete(target);
    else this.#bytes.set(target, total);
  }
}
