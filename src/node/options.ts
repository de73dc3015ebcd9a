/** The options of a node: those of `options/table.ts`, the values that `server/serve.ts` derives, and limits that tests lower. */

import type { SurveyLimits } from '../features/listing/space/survey.ts';
import type { WatchLimits } from '../features/notify/watch/limits.ts';
import type { ServerOptions } from '../options/table.ts';
import type { BacklogLimits } from '../replication/replica/disk-backlog.ts';
import type { WorkLimits } from '../scheduling/work-budget.ts';
import type { OrderedLimits } from '../storage/ordered/stored-values.ts';
import type { TransactionLimitOptions } from '../transactions/limits.ts';

/** The node gets these in other units, or resolved. */
type Converted =
  | 'founderWait'
  | 'tombstoneGrace'
  | 'autoRemoveAfter'
  | 'excuseAfter'
  | 'cacheMb'
  | 'nodesPerHost'
  | 'maxMemory'
  | 'maxCollectionSize'
  | 'maxTransactionKeys'
  | 'maxTransactionSize'
  | 'maxTransactionTime'
  | 'storage';

export interface NodeOptions extends Omit<ServerOptions, Converted> {
  /** The HTTP `host:port` to advertise to the other members; empty or absent without HTTP. */
  readonly httpAddress?: string;
  /**
   * How long a node without data or seeds waits for members of an existing cluster before it bootstraps one; 2000 by
   * default.
   */
  readonly founderWaitMs?: number;
  /** The minimum age of a tombstone before GC. Must exceed the time that any message is in flight. */
  readonly tombstoneGraceMs: number;
  /** Force-remove a member that has been dead for this long; 0 (the default) disables it. */
  readonly autoRemoveAfterMs?: number;
  /** The time after which an absent member may be excused; 0 (the default) for never. */
  readonly excuseAfterMs?: number;
  /** The memory that its tombstones and hints must take. It follows from `memoryLimitBytes`, unless a test lowers it. */
  readonly excuseAboveBytes?: number | undefined;
  /** The largest encoded size to which a command may grow a collection; 8 MiB by default. */
  readonly collectionBytesMax?: number | undefined;
  /** The size at which the pages of a collection split; 2048 by default. Tests lower it, to no less than 16. */
  readonly pageBytes?: number | undefined;
  /** A longer string becomes a tree when it is edited; 16 pages by default. Tests lower it. */
  readonly plainStringBytesMax?: number | undefined;
  /** A prepare request names a cached record of at least this size; 512 by default. Tests lower it. */
  readonly namedRecordBytesMin?: number | undefined;
  /** A read of more than this many bytes of a large collection is streamed, in pieces of this size; 256 KiB by default. */
  readonly pieceBytes?: number | undefined;
  /** The highest feature level that the node supports; `FEATURE_LEVEL_MAX` by default. Tests lower it to the floor, to model the last release. */
  readonly featureLevelMax?: number;
  /** The maximum number of stored hints; 1,000,000 by default. Anti-entropy repairs writes beyond it. */
  readonly hintsMax?: number;
  /** The memory for the notes of continuous backups. It follows from `memoryLimitBytes`, unless a test lowers it. */
  readonly notesBytesMax?: number | undefined;
  /** The maximum number of requests coordinated at once; 100,000 by default. Further requests get BUSY. */
  readonly requestsMax?: number;
  /** How long writes to a key use two phases after repeated conflicts; 10 s by default. Tests set 0 to keep one-phase conflicts frequent. */
  readonly twoPhaseAfterConflictsMs?: number;
  /**
   * The maximum number of remembered versions that arrived by repair; 100,000 by default. Beyond it the replica drops the
   * oldest, and replies UNSURE to superseded writes that are no newer than those.
   */
  readonly rememberedMax?: number;
  /** Of a larger record, only the header is cached. Tests raise it, so that a tiny cache holds whole records. */
  readonly cachedRecordBytesMax?: number | undefined;
  /** Tests lower these. `queueBytesMax` limits the notifications that a replica keeps for one member. */
  readonly watchLimits?: Partial<WatchLimits & { readonly queueBytesMax: number }> | undefined;
  /** Lets a test sample a small store. */
  readonly surveyLimits?: SurveyLimits;
  /** Tests lower these. */
  readonly workLimits?: Partial<WorkLimits> | undefined;
  /** By default they follow from `memoryLimitBytes`. Tests lower the small ones, so that a few keys make a transaction large. */
  readonly transactionLimits?: TransactionLimitOptions | undefined;
  /** Tests lower these, so that a few keys fill many leaves of the ordered index. */
  readonly orderedLimits?: OrderedLimits | undefined;
  /** The maximum number of operations in a storage batch; 1000 by default. Tests lower it. */
  readonly batchOpsMax?: number | undefined;
  /** How far a replica's disk may fall behind before it refuses requests. Tests lower it. */
  readonly diskBacklog?: BacklogLimits | undefined;
  /** The longest pause between two attempts to reopen failed storage. Tests lower it. */
  readonly reopenDelayMsMax?: number | undefined;
  /** Committed records that did not fit in the cache are dropped from this count on; 256 by default. Tests lower it. */
  readonly uncachedSweepMin?: number | undefined;
  /** The maximum number of keys in a page of a repair's listing; 1000 by default. Tests lower it. */
  readonly repairKeysMax?: number | undefined;
  /** The time from the start to the first scrub; 5 minutes by default. Tests lower it. */
  readonly firstScrubMs?: number | undefined;
  /** The maximum number of client connections; 10,000 by default. Members have a reserve on top of it. */
  readonly clientsMax?: number;
  /** The process's limit on file descriptors, from which the default of `clientsMax` follows. */
  readonly descriptorsMax?: number | undefined;
  /** Whether the node listens on an address other than loopback; false by default. Such a node needs `bootstrap` to start a cluster alone. */
  readonly isExposed?: boolean;
  /** The size of the record cache; 0 disables it. */
  readonly cacheBytes: number;
  /** If set, the cache grows with the live data, until it and the logged versions take this much together. */
  readonly cacheGrowthBytes?: number | undefined;
  /** If set, that is also at most this share of the present memory limit. */
  readonly cacheGrowthShare?: number | undefined;
  /** The memory limit at the start, from which the node's budgets follow; 0 (the default) for none. */
  readonly memoryLimitBytes?: number;
  /** The budget for the memory held for clients. It follows from `memoryLimitBytes`, unless a test lowers it. */
  readonly clientMemoryBytes?: number | undefined;
  /** The name of the storage engine; see {@link isInMemory}. */
  readonly storage: string;
  readonly software: string;
}

/** Whether the engine's files are in the node's memory, and count against its limit. */
export function isInMemory({ storage }: Pick<NodeOptions, 'storage'>): boolean {
  return storage === 'memory';
}
