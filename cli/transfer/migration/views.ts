/** Finds out whether access rules hide keys of a side that a migration lists. */
import { randomUUID } from 'node:crypto';
import { latin1Bytes } from '../../../src/base/bytes.js';
import type { Session } from '../../session.js';
import { viewWarning } from '../cluster-view.js';
import { errorOf } from '../redis/pipeline.js';
import type { RedisServer } from '../redis/server.js';
import type { OpenSides, SidesOptions } from './open-sides.js';

type ViewOptions = Pick<SidesOptions, 'role' | 'mode' | 'scope' | 'follows' | 'isShard'>;

export async function clusterViewWarning(
  session: Session,
  { hasCluster }: OpenSides,
  options: ViewOptions,
): Promise<string | undefined> {
  const { role, scope } = options;
  if (!hasCluster || (role === 'source' && !listsTarget(options))) return undefined;
  return viewWarning(session, session.db ?? scope.database, latin1Bytes(scope.prefix));
}

/**
 * Redis's SCAN lists every key, so one that the user may not read fails on its own. That of a Quoral node omits it, and a server
 * without INFO may be one.
 */
export async function redisViewWarning(
  redis: RedisServer,
  options: ViewOptions,
): Promise<string | undefined> {
  const { role, survey } = redis;
  if ((survey.hasInfo && !survey.isNode) || (role === 'target' && !listsTarget(options))) return undefined;
  const [reply] = await redis.send(undefined, [['EXISTS', `${options.scope.prefix}\x01${randomUUID()}`]]);
  if (!errorOf(reply)?.startsWith('NOPERM')) return undefined;
  return `the ${role}'s user may not read keys outside its key patterns, so any such keys are left out; to include them, give it the rule ~*`;
}

function listsTarget({ mode, follows, isShard }: ViewOptions): boolean {
  return (mode === 'verify' || follows) && !isShard;
}
