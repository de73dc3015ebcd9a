/** The public types of `quoral/server`. This file may import only types that the package contains. */
import '../../src/client/async-dispose.ts';
import type { GivenOptions } from '../../src/options/table.ts';
import type { LogLevel } from '../../src/ports/log.ts';

/** A line of a node's log, with the fields that `kvd` prints. */
export interface LogEntry {
  readonly level: LogLevel;
  /** In ISO 8601. */
  readonly time: string;
  /** The node's name. */
  readonly node: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** The options of `kvd`, named as in its configuration file. */
export interface DaemonOptions extends GivenOptions {
  /** Unique in the cluster, and permanent. By default random in memory, and `n1` in a directory. */
  readonly name?: string | undefined;
  /** `host:port`; by default `127.0.0.1:0`, where port 0 means a free port. */
  readonly listen?: string | undefined;
  /** The data directory, created if missing. Without it, the data is kept in memory. */
  readonly data?: string | undefined;
}

/** The options that `kvd` does not have. */
export interface StartOptions {
  /** Receives the log lines from `logLevel` up. Without it they are dropped. Its errors are ignored. */
  readonly onLog?: ((entry: LogEntry) => void) | undefined;
  /** How long the start may take; 120,000 by default. */
  readonly startTimeoutMs?: number | undefined;
}

export interface NodeOptions extends DaemonOptions, StartOptions {}

/** The options that `startCluster` chooses for each node. */
export type ManagedOption = 'name' | 'data' | 'join' | 'bootstrapExpect';

/** The options of one node of a cluster. */
export interface MemberOptions extends Omit<DaemonOptions, ManagedOption> {}

/** The {@link MemberOptions} here apply to every node. */
export interface ClusterOptions extends MemberOptions, StartOptions {
  /**
   * The number of nodes, or each node's own options. They are named `n1`, `n2` and so on. By default 3, or as many as
   * `data` has.
   */
  readonly nodes?: number | readonly MemberOptions[] | undefined;
  /** The parent of the nodes' data directories. Without it, the data is kept in memory. */
  readonly data?: string | undefined;
}

/** What a node and a cluster have in common. */
export interface Embedded {
  /** The `host:port` of each node, for the client library and for Redis clients. */
  readonly addresses: readonly string[];
  /** A URL for `connect`, without credentials. */
  readonly url: string;
  /** Shuts down gracefully, and releases all ports, files and timers. Later calls wait for the same shutdown. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface EmbeddedNode extends Embedded {
  readonly name: string;
  /** `host:port`. */
  readonly address: string;
  /** `host:port`; undefined without the `http` option. */
  readonly httpAddress: string | undefined;
  /** `host:port`; undefined without the `sentinelListen` option. */
  readonly sentinelAddress: string | undefined;
  /** `host:port`; undefined without the `redisClusterListen` option. */
  readonly redisClusterAddress: string | undefined;
  /**
   * Resolves when the node has stopped, after `close` or a client's SHUTDOWN. Rejects with `REMOVED` if it stopped
   * because it is no longer a member, or `NOT_A_MEMBER` if it is a duplicate. Ignoring it causes no unhandled
   * rejection.
   */
  readonly closed: Promise<void>;
}

export interface EmbeddedCluster extends Embedded {
  readonly nodes: readonly EmbeddedNode[];
}
