/**
 * Prepares a data directory whose configuration is below the floor, before its node listens.
 *
 * No record is rewritten, because a node reads every stored format. But from now on the node writes the formats of the floor, so
 * the release that wrote the directory can neither open it again nor run beside it. Each step is idempotent, and a start that
 * crashed repeats them all.
 */
import { asKvError, definite, type ErrorCode } from '../../base/errors.ts';
import type { OneShotPorts } from '../../links/request-once.ts';
import { memberNamed } from '../../membership/config/cluster-config.ts';
import {
  FLOOR_LEVEL,
  isBelowFloor,
  storedLevelOf,
  WITNESS_LEVEL,
} from '../../membership/config/feature-level.ts';
import { FULL_GRANT } from '../../replication/recovery/recovering-slots.ts';
import { UNSYNCED_KEY } from '../../storage/keyspace.ts';
import type { NodeParts } from '../node-parts.ts';
import type { NodeOptions } from '../options.ts';
import { ringAt, type StoredMembership } from './startup-checks.ts';

/** These show no running member. After any other error, such as `BUSY` or a refused login, one of any release may run there. */
const ABSENT: readonly ErrorCode[] = ['CONNECT_FAILED', 'TIMEOUT', 'NOT_A_MEMBER'];

/**
 * The caller writes the guard afterwards.
 * @throws KvError `JOIN_REFUSED` if a member runs below the floor, or may do so.
 */
export async function prepareForFloor(
  stored: StoredMembership,
  { state, links }: Pick<NodeParts, 'state' | 'links'>,
): Promise<void> {
  const { options, config, engine, storage } = stored;
  await requireNoOlderMember(stored, state.guardedLevel, links);

  // Below the level of grants, a directory without recovery state has lost nothing, unless it replaces another. Once the guard is
  // higher, the same absence means that the state itself was lost. So the grant must be durable before the guard.
  const isBeforeGrants = Math.max(state.guardedLevel, storedLevelOf(config)) < WITNESS_LEVEL;
  const isReplacement = memberNamed(config, options.name)?.mustSync === true;
  if (isBeforeGrants && !isReplacement && engine.getSync(UNSYNCED_KEY) === undefined)
    await storage.generation.putDurable(UNSYNCED_KEY, FULL_GRANT);
}

/** @throws KvError `JOIN_REFUSED` if the stored configuration is below the floor, and a member runs below it, or may do so. */
export async function requireNoOlderMember(
  {
    options,
    config,
    address,
  }: Pick<StoredMembership, 'config' | 'address'> & { readonly options: Pick<NodeOptions, 'join'> },
  guardedLevel: number,
  links: OneShotPorts,
): Promise<void> {
  if (storedLevelOf(config) >= FLOOR_LEVEL) return;
  // A silent member does not block the start. If it runs an older release after all, the handshake refuses it.
  const addresses = new Set([...config.members.map((member) => member.address), ...options.join]);
  addresses.delete(address);
  const answers = await Promise.all(
    [...addresses].map((at) =>
      ringAt(links, { address: at, waitsForLookup: true }).then(
        (ring) => ({
          at,
          isOlder: ring.clusterId === config.clusterId && isBelowFloor(ring),
          error: undefined,
        }),
        (error: unknown) => ({ at, isOlder: false, error: asKvError(error) }),
      ),
    ),
  );
  const older = answers.filter(({ isOlder }) => isOlder).map(({ at }) => at);
  if (older.length > 0)
    throw definite('JOIN_REFUSED', mixedProblem(older, storedLevelOf(config), guardedLevel));
  // Once the guard is written, a refusal no longer keeps the way back to the earlier release open.
  if (guardedLevel >= FLOOR_LEVEL) return;
  const refusals = answers.flatMap(({ at, error }) =>
    error === undefined || ABSENT.includes(error.code) ? [] : `${at} (${error.message})`,
  );
  if (refusals.length > 0) throw definite('JOIN_REFUSED', unknownProblem(refusals, storedLevelOf(config)));
}

function unknownProblem(refusals: readonly string[], level: number): string {
  const cause = `the cluster is at feature level ${level}, and this node cannot tell which release runs at ${refusals.join(', ')}`;
  return `${cause}: stop any node of an older release, or correct that error, and start this node again. Its data is unchanged`;
}

function mixedProblem(addresses: readonly string[], level: number, guard: number): string {
  const cause = `the cluster is at feature level ${level}, and an older release still runs at ${addresses.join(', ')}`;
  const remedy = 'stop all nodes, and then start them with this release';
  if (guard >= FLOOR_LEVEL) return `${cause}: ${remedy}`;
  return `${cause}: ${remedy}; or start this node with its earlier release again, and first upgrade node by node to 0.8.0, without --hold-feature-level`;
}
