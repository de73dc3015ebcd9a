/** The node services that every gateway depends on. */

import type { Backup } from '../features/backup/backup.ts';
import type { Eviction } from '../features/eviction/eviction.ts';
import type { Listing } from '../features/listing/listing.ts';
import type { Load } from '../features/load/load.ts';
import type { Notify } from '../features/notify/notify.ts';
import type { ClusterClock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Usage } from '../ports/usage.ts';
import type { KeyHasher } from '../ring/hash.ts';
import type { Service } from '../service/service.ts';
import type { ConnectionLimit } from './connection-limit.ts';

export interface Features {
  readonly listing: Listing;
  readonly notify: Notify;
  readonly eviction: Eviction;
  readonly backup: Backup;
  readonly load: Load;
}

export interface GatewayHost extends Features {
  readonly service: Service;
  readonly clock: ClusterClock;
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly connectionLimit: ConnectionLimit;
  readonly name: string;
  /** Name and version, such as `quoral/0.1.0`. */
  readonly software: string;
  /** When the node was created, in monotonic ms. */
  readonly startedMs: number;
  /** `host:port`. */
  address(): string;
  usage(): Usage;
}
