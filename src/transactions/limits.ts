/** What a small transaction may use, and what a large one may (`src/docs/large-transactions.md`). */
import { KvError } from '../base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX, TRANSACTION_BYTES_MAX, TRANSACTION_KEYS_MAX } from '../base/limits.js';
import { SEQUENCE_BYTES_MAX } from '../ops/sequence.js';

export interface SizeLimits {
  /** Including those that it only reads or watches. */
  readonly keysMax: number;
  /** Of keys and new values. */
  readonly writtenBytesMax: number;
  /** Of the states that it holds, and of what one run copies. */
  readonly copiedBytesMax: number;
}

export interface TransactionLimits {
  /** A transaction that exceeds these starts again as a large one. */
  readonly small: SizeLimits;
  readonly large: SizeLimits;
  /** The time of a small transaction, and the time that a large one may go without progress. */
  readonly stallMs: number;
  /** The time of a large transaction, from its admission. */
  readonly totalMs: number;
}

export interface TransactionLimitOptions extends Partial<Pick<TransactionLimits, 'stallMs' | 'totalMs'>> {
  readonly small?: Partial<SizeLimits>;
  readonly large?: Partial<SizeLimits>;
}

export const SMALL_LIMITS: SizeLimits = {
  keysMax: TRANSACTION_KEYS_MAX,
  writtenBytesMax: TRANSACTION_BYTES_MAX,
  copiedBytesMax: SEQUENCE_BYTES_MAX,
};

export function transactionLimits(options: TransactionLimitOptions = {}): TransactionLimits {
  return {
    small: { ...SMALL_LIMITS, ...options.small },
    large: { ...SMALL_LIMITS, keysMax: 500_000, ...options.large },
    stallMs: options.stallMs ?? REQUEST_TIMEOUT_MS_MAX,
    totalMs: options.totalMs ?? 600_000,
  };
}

const MESSAGES: Record<keyof SizeLimits, (most: number) => string> = {
  keysMax: (most) => `a transaction that writes may use at most ${most} keys; split it`,
  writtenBytesMax: (most) =>
    `a transaction on several keys may write at most ${most} bytes of keys and values; split it`,
  copiedBytesMax: (most) => `the transaction copies more than ${most} bytes; split it`,
};

/** Definite. It makes a small transaction large, and fails a large one. */
export class LimitError extends KvError {
  readonly limit: keyof SizeLimits;

  constructor(limit: keyof SizeLimits, limits: SizeLimits) {
    super('TOO_LARGE', MESSAGES[limit](limits[limit]), { definite: true });
    this.limit = limit;
  }
}
