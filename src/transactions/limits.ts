/** What a small transaction may use, and what a large one may (`src/docs/large-transactions.md`). */
import { KvError } from '../base/errors.ts';
import {
  REQUEST_TIMEOUT_MS_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  TRANSACTION_SECONDS_DEFAULT,
} from '../base/limits.ts';
import { SEQUENCE_BYTES_MAX } from '../ops/sequence.ts';

export interface SizeLimits {
  /** The most keys of a transaction, including those that it only reads or watches. */
  readonly keysMax: number;
  /** The most bytes of written keys and their new values. */
  readonly writtenBytesMax: number;
  /** The most bytes of the states that a transaction holds, and also the most that one run may copy. */
  readonly copiedBytesMax: number;
  /**
   * The most bytes of old values that a transaction with a program keeps. Exceeding this is no error: a large transaction drops
   * further values, and reads them again when a run needs them.
   */
  readonly heldBytesMax: number;
}

export interface TransactionLimits {
  /** A transaction that exceeds these starts again as a large one. */
  readonly small: SizeLimits;
  readonly large: SizeLimits;
  /** The time of a small transaction, and the time that a large one may go without progress. */
  readonly stallMs: number;
  /** The time of a large transaction, from its admission. */
  readonly totalMs: number;
  /** A larger record is paged. */
  readonly flatRecordBytesMax: number;
}

type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined };

export interface TransactionLimitOptions
  extends Optional<Pick<TransactionLimits, 'stallMs' | 'totalMs' | 'flatRecordBytesMax'>> {
  readonly small?: Partial<SizeLimits>;
  readonly large?: Optional<SizeLimits>;
}

export const SMALL_LIMITS: SizeLimits = {
  keysMax: TRANSACTION_KEYS_MAX,
  writtenBytesMax: TRANSACTION_BYTES_MAX,
  copiedBytesMax: SEQUENCE_BYTES_MAX,
  heldBytesMax: SEQUENCE_BYTES_MAX,
};

const MIB = 1024 * 1024;
/** The defaults grow with the memory limit up to this. A node without one counts as having half. */
const MEMORY_BYTES_MAX = 2048 * MIB;
/** A node under load needs this much without any large transaction. */
const BASE_MEMORY_BYTES = 128 * MIB;
const KEYS_PER_MIB = 1000;
/** The new values stay in memory until they are released, beside the state of each key. */
const WRITTEN_SHARE = 1 / 8;
/** For the old values. A small transaction has few keys, and may hold twice as much. */
const HELD_SHARE = 1 / 32;
/** One value never makes a transaction large. */
const HELD_BYTES_MIN = 24 * MIB;

/** @param memoryLimitBytes the node's memory limit; 0 for none. */
export function transactionLimits(
  options: TransactionLimitOptions = {},
  memoryLimitBytes = 0,
): TransactionLimits {
  const memoryBytes = Math.min(memoryLimitBytes || MEMORY_BYTES_MAX / 2, MEMORY_BYTES_MAX);
  const affordableKeys = Math.floor((memoryBytes - BASE_MEMORY_BYTES) / MIB) * KEYS_PER_MIB;
  const {
    keysMax = Math.max(2 * TRANSACTION_KEYS_MAX, affordableKeys),
    writtenBytesMax = Math.floor(memoryBytes * WRITTEN_SHARE),
    copiedBytesMax = Math.max(SEQUENCE_BYTES_MAX, 2 * writtenBytesMax),
    heldBytesMax = memoryBytes * HELD_SHARE,
  } = options.large ?? {};
  const small = { ...SMALL_LIMITS, ...options.small };
  return {
    small: {
      keysMax: Math.min(small.keysMax, keysMax),
      writtenBytesMax: Math.min(small.writtenBytesMax, writtenBytesMax),
      copiedBytesMax: Math.min(small.copiedBytesMax, copiedBytesMax),
      heldBytesMax: Math.min(small.heldBytesMax, Math.max(HELD_BYTES_MIN, 2 * memoryBytes * HELD_SHARE)),
    },
    large: { keysMax, writtenBytesMax, copiedBytesMax, heldBytesMax },
    stallMs: options.stallMs ?? REQUEST_TIMEOUT_MS_MAX,
    totalMs: options.totalMs ?? TRANSACTION_SECONDS_DEFAULT * 1000,
    flatRecordBytesMax: options.flatRecordBytesMax ?? 512 * 1024,
  };
}

const PROBLEMS: Record<keyof SizeLimits, (most: number) => string> = {
  keysMax: (most) => `a transaction may use at most ${most} keys`,
  writtenBytesMax: (most) => `a transaction may write at most ${most} bytes of keys and values`,
  copiedBytesMax: (most) => `the transaction copies more than ${most} bytes`,
  heldBytesMax: (most) => `the keys of the transaction hold more than ${most} bytes`,
};

/** Definite. It makes a small transaction large, and fails a large one. */
export class LimitError extends KvError {
  readonly limit: keyof SizeLimits;

  /** @param remedy by default, to raise the option. */
  constructor(limit: keyof SizeLimits, limits: SizeLimits, remedy?: string) {
    const option = limit === 'keysMax' ? '--max-transaction-keys' : '--max-transaction-size';
    const advice = `split it, or ${remedy ?? `raise kvd ${option}`}`;
    super('TOO_LARGE', `${PROBLEMS[limit](limits[limit])}; ${advice}`, { definite: true });
    this.limit = limit;
  }
}
