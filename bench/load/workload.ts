/** Workloads: which operation comes next, on which key. The letters are YCSB's core workloads (Cooper et al. 2010). */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type KeyChooser, ScrambledZipfianKeys, UniformKeys } from './zipfian.ts';

/** The kinds of operations, as small integers: they are kept per request in flight. */
export const READ = 1;
export const WRITE = 2;
/** Adds 1 to a counter. */
export const INCREMENT = 3;
/** An increment with a request id, as the client library sends it. */
export const INCREMENT_WITH_ID = 5;
/** Reads a value and replaces it by compare-and-set, retrying on conflict. */
export const COMPARE_AND_SET = 4;
/** Runs a rate limiter's script, which increments a counter and makes a new one expire. */
export const LIMIT = 6;
/** Writes a key and the next one in one transaction. */
export const WRITE_2 = 7;
/** Writes a key and the next nine in one transaction. */
export const WRITE_10 = 8;
export type Kind =
  | typeof READ
  | typeof WRITE
  | typeof INCREMENT
  | typeof INCREMENT_WITH_ID
  | typeof COMPARE_AND_SET
  | typeof LIMIT
  | typeof WRITE_2
  | typeof WRITE_10;

/** The number of keys that a transaction of this kind writes; 0 for any other operation. */
export function transactionSize(kind: Kind | undefined): number {
  if (kind === WRITE_2) return 2;
  return kind === WRITE_10 ? 10 : 0;
}

export type WorkloadName = keyof typeof SHAPES;
export type Distribution = 'uniform' | 'zipfian';

/** A stream of operations. `advance` makes the next one current; its fields are read before the next `advance`. */
export interface OperationSource {
  /** Returns false at the end. */
  advance(): boolean;
  readonly kind: Kind;
  /** Index of the key, from 0. */
  readonly key: number;
}

interface WorkloadShape {
  /** Default: 0. */
  readonly readShare?: number;
  /** The kind of the operations that are not reads. Default: {@link WRITE}. */
  readonly writeKind?: Kind;
  /** Default: uniform. */
  readonly distribution?: Distribution;
  readonly about: string;
  /** Overrides `--keys`. */
  readonly keys?: number;
  /** The default of `--connections`. */
  readonly connections?: number;
  /** The load generator sends it to a node only over the Redis protocol, so only the comparisons offer it. */
  readonly needsRedisProtocol?: true;
}

const SHAPES = {
  get: { readShare: 1, about: 'reads only' },
  set: { about: 'writes only' },
  a: { readShare: 0.5, distribution: 'zipfian', about: 'YCSB A, 50 % reads, 50 % writes' },
  b: { readShare: 0.95, distribution: 'zipfian', about: 'YCSB B, 95 % reads, 5 % writes' },
  c: { readShare: 1, distribution: 'zipfian', about: 'YCSB C, reads only' },
  incr: { writeKind: INCREMENT, about: 'increments' },
  'incr-id': { writeKind: INCREMENT_WITH_ID, about: 'idempotent increments, with request ids' },
  cas: { writeKind: COMPARE_AND_SET, about: 'reads, then compare-and-set' },
  'hot-incr': {
    writeKind: INCREMENT,
    about: 'increments of one key, by 200 connections',
    keys: 1,
    connections: 200,
  },
  limiter: { writeKind: LIMIT, about: "a rate limiter's script", needsRedisProtocol: true },
  'txn-2': { writeKind: WRITE_2, about: 'transactions that write 2 keys', needsRedisProtocol: true },
  'txn-10': { writeKind: WRITE_10, about: 'transactions that write 10 keys', needsRedisProtocol: true },
} satisfies Record<string, WorkloadShape>;

export const WORKLOADS: Readonly<Record<WorkloadName, WorkloadShape>> = SHAPES;

/** Whether the workload needs preloaded keys. Counters start absent. */
export function needsKeys(workload: WorkloadName): boolean {
  const { writeKind } = WORKLOADS[workload];
  return writeKind !== INCREMENT && writeKind !== INCREMENT_WITH_ID && writeKind !== LIMIT;
}

/** Equal choices give equal streams of operations. */
export interface WorkloadChoice {
  readonly workload: WorkloadName;
  /** Default: uniform. */
  readonly distribution?: Distribution;
  readonly keys: number;
  readonly seed: number;
  /** Overrides the workload's share. */
  readonly readShare?: number;
}

/** An endless stream of random operations. */
export class Workload implements OperationSource {
  kind: Kind = READ;
  key = 0;
  readonly #random: SeededRandom;
  readonly #chooser: KeyChooser;
  readonly #readShare: number;
  readonly #writeKind: Kind;

  constructor(choice: WorkloadChoice) {
    this.#random = new SeededRandom(choice.seed);
    this.#readShare = choice.readShare ?? WORKLOADS[choice.workload].readShare ?? 0;
    this.#writeKind = WORKLOADS[choice.workload].writeKind ?? WRITE;
    // A stream of its own, so that the same keys are drawn whatever the mix of reads and writes.
    const random = new SeededRandom(choice.seed + 1);
    const Chooser = choice.distribution === 'zipfian' ? ScrambledZipfianKeys : UniformKeys;
    this.#chooser = new Chooser(random, choice.keys);
  }

  advance(): boolean {
    this.key = this.#chooser.next();
    this.kind = this.#random.next() < this.#readShare ? READ : this.#writeKind;
    return true;
  }
}

/** Writes each of the given keys once, in order. */
export class WriteEach implements OperationSource {
  readonly kind: Kind = WRITE;
  key = 0;
  readonly count: number;
  readonly #keyAt: (position: number) => number;
  #position = 0;

  constructor(count: number, keyAt: (position: number) => number) {
    this.count = count;
    this.#keyAt = keyAt;
  }

  advance(): boolean {
    if (this.#position === this.count) return false;
    this.key = this.#keyAt(this.#position++);
    return true;
  }
}
