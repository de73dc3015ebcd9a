/** Finds out whether access rules hide keys of a side that a migration lists. */
import { randomUUID } from 'node:crypto';
import { latin1Bytes } from '../../../src/base/bytes.ts';
import type { Session } from '../../session.ts';
import { type HiddenKeys, hiddenKeys } from '../cluster-view.ts';
import { errorOf } from '../redis/pipeline.ts';
import type { RedisServer } from '../redis/server.ts';
import type { OpenSides, SidesOptions } from './open-sides.ts';

type ViewOptions = Pick<SidesOptions, 'role' | 'mode' | 'scope' | 'follows' | 'isShard'> & {
  readonly attempts: number;
};

/** Only the source's hidden keys fail a copy. The target is listed just to find keys that the source lacks. */
export async function hiddenOnEitherSide(
  session: Session,
  { redis, hasCluster }: OpenSides,
  options: ViewOptions,
): Promise<HiddenKeys[]> {
  const { role, mode, scope, follows, isShard, attempts } = options;
  const view = { database: session.db ?? scope.database, prefix: latin1Bytes(scope.prefix), attempts };
  const inCluster = () => (hasCluster ? hiddenKeys(session, view) : undefined);
  const inRedis = () => hiddenInRedis(redis, scope.prefix);
  const [inSource, inTarget] = role === 'source' ? [inRedis, inCluster] : [inCluster, inRedis];
  const listsTarget = (mode === 'verify' || follows) && !isShard;
  const [source, target] = [await inSource(), listsTarget ? await inTarget() : undefined];
  return [source, target && { ...target, failsCopy: false }].filter((hidden) => hidden !== undefined);
}

/**
 * Redis's SCAN lists every key, so one that the user may not read fails on its own. That of a Quoral node omits it, and a server
 * without INFO may be one.
 */
async function hiddenInRedis(redis: RedisServer, prefix: string): Promise<HiddenKeys | undefined> {
  const { role, survey } = redis;
  if (survey.hasInfo && !survey.isNode) return undefined;
  const [reply] = await redis.send(undefined, [['EXISTS', `${prefix}\x01${randomUUID()}`]]);
  if (!errorOf(reply)?.startsWith('NOPERM')) return undefined;
  return {
    problem: `the ${role}'s user may not read keys outside its key patterns`,
    advice: 'give it the rule ~*',
    failsCopy: true,
  };
}
