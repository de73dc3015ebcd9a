/**
 * The retry policy, as pure functions: which failures are retried, and after what delay.
 *
 * A read is always safe to retry, and so is an atomic operation while nodes can deduplicate it. A plain write is
 * retried only after a definite error. After an indeterminate one, a retry could overwrite another client's later write.
 */
import type { ErrorCode, KvError } from '../../base/errors.ts';
import { TlsMismatchError } from '../../ports/network.ts';
import type { Random } from '../../ports/random.ts';

/**
 * - `never`: a retry would fail again, or the caller has cancelled the operation.
 * - `elsewhere`: another node may succeed. Limited by `retries`.
 * - `soon`: a transient condition. Retried until the deadline.
 */
export type RetryClass = 'never' | 'elsewhere' | 'soon';

const RETRY_CLASS: Readonly<Record<ErrorCode, RetryClass>> = {
  BAD_REQUEST: 'never',
  TOO_LARGE: 'never',
  WRONG_TYPE: 'never',
  SCRIPT_FAILED: 'never',
  UNKNOWN_TYPE: 'never',
  JOIN_REFUSED: 'never',
  AUTH_REQUIRED: 'never',
  AUTH_FAILED: 'never',
  PERMISSION_DENIED: 'never',
  NO_SPACE: 'never',
  TIMEOUT: 'never',
  ABORTED: 'never',
  CLOSED: 'never',
  CONFLICT: 'never',
  QUORUM_UNAVAILABLE: 'elsewhere',
  QUORUM_TIMEOUT: 'elsewhere',
  QUORUM_CONTESTED: 'elsewhere',
  STORAGE_FAILED: 'elsewhere',
  SYNCING: 'elsewhere',
  NOT_A_MEMBER: 'elsewhere',
  REMOVED: 'elsewhere',
  CONNECTION_LOST: 'elsewhere',
  CONNECT_FAILED: 'elsewhere',
  PROTOCOL: 'elsewhere',
  INTERNAL: 'elsewhere',
  BUSY: 'soon',
  LOADING: 'soon',
  CLOCK_NOT_READY: 'soon',
  CONFIG_CHANGING: 'soon',
  EPOCH_MISMATCH: 'soon',
};

/** Errors that suggest that the cached ring is stale. */
const STALE_RING_CODES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'EPOCH_MISMATCH',
  'NOT_A_MEMBER',
  'REMOVED',
  'CONNECTION_LOST',
  'CONNECT_FAILED',
]);

const RETRY_DELAY_MS_FIRST = 10;
const RETRY_DELAY_MS_MAX = 250;
const CONFLICT_DELAY_MS_FIRST = 2;
const CONFLICT_DELAY_MS_MAX = 100;
const RECONNECT_DELAY_MS_FIRST = 50;
const RECONNECT_DELAY_MS_MAX = 3000;
/** The longest backoff after a refused login for a request that has no other node. The password may have changed since. */
export const RELOGIN_DELAY_MS_MAX = 250;

/** Whether a read whose long reply has broken off may succeed from the start. With `CONFLICT`, the node has lost the reply. */
export function mayStartOver({ code }: KvError): boolean {
  return code === 'CONFLICT' || RETRY_CLASS[code] !== 'never';
}

/** The inputs to the retry decision after a failed attempt. */
export interface Attempt {
  readonly code: ErrorCode;
  /** This attempt did not take effect. */
  readonly definite: boolean;
  /** The request is safe to resend even after an indeterminate outcome. */
  readonly isRepeatable: boolean;
  /** This attempt or an earlier one may have taken effect. */
  readonly isInDoubt: boolean;
  /** The number of failed attempts, including this one. */
  readonly failures: number;
  /** The client's `retries` setting. */
  readonly retries: number;
}

export function mayRetry(attempt: Attempt): boolean {
  if (!attempt.isRepeatable && !attempt.definite) return false;
  // Nodes return this code while the outcome of an earlier attempt is still unknown.
  const isUndecided = attempt.isInDoubt && attempt.code === 'QUORUM_CONTESTED';
  const retryClass = isUndecided ? 'soon' : RETRY_CLASS[attempt.code];
  if (retryClass === 'never' || attempt.retries === 0) return false;
  return retryClass === 'soon' || attempt.failures <= attempt.retries;
}

/** Whether a retry would fail again, on any node. */
export function isPermanent(error: KvError): boolean {
  return RETRY_CLASS[error.code] === 'never';
}

/** Whether a retry on the same node would fail again, until an operator changes that node or the client. */
export function isRefusal(error: KvError): boolean {
  const { code, cause } = error;
  // It ends a request, but says nothing about the next one.
  if (code === 'TIMEOUT') return false;
  return isPermanent(error) || code === 'PROTOCOL' || code === 'REMOVED' || cause instanceof TlsMismatchError;
}

/** Maps codes that this library does not know, such as those of a newer node, to `INTERNAL`. */
export function knownCode(code: string): ErrorCode {
  return Object.hasOwn(RETRY_CLASS, code) ? (code as ErrorCode) : 'INTERNAL';
}

/** Whether the error suggests a membership change. */
export function suggestsStaleRing(error: KvError): boolean {
  return STALE_RING_CODES.has(error.code);
}

/** The delay before attempt `failures` + 1: exponential up to 250 ms, with up to 50% jitter. */
export function retryDelayMs(failures: number, random: Random): number {
  return jittered(RETRY_DELAY_MS_FIRST, RETRY_DELAY_MS_MAX, failures, random);
}

/** The delay of a transaction after `conflicts` conflicts: exponential up to 100 ms, with up to 50% jitter. */
export function conflictDelayMs(conflicts: number, random: Random): number {
  return jittered(CONFLICT_DELAY_MS_FIRST, CONFLICT_DELAY_MS_MAX, conflicts, random);
}

/** The reconnect delay after `failures` consecutive failures: exponential up to 3 s, with up to 50% jitter. */
export function reconnectDelayMs(failures: number, random: Random): number {
  return jittered(RECONNECT_DELAY_MS_FIRST, RECONNECT_DELAY_MS_MAX, failures, random);
}

function jittered(firstMs: number, maxMs: number, failures: number, random: Random): number {
  const delayMs = Math.min(maxMs, firstMs * 2 ** Math.min(failures - 1, 20));
  // Jitter keeps clients that failed together from retrying together.
  return delayMs * (0.5 + random.next() / 2);
}
