/** Checks the `redis-behavior` of the stored configuration, before the node raises its guard or listens. */
import { REDIS_BEHAVIOR_CHECKS } from '../../base/redis-version.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { FLOOR_LEVEL } from '../../membership/config/feature-level.ts';
import { requireRedisBehavior } from '../../membership/config/redis-behavior.ts';
import type { Log } from '../../ports/log.ts';

/** @throws KvError `JOIN_REFUSED` */
export function checkStoredBehavior({ config, guardedLevel }: ClusterState, log: Log): void {
  if (config === undefined || config.redisBehavior !== undefined) return;
  // Above the floor, 0.8.0 cannot open the directory, so a refusal would have no remedy.
  if (guardedLevel <= FLOOR_LEVEL) requireRedisBehavior(config);
  log.warn(`the cluster had redis-behavior 7.0, and now follows 7.4; ${REDIS_BEHAVIOR_CHECKS}`);
}
