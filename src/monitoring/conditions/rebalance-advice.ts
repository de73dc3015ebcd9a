/** A paused rebalance does not end by itself, so no advice may be just to wait for it. */
import type { ReportedStatus } from '../../base/node-status.ts';

export const RESUME = 'run "kvcli cluster resume"';

/** @param wait the advice if the rebalance is running. */
export function rebalanceAdvice({ move }: ReportedStatus, wait: string): string {
  return move?.isPaused === true ? `rebalancing is paused, so ${RESUME}` : wait;
}
