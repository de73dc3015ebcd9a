/** The errors of scans and listings. */
import { definite, type ErrorCode, KvError } from '../../../base/errors.ts';
import { formatKey } from '../../../replication/coordinator/request.ts';

/** An `index` is incomplete, or a new `configuration` is still spreading. */
export type Obstacle = 'index' | 'configuration';

export class ListingError extends KvError {
  readonly obstacle: Obstacle | undefined;

  constructor(code: ErrorCode, message: string, obstacle: Obstacle | undefined) {
    super(code, message, { definite: true });
    this.obstacle = obstacle;
  }
}

export function obstacleOf(error: unknown): Obstacle | undefined {
  return error instanceof ListingError ? error.obstacle : undefined;
}

/** Whether a scan by slot may succeed where this listing has failed. */
export function isIndexUnavailable(error: unknown): boolean {
  return obstacleOf(error) === 'index';
}

export function corruptKeyError(key: Uint8Array, isPermanent: boolean): KvError {
  const what = `cannot scan past ${formatKey(key)}: its record is corrupt`;
  const why = isPermanent
    ? 'on too many replicas; write the key again, or see "kvcli repair --key"'
    : 'on one replica while others are unavailable';
  return definite('QUORUM_UNAVAILABLE', `${what} ${why}`);
}
