/** The errors of a listing on which its callers act. */
import { type ErrorCode, KvError } from '../../base/errors.js';

/** The cluster is below the `level` of ordered keys, an `index` is incomplete, or a new `configuration` is still spreading. */
export type Obstacle = 'level' | 'index' | 'configuration';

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
  const obstacle = obstacleOf(error);
  return obstacle === 'level' || obstacle === 'index';
}
