/**
 * The entry point of everything that tells clients of changes: watches, blocking commands, pub/sub, keyspace events, client tracking
 * and the command feed (`src/docs/notify.md`). The first two, and tracking, learn of changes from the replicas through `changes/`.
 */

import type { CheckedClock } from '../../membership/time/checked-clock.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { StoreParts } from '../../service/cluster/parts.ts';
import type { Collections } from '../../service/execution/collections.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { ClusterSettings } from '../../service/system/cluster-settings.ts';
import type { Flusher } from '../../wire/outbox.ts';
import type { Feature } from '../feature.ts';
import type { ClusterReads } from '../listing/cluster-reads.ts';
import { Blocking } from './blocking/blocking.ts';
import type { BlockRequest } from './blocking/invocations.ts';
import type { Blocked } from './blocking/waiter.ts';
import type { WatchLinksParts } from './changes/watch-links.ts';
import { WatchLinks } from './changes/watch-links.ts';
import { CommandFeed } from './command-feed/command-feed.ts';
import { eventSinkOf } from './events/event-sink.ts';
import { ExpiryReports } from './events/expiry-reports.ts';
import { NOTIFY_SETTING } from './events/flags.ts';
import { PubSub } from './pubsub/pubsub.ts';
import { Tracking } from './tracking/tracking.ts';
import type { Watch, WatchOptions, WatchSink, WatchTarget } from './watch/events.ts';
import type { WatchLimits } from './watch/limits.ts';
import { Watches } from './watch/watches.ts';

export interface NotifyParts
  extends WatchLinksParts,
    StoreParts<'hybridClock' | 'log' | 'promises' | 'store' | 'transactions' | 'votes'> {
  readonly name: string;
  /** Identifies this run of the process. */
  readonly run: string;
  readonly clock: CheckedClock;
  readonly flusher: Flusher;
  readonly collections: Collections;
  readonly settings: ClusterSettings;
  readonly reads: ClusterReads;
  /** The failure detector's verdict. */
  readonly isAlive: (member: string) => boolean;
  readonly watchLimits?: Partial<WatchLimits & { readonly queueBytesMax: number }> | undefined;
}

export class Notify implements Feature {
  readonly handlers: Feature['handlers'];
  readonly tasks: Feature['tasks'];
  readonly pubsub: PubSub;
  readonly feed: CommandFeed;
  readonly watches: Watches;
  readonly tracking: Tracking;
  readonly blocking: Blocking;

  constructor(parts: NotifyParts) {
    const { name, run, clock, hybridClock, hasher, log, flusher, isAlive } = parts;
    const { coordinator, transactions, collections, reads, watchLimits: limits } = parts;
    const { work, memory, pages, roundTrips, flushFences } = coordinator;
    const placement = () => coordinator.placement;
    const links = () => parts.peers.links();
    const ownWallMs = () => clock.ownWallMs();
    const isFlushing = () => flushFences.isFlushing;
    this.pubsub = new PubSub({
      run,
      ownWallMs,
      roundTrips,
      isAlive,
      work,
      clock,
      log,
      flusher,
      links,
      placement,
    });
    this.feed = new CommandFeed({ name, clock, log, flusher, links });
    const expiryReports = new ExpiryReports({ ...parts, pubsub: this.pubsub });
    const watchLinks = new WatchLinks(parts, limits?.queueBytesMax);
    const { subscriptions, peers, notifier } = watchLinks;
    this.watches = new Watches({ clock, transactions, subscriptions, reads, placement, work, pages, limits });
    this.tracking = new Tracking({ clock, memory, transactions, subscriptions, placement, isFlushing });
    this.blocking = new Blocking({
      clock,
      hybridClock,
      flushFences,
      log,
      memory,
      transactions,
      subscriptions,
      collections,
      placement,
      hasher,
      roundTrips,
      peers,
      links,
    });
    transactions.waiters = this.blocking.barriers;
    const events = keyspaceEvents(parts, this.pubsub, expiryReports);
    const { pubsub, feed, watches, tracking, blocking } = this;
    this.handlers = [pubsub, feed, expiryReports, notifier, blocking].flatMap(
      ({ handlers }): Feature['handlers'] => handlers,
    );
    this.tasks = [watches, tracking, blocking, pubsub, feed, expiryReports, watchLinks, events];
  }

  endWaits(timeoutMs: number): Promise<void> {
    this.watches.close();
    return this.blocking.close(timeoutMs);
  }

  /**
   * Delivers the target's current state, and then its changes. A prefix shows only the keys that the caller may read.
   * The target is copied.
   * @throws KvError if access is denied, or the node has too many watches.
   */
  watch(
    { access, faults }: ServiceSession,
    target: WatchTarget,
    sink: WatchSink,
    options: WatchOptions = {},
  ): Watch {
    const guarded: WatchSink = {
      onEvent: (event) => faults.run(() => sink.onEvent(event)) ?? false,
      onEnd: (error) => faults.run(() => sink.onEnd(error)),
    };
    return this.watches.open(access, target, guarded, options);
  }

  /**
   * Runs a blocking command as soon as its keys have something for it, or until the timeout among its arguments.
   * @param request its arguments are copied.
   * @returns undefined if the command never waits with these arguments. It has not run then.
   * @throws KvError if the arguments are invalid, access is denied, or the node takes no more waiters.
   */
  block(session: ServiceSession, request: BlockRequest, context = session.context()): Blocked | undefined {
    const { database, terms } = context;
    // The command's own timeout limits its whole wait, so an attempt may wait for a held key.
    const attempts =
      terms.timeout === 'chosen' ? { database, terms: terms.with({ timeout: 'patient' }) } : context;
    return this.blocking.open(
      {
        access: session.access,
        account: terms.account,
        database,
        gate: session.gate,
        keyProblem: (needed, key) => session.checks.keyProblem(needed, key, 0, key.length),
        transact: (attempt) => session.transact(attempt, attempts),
      },
      request,
    );
  }
}

/** Has the coordinator and the replica report the events that the cluster's setting enables. */
function keyspaceEvents(
  { coordinator, replica, settings }: NotifyParts,
  pubsub: PubSub,
  expiryReports: ExpiryReports,
): BackgroundTask {
  settings.observe(NOTIFY_SETTING, (flags) => {
    coordinator.events = eventSinkOf(flags, pubsub);
    replica.reportLapsesTo(coordinator.events?.enabled.includes('expired') ? expiryReports : undefined);
  });
  return {
    onLinkUp(): void {
      // Otherwise the peer's writes and expiries would have no events until the next tick.
      if (coordinator.events !== undefined) void settings.announce();
    },
  };
}
