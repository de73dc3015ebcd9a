/** The node services that every gateway depends on. */
import type { ClusterClock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';
import type { Usage } from '../ports/usage.js';
import type { KeyHasher } from '../ring/hash.js';
import type { Service } from '../service/service.js';
import type { ConnectionLimit } from './connection-limit.js';

export interface GatewayHost {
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
