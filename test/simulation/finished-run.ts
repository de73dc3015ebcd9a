/**
 * What a run leaves behind for the checkers: what the clients saw, what the disks held, how full the nodes' tables were.
 * A checker is given one, and says in plain sentences what is wrong with it.
 */

import type { TakenBackup } from './checkers/backups.ts';
import type { Growth } from './checkers/growth.ts';
import type { ListedPage } from './checkers/listings.ts';
import type { StoredRecords } from './checkers/replicas.ts';
import type { Scan } from './checkers/scans.ts';
import type { Glimpse, RecordedTransaction } from './checkers/transactions.ts';
import type { Circumstances, Sighting } from './checkers/version-order.ts';
import type { RecordedWatch } from './checkers/watches.ts';
import type { QuorumOperation } from './checkers/weak-reads.ts';
import type { Group } from './transactions/groups.ts';

export interface Checker {
  readonly name: string;
  /** @returns what is wrong, a sentence each; empty when nothing is. */
  check(run: FinishedRun): string[];
}

/** What was left of a node when it had been stopped. */
export interface Leftovers {
  readonly node: string;
  readonly timers: number;
  readonly sockets: number;
}

/** The disks at a moment when no client was at work and every key had just been read from all of its replicas. */
export interface Settled {
  /** For people: at which moment. */
  readonly when: string;
  readonly stored: StoredRecords;
  /**
   * The names of each key's replicas, for the keys that could be read. Without those whose record was damaged on the disk and
   * not asked for since.
   */
  readonly owners: ReadonlyMap<string, readonly string[]>;
}

export interface FinishedRun extends Circumstances {
  /**
   * What the clients saw of each key through majorities, the last reads and writes at every node included. A write that
   * may have happened stays open (`returnedAt` Infinity), as does one that fewer than a majority acknowledged.
   */
  readonly histories: ReadonlyMap<string, readonly QuorumOperation[]>;
  /** Reads that asked fewer than a majority. */
  readonly weakReads: ReadonlyMap<string, readonly QuorumOperation[]>;
  /** Of all these operations those whose version is known. */
  readonly sightings: ReadonlyMap<string, readonly Sighting[]>;
  /** All operations on the keys that transactions use. */
  readonly transactions: readonly RecordedTransaction[];
  readonly groups: readonly Group[];
  /** Some node's wall clock was wrong at some time, so a value may have expired early or late. */
  readonly hasClockSkew: boolean;
  readonly glimpses: readonly Glimpse[];
  /** Intents and transaction records that outlasted the load, a sentence each. */
  readonly unresolved: readonly string[];
  /** Scans that ran to their end. */
  readonly scans: readonly Scan[];
  /** The pages of all listings, and how many listings must have been completed. */
  readonly pages: readonly ListedPage[];
  readonly listingsMin: number;
  /** Ordered indexes that differed from their records or stayed incomplete, a sentence each. */
  readonly wrongIndexes: readonly string[];
  /** Stored roots that lacked pages, and pages that leaked, a sentence each. */
  readonly wrongTrees: readonly string[];
  /** What `backup-taker.ts` has found by itself, a sentence each. */
  readonly wrongBackups: readonly string[];
  /** The violations of blocking pops and streams, a sentence each. */
  readonly wrongQueues: readonly string[];
  /** All operations on the cells of `fields/cells.ts`. */
  readonly cells: readonly RecordedTransaction[];
  /** Hashes that kept expired fields or stayed unusable, a sentence each. */
  readonly wrongFields: readonly string[];
  /** See `Keys.opaque`. */
  readonly opaqueKeys: readonly string[];
  /** The keys of `flushes.ts` whose histories are not linearizable, a sentence each. */
  readonly wrongFlushes: readonly string[];
  /** Messages that were repeated, invented, lost or out of order, a sentence each. */
  readonly wrongMessages: readonly string[];
  /** Rounds of pipelines whose history is wrong, a sentence each. */
  readonly wrongPipelines: readonly string[];
  /** Absence marks that stayed, or outages that tested nothing, a sentence each. */
  readonly wrongOutages: readonly string[];
  /** Backups that were read completely. */
  readonly backups: readonly TakenBackup[];
  readonly watches: readonly RecordedWatch[];
  /** Watchers that never got the latest state, or ended with the wrong error, a sentence each. */
  readonly outdatedWatches: readonly string[];
  /** Since when (virtual ms) a record of a key may have been damaged, by key. */
  readonly damagedSince: ReadonlyMap<string, number>;
  /** After the faults, and in the end, after the last writes. */
  readonly settled: readonly Settled[];
  readonly growth: Growth;
  readonly leftovers: readonly Leftovers[];
  /** Operations that still failed when they should have succeeded again, a sentence each. */
  readonly unrecovered: readonly string[];
  /** Keys that no client had read, and whose replicas still differed when they should have been equal, a sentence each. */
  readonly divergent: readonly string[];
  /** What the repair of a node found when everything was equal, a sentence each. */
  readonly repaired: readonly string[];
  /** Epochs of which two nodes held different configurations, a sentence each. */
  readonly forkedConfigs: readonly string[];
}
