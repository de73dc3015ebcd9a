/** Derives the progress of a rebalance from the nodes' statuses. */
import type { MoveProgress } from '../../src/base/overview.js';
import { moveProgress } from '../../src/membership/changes/move-progress.js';
import type { NodeReport } from '../../src/monitoring/status-fields.js';

/** Undefined if no node reports a rebalance. */
export function movesOf(reports: readonly NodeReport[]): MoveProgress | undefined {
  return moveProgress(reports.map(({ name, status = {} }) => ({ name, move: status.move })));
}
