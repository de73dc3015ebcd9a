/** The options of a node. `kvd` fills them in from its command line, environment and configuration file. */

import type { MultiKeyMode, PipelineMode } from '../gateway/redis/modes.js';
import type { WorkLimits } from '../scheduling/work-budget.js';
import type { WatchLimits } from '../service/watch/limits.js';
import type { FsyncPolicy } from '../storage/group-committer.js';

export interface NodeOptions {
  /** Unique in the cluster and permanent, because placement depends on it. */
  readonly name: string;
  /** `host:port` to listen on. */
  readonly listen: string;
  /** The `host:port` at which peers and clients reach the node; `listen` if empty or absent. */
  readonly advertise?: string;
  /** The HTTP `host:port` to advertise to the other members; empty or absent without HTTP. */
  readonly httpAddress?: string;
  /** Seed addresses, tried in turn. If empty, the node bootstraps a new cluster. A member uses them only to find the others after its address has changed. */
  readonly join: readonly string[];
  /** The number of nodes in `join`, if they form a cluster together when none of them is in one; 0 (the default) otherwise. */
  readonly bootstrapExpect?: number;
  /**
   * How long a node without data or seeds waits for members of an existing cluster before it bootstraps one; 2000 by
   * default.
   */
  readonly founderWaitMs?: number;
  /** Turns a copy of a data directory into a member of the separate cluster of this name; empty or absent for none. */
  readonly forkCluster?: string;
  /** Starts although an earlier run lost its identity to another process; false by default. */
  readonly reclaimIdentity?: boolean;
  /** Relative capacity; 0 holds no data and coordinates only. */
  readonly weight: number;
  /** Failure domain. */
  readonly zone: string;
  /** N, R and W of a cluster that this node bootstraps. For R and W, 0 means a majority. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  /**
   * When an acknowledged write is fsynced:
   * - `always`: before the acknowledgement. Survives power loss on all replicas, and costs one disk flush per batch.
   * - `everysec`: once a second. Survives kill -9, and through replication the power loss of one machine.
   * - `never`: when the operating system decides.
   */
  readonly fsync: FsyncPolicy;
  /** The minimum age of a tombstone before GC. Must exceed the time that any message is in flight. */
  readonly tombstoneGraceMs: number;
  /** Force-remove a member that has been dead for this long; 0 (the default) disables it. */
  readonly autoRemoveAfterMs?: number;
  /** Keeps the cluster at its current feature level, so that the nodes can be rolled back; false by default. */
  readonly holdFeatureLevel?: boolean;
  /** The largest encoded size to which a command may grow a collection; 8 MiB by default. */
  readonly collectionBytesMax?: number | undefined;
  /** The highest feature level that the node supports; `FEATURE_LEVEL_MAX` by default. Tests lower it to model an older version. */
  readonly featureLevelMax?: number;
  /** The maximum number of stored hints; 1,000,000 by default. Anti-entropy repairs writes beyond it. */
  readonly hintsMax?: number;
  /** The maximum number of requests coordinated at once; 100,000 by default. Further requests get BUSY. */
  readonly requestsMax?: number;
  /** How long writes to a key use two phases after repeated conflicts; 10 s by default. Tests set 0 to keep one-phase conflicts frequent. */
  readonly twoPhaseAfterConflictsMs?: number;
  /**
   * The maximum number of remembered versions that arrived by repair; 100,000 by default. Beyond it the replica drops the
   * oldest, and replies UNSURE to superseded writes that are no newer than those.
   */
  readonly rememberedMax?: number;
  /** Tests lower these. `queueBytesMax` limits the notifications that a replica keeps for one member, and `indexBytesMax` its prefix index. */
  readonly watchLimits?:
    | Partial<WatchLimits & { readonly queueBytesMax: number; readonly indexBytesMax: number }>
    | undefined;
  /** Tests lower these. */
  readonly workLimits?: Partial<WorkLimits> | undefined;
  /** The maximum number of client connections; 10,000 by default. Members have a reserve on top of it. */
  readonly clientsMax?: number;
  /** The initial pipeline ordering mode of Redis connections; `fenced` by default. */
  readonly redisPipeline?: PipelineMode;
  /** Whether MSET and DEL on several keys are atomic on new Redis connections; `independent` by default. */
  readonly redisMultikey?: MultiKeyMode;
  /** Also accepts peers and clients that present no credentials, for a rolling switch; false by default. */
  readonly authOptional?: boolean;
  /** Whether the node listens on an address other than loopback, for the status; false by default. */
  readonly isExposed?: boolean;
  /** Serves `/metrics` without a login; false by default. */
  readonly publicMetrics?: boolean;
  /** The size of the record cache; 0 disables it. */
  readonly cacheBytes: number;
  /** Near this much memory, the node shrinks its cache and then refuses new keys; 0 (the default) for no limit. */
  readonly memoryLimitBytes?: number;
  /** The budget for the memory held for clients. It follows from `memoryLimitBytes`, unless a test lowers it. */
  readonly clientMemoryBytes?: number | undefined;
  /** The name of the storage engine, for the status. */
  readonly storage: string;
  readonly software: string;
}
