/** What a protocol of clients needs of the node that it runs on, whichever protocol it is. */
import type { Histogram } from '../base/histogram.js';
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';
import type { Usage } from '../ports/usage.js';
import type { ScanPage, ScanPageRequest } from '../replication/coordinator/scan-page.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { RemotePeer } from '../replication/peer.js';
import type { KeyHasher } from '../ring/hash.js';
import type { Slot } from '../ring/slot.js';
import type { Body } from '../wire/body.js';

export interface StoreHost {
  readonly clock: Clock;
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly coordinator: Coordinator;
  readonly name: string;
  /** As `quoral/0.1.0`. */
  readonly software: string;
  /** When the node was made, in monotonic ms. */
  readonly startedMs: number;
  /** `host:port`. */
  address(): string;
  usage(): Usage;
  /** As STATUS answers. */
  status(): Body;
  /**
   * The same of each member, asked at the same time; of one that does not answer within a second its name, address, `problem`, and
   * `no answer` as its state. @throws KvError `NOT_A_MEMBER`.
   */
  statuses(): Promise<readonly Body[]>;
  /** The other members. */
  peers(): readonly RemotePeer[];
  /** How full its queues and tables are. */
  gauges(): Readonly<Record<string, number>>;
  /** What it has counted and timed since its start, beside what its status says. */
  readonly meters: StoreMeters;
  /** Whether this node takes requests now, piece by piece. It says nothing of other nodes. */
  readiness(): readonly ReadyCheck[];
  /** As RING answers: the configuration, which members are live, and who says so. @throws KvError `NOT_A_MEMBER`. */
  ring(): Promise<Body>;
  /** How far the cluster is from what is wanted of it; what its members say together. @throws KvError `NOT_A_MEMBER`. */
  moves(): Promise<Body>;
  /** For each slot its owners; of those that this node keeps also their state, keys and tombstones. */
  slots(): readonly Body[];
  /** As REPAIR answers, when it has ended: what was compared and moved, of one slot or of all. @throws KvError */
  repair(slot: number | undefined): Promise<Body>;
  /** As CHANGE_CLUSTER answers: the epoch in which the change is wanted, or what it would move. @throws KvError */
  changeCluster(change: Body): Promise<Body>;
  /** As LOG_LEVEL answers; sets it when one is given. @throws KvError `BAD_REQUEST`. */
  logLevel(level: string | undefined): Promise<Body>;
  /** As OWNERS answers: slot, hash, and the replicas of a key with their addresses and whether they are live. */
  owners(key: Uint8Array): Promise<Body>;
  /** One page of the cluster's keys. @throws KvError `QUORUM_UNAVAILABLE`. */
  scan(request: ScanPageRequest): Promise<ScanPage>;
  /** How many keys the cluster holds: exact while nothing is written, else an estimate. */
  countKeys(): Promise<KeyCount>;
}

export interface StoreMeters {
  /** From a batch of writes leaving for the storage until it was in the log. */
  readonly commits: Histogram;
  /** The same for those that had to be on the disk. */
  readonly syncs: Histogram;
  /** By how much the node's timer was late, twice a second: what a request may have to wait before anybody looks at it. */
  readonly lags: Histogram;
  /** Keys that this node's replica has looked up, and those of them that were not in memory. */
  readonly lookUps: number;
  readonly misses: number;
  /** How often it has suspected another member, and has objected to being suspected. */
  readonly suspicions: number;
  readonly refutations: number;
  /** Slots that it takes over from others now. */
  readonly slotsComing: number;
  /** For how long each slot has differed that differs from another replica now. */
  slotLagsMs(): readonly number[];
  /** About how many keys the cluster holds; undefined: this node has counted none of its slots yet. */
  keysEstimate(): number | undefined;
}

export interface KeyCount {
  readonly keys: number;
  /** Of them, those with an expiry. */
  readonly expiring: number;
  /** In ascending order, those in which there may be keys: each that holds one, or that nobody can count now. */
  readonly slots: readonly Slot[];
}

export interface ReadyCheck {
  readonly name: string;
  /** Undefined: it is ready. */
  readonly problem: string | undefined;
}
