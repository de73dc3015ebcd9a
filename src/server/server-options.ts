/**
 * The options of a node on the real ports. `cli/node/node-options.ts` has their defaults and allowed values.
 *
 * These types are published with `quoral/server`, so this file may import only types that the package contains.
 */
import type { LogLevel } from '../ports/log.js';
import type { AuthOptions, TlsOptions } from './security-options.js';

/** `auto`: the directory's existing engine, or `log` for a new directory. */
export type StorageChoice = 'auto' | 'log' | 'level' | 'memory';

/** Bytes, 0 for no limit, or `auto` for the container's limit. */
export type MaxMemory = number | 'auto';

export interface ServerOptions extends AuthOptions, TlsOptions {
  /** Unique in the cluster, and permanent. */
  readonly name: string;
  /** `host:port`. */
  readonly listen: string;
  /** The `host:port` at which peers and clients reach the node; `listen` if empty. */
  readonly advertise: string;
  /** The data directory, created if missing. Unused with the memory engine. */
  readonly data: string;
  /** Seed addresses. If empty, the node bootstraps a cluster. */
  readonly join: readonly string[];
  /** The number of nodes in `join`, if they form a cluster together when none of them is in one; 0: they do not. */
  readonly bootstrapExpect: number;
  /** Seconds that a bootstrap node without data waits for members of an existing cluster. */
  readonly founderWait: number;
  /** Turns a copy of a data directory into a member of the separate cluster of this name; empty: none. */
  readonly forkCluster: string;
  /** Starts although an earlier run lost its identity to another process. */
  readonly reclaimIdentity: boolean;
  readonly weight: number;
  readonly zone: string;
  readonly replicas: number;
  /** 0: a majority. */
  readonly readQuorum: number;
  /** 0: a majority. */
  readonly writeQuorum: number;
  readonly fsync: 'always' | 'everysec' | 'never';
  readonly storage: StorageChoice;
  /** Seconds before a tombstone may be collected. */
  readonly tombstoneGrace: number;
  /** Seconds after which a dead member is removed; 0: never. */
  readonly autoRemoveAfter: number;
  /** Keeps the cluster at its current feature level, so that the nodes can be rolled back. */
  readonly holdFeatureLevel: boolean;
  /** The mode that Redis connections start in. */
  readonly redisPipeline: 'fenced' | 'strict';
  /** Whether MSET, DEL and UNLINK on several keys are atomic on new Redis connections. */
  readonly redisMultikey: 'independent' | 'atomic';
  /** The size of the record cache, in MiB. */
  readonly cacheMb: number;
  readonly maxMemory: MaxMemory;
  /** The largest encoded size of a hash, set, sorted set or list, in bytes. */
  readonly maxCollectionSize: number;
  readonly logLevel: LogLevel;
  /** `host:port` for HTTP; empty: none. */
  readonly http: string;
  /** The `host:port` addresses at which clients reach HTTP, if they differ from `http`. */
  readonly httpAdvertise: readonly string[];
  /** Seconds before an idle HTTP connection is closed. */
  readonly httpKeepAlive: number;
}
