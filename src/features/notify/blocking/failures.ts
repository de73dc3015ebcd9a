/** Decides which failures a wait outlasts. */
import { type ErrorCode, KvError } from '../../../base/errors.ts';

const TRANSIENT: ReadonlySet<ErrorCode> = new Set([
  'QUORUM_UNAVAILABLE',
  'QUORUM_TIMEOUT',
  'QUORUM_CONTESTED',
  'BUSY',
  'CLOCK_NOT_READY',
  'STORAGE_FAILED',
  'SYNCING',
  'EPOCH_MISMATCH',
  'CONFIG_CHANGING',
]);

export function isTransient(error: unknown): boolean {
  return error instanceof KvError && (!error.definite || TRANSIENT.has(error.code));
}
