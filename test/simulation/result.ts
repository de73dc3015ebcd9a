/** What a run reports. */
import type { Operation } from '../support/linearizability.ts';
import type { SimulationOptions } from './options.ts';

export interface SimulationResult {
  readonly options: SimulationOptions;
  readonly ok: boolean;
  /** What is wrong, each with the checker's name before it. */
  readonly failures: readonly string[];
  /** The history of every key that a failure names. */
  readonly offending: ReadonlyMap<string, readonly Operation[]>;
  readonly operations: number;
  /** How often each kind of operation ended in each way. */
  readonly outcomes: ReadonlyMap<string, number>;
  /** How often each fault struck. */
  readonly faults: ReadonlyMap<string, number>;
  /** Empty without `pages`. */
  readonly pageActivity: ReadonlyMap<string, number>;
  /** Empty without `queues`. */
  readonly queueActivity: ReadonlyMap<string, number>;
  /** Empty without `outages`. */
  readonly outageActivity: ReadonlyMap<string, number>;
  /** Empty without a continuous backup. */
  readonly backupActivity: ReadonlyMap<string, number>;
  readonly virtualMs: number;
  /** Pieces of bytes that arrived somewhere. */
  readonly pieces: number;
  /** How long after the last fault all disks agreed; undefined when they never did. */
  readonly convergedMs: number | undefined;
  readonly transcriptHash: string;
}
