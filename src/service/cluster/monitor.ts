/** Read-only views of the node and the cluster. Gateways reach them only through a session. */

import type { DetectionCounters, TransactionCounters, WatchCounters } from '../../base/counters.ts';
import { definite, messageOf } from '../../base/errors.ts';
import type { Histogram } from '../../base/histogram.ts';
import { type MoveStatus, readStatus } from '../../base/node-status.ts';
import type { SlotMap } from '../../base/slot-map.ts';
import { describePendingChanges, moveProgress } from '../../membership/changes/move-progress.ts';
import { FLOOR_LEVEL } from '../../membership/config/feature-level.ts';
import { MOVE_PROGRESS } from '../../membership/rpcs.ts';
import type { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import type { RequestMeter } from '../../replication/coordinator/request-meter.ts';
import type { RemotePeer } from '../../replication/peer.ts';
import type { Body } from '../../wire/body.ts';
import { httpField } from '../../wire/http-field.ts';
import { notAMember } from './member-lookup.ts';
import { Overviews, type OverviewsOptions } from './overviews.ts';
import { hasAllQuorums } from './own-reach.ts';
import type { ClusterParts } from './parts.ts';
import { slotMap, slotViews } from './slots.ts';

/** The public numbers and histograms of a component, without its methods. */
type Readings<T> = { readonly [K in keyof T as T[K] extends number | Histogram ? K : never]: T[K] };

/** Measurements that are not part of the status. */
export interface Meters {
  readonly store: Readings<ClusterParts['store']>;
  readonly committer: Readings<ClusterParts['committer']>;
  /** The slots that this node is taking over. */
  readonly incoming: Readings<ClusterParts['incoming']>;
  readonly detection: Readonly<DetectionCounters>;
  readonly watches: Readonly<WatchCounters>;
  /** Event-loop lag: how late the node's timer fired, sampled twice a second. */
  readonly lags: Histogram;
  /** For each slot that differs from another replica, how long it has differed. */
  slotLagsMs(): readonly number[];
  /** The estimated number of keys in the cluster; undefined until this node has counted one of its slots. */
  keysEstimate(): number | undefined;
  /** The names are also fields of INFO. */
  transactions(): Readonly<TransactionCounters & { intents: number; unresolvedIntents: number }>;
}

export interface MonitorOptions extends OverviewsOptions {
  /** The advertised address. */
  readonly address: () => string;
  /** Identifies this run of the process. */
  readonly run: string;
  readonly antiEntropy: AntiEntropy;
  readonly ownMove: () => MoveStatus | null;
  readonly gauges: () => Readonly<Record<string, number>>;
  readonly meters: Meters;
}

/** A member that does not respond within this time is left out. */
const MOVES_TIMEOUT_MS = 1000;

export class Monitor {
  /** The reply to STATUS. */
  readonly status: MonitorOptions['status'];
  /** The current sizes of queues and tables. */
  readonly gauges: MonitorOptions['gauges'];
  readonly meters: Meters;
  readonly requests: RequestMeter;
  readonly clientRequests: MonitorOptions['totals'];
  readonly overviews: Overviews;
  readonly #options: MonitorOptions;

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.status = options.status;
    this.gauges = options.gauges;
    this.meters = options.meters;
    this.requests = options.parts.coordinator.meter;
    this.clientRequests = options.totals;
    this.overviews = new Overviews(options);
  }

  /** The other members. */
  peers(): readonly RemotePeer[] {
    return [...this.#options.parts.peers.links()];
  }

  /** Whether every slot has enough live replicas for its read and write quorums. */
  isAvailable(): boolean {
    return hasAllQuorums(this.#options.parts.coordinator.placement);
  }

  /** The owners of each slot; for this node's slots also their state, keys and tombstones. */
  slots(): readonly Body[] {
    return slotViews(this.#options.parts, this.#options.antiEntropy);
  }

  /** The compact form of {@link slots}, with the slots that are moving. @throws KvError `NOT_A_MEMBER`. */
  slotMap(): SlotMap {
    return slotMap(this.#options.parts, this.#options.antiEntropy);
  }

  /** The configuration, and the names of the members that are live. @throws KvError `NOT_A_MEMBER`. */
  async ring() {
    const { parts, memberLookup, name, address } = this.#options;
    const { config } = parts.state;
    if (config === undefined) throw notAMember(parts.joinWaits);
    // A process that has given up its identity must not look like a rival to the one that has kept it.
    if (parts.peers.isClosed) throw definite('NOT_A_MEMBER', 'this node is shutting down');
    const live = config.members
      .map((member) => member.name)
      .filter((member) => memberLookup.peer(member).isLive);
    const members = config.members.map((member) => ({
      ...member,
      ...httpField(memberLookup.httpAddress(member.name)),
    }));
    const peers = [...parts.peers.links()].filter((link) => link.isHeard);
    const running = [{ name, address: address() }, ...peers.map(({ name, address }) => ({ name, address }))];
    const roundTripMs = parts.coordinator.roundTrips.farthestMs;
    const failed = [...parts.peers.links()].filter((link) => link.hasFailedStorage).map((link) => link.name);
    if (parts.storage.isFailed) failed.push(name);
    return {
      ...config,
      members,
      live,
      ...(failed.length > 0 && { failed }),
      self: name,
      floor: FLOOR_LEVEL,
      run: this.#options.run,
      running,
      ...(roundTripMs > 0 && { roundTripMs }),
    };
  }

  /**
   * The status of every member. An unresponsive member delays the result by at most a second. @throws KvError
   * `NOT_A_MEMBER`.
   */
  async statuses(): Promise<readonly Body[]> {
    const { parts, name: own, status } = this.#options;
    const { config } = parts.state;
    if (config === undefined) throw notAMember(parts.joinWaits);
    return Promise.all(
      config.members.map(async ({ name, address: configured }) => {
        if (name === own) return status();
        const address = parts.peers.get(name)?.address ?? configured;
        return parts.statusAt(address, name).catch((error: unknown) => {
          return { name, address, problem: messageOf(error), state: 'no answer' };
        });
      }),
    );
  }

  /** The pending cluster changes, and their progress over all members. @throws KvError `NOT_A_MEMBER`. */
  async moves(): Promise<Body> {
    const { parts, name: own, ownMove } = this.#options;
    const { config } = parts.state;
    if (config === undefined) throw notAMember(parts.joinWaits);
    const requests = config.members.map(async ({ name }) => {
      if (name === own) return { name, move: ownMove() };
      const request = parts.peers.call(name, MOVE_PROGRESS, { status: true }, MOVES_TIMEOUT_MS);
      return { name, move: readStatus({ move: (await request.catch(() => undefined))?.status }).move };
    });
    return {
      moves: moveProgress(await Promise.all(requests)) ?? null,
      wishes: describePendingChanges(config.members),
    };
  }
}
