/** Derives the progress of a rebalance from the nodes' statuses. */
import type { MoveProgress } from '../../src/base/overview.ts';
import { moveProgress } from '../../src/membership/changes/move-progress.ts';
import type { NodeReport } from '../../src/monitoring/status-fields.ts';

/** Undefined if no node reports a rebalance. */
export function movesOf(reports: readonly NodeReport[]): MoveProgress | undefined {
  return moveProgress(reports.map(({ name, status = {} }) => ({ name, move: status.move })));
}
