/**
 * Resolves Paxos promises abandoned by failed proposers. The next request for the key would also resolve one, but may
 * never come, and an outstanding promise makes a recovering replica wait for all its peers.
 *
 * The keys that the voting gate withholds are rewritten on every tick, because each has one voting replica less.
 */

import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts } from '../node-parts.ts';

const INTERVAL_MS = 5000;

export function abandonedPromises({ promises, coordinator }: NodeParts): BackgroundTask {
  let nextMs = 0;
  return {
    onTick(nowMs) {
      for (const key of promises.nonVotingKeys()) coordinator.rewrite(key);
      if (nowMs < nextMs) return;
      nextMs = nowMs + INTERVAL_MS;
      for (const key of promises.overdueKeys()) coordinator.rewrite(key);
      promises.evictEnded();
    },
  };
}
