/** The node services that every gateway depends on. */
import type { ClusterClock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Usage } from '../ports/usage.ts';
import type { KeyHasher } from '../ring/hash.ts';
import type { Service } from '../service/service.ts';
import type { ConnectionLimit } from './connection-limit.ts';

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
