/**
 * A configuration without `redisBehavior` belongs to a cluster on `7.0`, which this release lacks. At the floor, members of 0.8.0 may
 * still run, and their scripts would write other numbers than this node's, so the operator must switch first. Below the floor, all
 * nodes start with this release together, and the next rise of the level records the switch.
 */
import { definite } from '../../base/errors.ts';
import { REDIS_BEHAVIOR_CHECKS } from '../../base/redis-version.ts';
import { FLOOR_LEVEL } from './feature-level.ts';

/**
 * @param config a stored one, or that in a seed's reply to RING.
 * @throws KvError `JOIN_REFUSED` if the cluster is at the floor and on `7.0`.
 */
export function requireRedisBehavior(config: {
  readonly featureLevel?: unknown;
  readonly redisBehavior?: unknown;
}): void {
  if (config.featureLevel !== FLOOR_LEVEL || config.redisBehavior !== undefined) return;
  const remedy =
    'with this node on 0.8.0, run "kvcli redis CONFIG SET redis-behavior 7.4", and upgrade it again';
  throw definite(
    'JOIN_REFUSED',
    `the cluster has redis-behavior 7.0, which this release lacks. First ${REDIS_BEHAVIOR_CHECKS}. Then, ${remedy}`,
  );
}
