/**
 * Cluster changes as pure functions: each returns the next configuration, or throws if the change is invalid.
 *
 * A change that affects placement only records a target (`goal`, `leaving`, `replicasGoal`). `next-step.ts` then moves
 * the data, through the layouts that {@link nextLayout} computes.
 */

import { definite, errorFor } from '../../base/errors.ts';
import { REPLICAS_MAX } from '../../base/limits.ts';
import { plural } from '../../base/quantity.ts';
import { REDIS_BEHAVIOR } from '../../base/redis-version.ts';
import { type ClusterConfig, isLoading, type Member, memberNamed } from './cluster-config.ts';
import { storedLevelOf } from './feature-level.ts';
import { isSameLayout, isSameShare, type Layout, type NamedShare, type Share } from './layout.ts';
import { PARTS } from './move.ts';

type Changes = { readonly [K in keyof ClusterConfig]?: ClusterConfig[K] | undefined };

/** The configuration of the next epoch. A field that is undefined in `changes` is removed. */
export function successor(config: ClusterConfig, changes: Changes): ClusterConfig {
  const since = config.since ?? new Array<number>(PARTS).fill(config.epoch);
  return withoutUndefined({ ...config, since, ...changes, epoch: config.epoch + 1 }) as ClusterConfig;
}

/** Adds a member. It starts with weight 0, so it only coordinates, and its requested weight becomes its target. */
export function join(config: ClusterConfig, member: Member): ClusterConfig {
  const problem = joinProblem(config, member);
  if (problem !== undefined) throw definite('JOIN_REFUSED', problem);
  const { weight, zone } = member;
  const number = (config.numbers ?? 0) + 1;
  const joined: Member = { ...member, weight: 0, number, ...(weight > 0 ? { goal: { weight, zone } } : {}) };
  return successor(config, { members: [...config.members, joined], numbers: number });
}

/**
 * Replaces a member that lost its data with a new node of the same name, which is non-voting until it has recovered.
 * The node inherits the member's weight and zone, because they may have changed since its command line was written.
 */
export function replaceLost(config: ClusterConfig, member: Member): ClusterConfig {
  const { identity, address } = member;
  const number = (config.numbers ?? 0) + 1;
  const members = config.members.map((each) => {
    // An empty disk holds no deleted value.
    const { absence: _, ...unmarked } = each;
    return each.name === member.name ? { ...unmarked, identity, address, number, mustSync: true } : each;
  });
  // Fence every part, so that a request sent to the old identity cannot count for the new one.
  const since = new Array<number>(PARTS).fill(config.epoch + 1);
  return successor(config, { members, since, numbers: number });
}

/** Records a member's new address. A no-op if the address is unchanged or the identity is no longer a member. */
export function relocate(
  config: ClusterConfig,
  { name, identity, address }: Pick<Member, 'name' | 'identity' | 'address'>,
): ClusterConfig {
  const known = memberNamed(config, name);
  if (known?.identity !== identity || known.address === address) return config;
  return successor(config, { members: changed(config, name, { address }) });
}

/** Sets a member's target weight or zone. */
export function reshape(config: ClusterConfig, name: string, share: Partial<Share>): ClusterConfig {
  const known = requireMember(config, name);
  const goal = { weight: known.weight, zone: known.zone, ...known.goal, ...share };
  return successor(config, { members: changed(config, name, { goal }) });
}

/** Marks a member for removal. An `alive` member transfers its data first; a `dead` one is force-removed. */
export function leave(
  config: ClusterConfig,
  name: string,
  leaving: 'alive' | 'dead',
  lossAccepted = false,
): ClusterConfig {
  const known = requireMember(config, name);
  if (known.leaving === leaving && (known.lossAccepted ?? false) === lossAccepted)
    throw definite('BAD_REQUEST', `${name} is already leaving`);
  // Parts may have been finalized without its catch-up, so it must never vote again.
  if (known.leaving === 'dead' && leaving === 'alive')
    throw definite('BAD_REQUEST', `${name} is already being force-removed: wait until that has ended`);
  const isLast = config.members.every((each) => each.name === name || each.leaving !== undefined);
  if (isLast) throw definite('BAD_REQUEST', `${name} is the last member: stop it instead`);
  return successor(config, {
    members: changed(config, name, { leaving, ...(lossAccepted ? { lossAccepted } : {}) }),
  });
}

/** Gives the share of the member `old`, which leaves or is dead, to the member `by`, which must have weight 0. */
export function replace(
  config: ClusterConfig,
  old: string,
  by: string,
  leaving: 'alive' | 'dead' = 'alive',
  lossAccepted = false,
): ClusterConfig {
  const { weight, zone } = requireMember(config, old);
  const replacement = requireMember(config, by);
  if (old === by) throw definite('BAD_REQUEST', `${old} cannot replace itself`);
  if (replacement.weight > 0)
    throw definite('BAD_REQUEST', `${by} already owns data: start the new node with --weight 0`);
  const left = leave(config, old, leaving, lossAccepted);
  return { ...left, members: changed(left, by, { goal: { weight, zone } }) };
}

/** Describes the shortage if `next` reduces the number of data-owning members to fewer than N. */
export function replicaShortage(config: ClusterConfig, next: ClusterConfig): string | undefined {
  const [before, after] = [targetLayout(config).shares.length, targetLayout(next)];
  const left = after.shares.length;
  if (left >= Math.min(before, after.replicas)) return undefined;
  return `only ${plural(left, 'member')} would store data, too few for ${after.replicas} replicas of each key`;
}

/** @returns `next`. @throws KvError if it causes a {@link replicaShortage}. */
export function requireReplicas(config: ClusterConfig, next: ClusterConfig): ClusterConfig {
  const shortage = replicaShortage(config, next);
  if (shortage === undefined) return next;
  throw errorFor('replicaShortage', shortage);
}

/** @returns `next`. @throws KvError if no member would own data any more, which would lose all of it. */
export function requireOwner(config: ClusterConfig, next: ClusterConfig): ClusterConfig {
  if (targetLayout(next).shares.length > 0 || targetLayout(config).shares.length === 0) return next;
  throw definite(
    'BAD_REQUEST',
    'no member would store data: add a node, or give another member a weight first',
  );
}

export function setReplicas(config: ClusterConfig, replicas: number): ClusterConfig {
  if (!(Number.isInteger(replicas) && replicas >= 1 && replicas <= REPLICAS_MAX))
    throw definite('BAD_REQUEST', `replicas must be between 1 and ${REPLICAS_MAX}, not ${replicas}`);
  return successor(config, { replicasGoal: replicas });
}

/** Pauses or resumes rebalancing. Parts that are already cut over still finish their catch-up. */
export function pause(config: ClusterConfig, isPaused: boolean): ClusterConfig {
  if ((config.isPaused ?? false) === isPaused) return config;
  return successor(config, { isPaused: isPaused ? true : undefined });
}

/** @param copyRate the limit in bytes per second for each member that copies; undefined for no limit. */
export function throttle(config: ClusterConfig, copyRate: number | undefined): ClusterConfig {
  return config.copyRate === copyRate ? config : successor(config, { copyRate });
}

/**
 * Begins or ends a load. The beginning fences every part, so that a node that does not know of it reaches no quorum. There is
 * always a new epoch, which invalidates the requests for this change that are still in flight.
 */
export function setLoading(config: ClusterConfig, shouldLoad: boolean): ClusterConfig {
  if (shouldLoad === isLoading(config)) return successor(config, {});
  if (!shouldLoad) return successor(config, { load: { since: config.load!.since, hasEnded: true } });
  const since = config.epoch + 1;
  return successor(config, { load: { since, hasEnded: false }, since: new Array<number>(PARTS).fill(since) });
}

/**
 * Raises the feature level, provided that the identity of every member is in `guarded`. Slots keep their `since`
 * epochs, so no request is fenced. Every member of such a cluster follows the same `redis-behavior`, which is recorded too.
 */
export function raiseLevel(
  config: ClusterConfig,
  featureLevel: number,
  guarded: readonly (string | undefined)[],
): ClusterConfig {
  if (featureLevel <= storedLevelOf(config)) return config;
  const areAllGuarded = config.members.every(({ identity }) => guarded.includes(identity));
  return areAllGuarded ? successor(config, { featureLevel, redisBehavior: REDIS_BEHAVIOR }) : config;
}

/** Cancels the pending changes, which reverses the move in progress. Finished moves stay, and so does the removal of a dead member. */
export function abort(config: ClusterConfig): ClusterConfig {
  const members = config.members.map(({ goal: _, leaving, ...member }) =>
    leaving === 'dead' ? { ...member, leaving } : member,
  );
  return successor(config, { members, replicasGoal: undefined });
}

/** The layout of the parts that have not been cut over. */
export function currentLayout({ replicas, members }: ClusterConfig): Layout {
  return { replicas, shares: members.filter(({ weight }) => weight > 0).map(namedShare) };
}

/** The layout after all pending changes. */
export function targetLayout(config: ClusterConfig): Layout {
  const shares = config.members
    .filter(({ leaving }) => leaving === undefined)
    .map((member) => ({ name: member.name, ...(member.goal ?? namedShare(member)) }))
    .filter(({ weight }) => weight > 0)
    .map(namedShare);
  return { replicas: config.replicasGoal ?? config.replicas, shares };
}

/**
 * The next layout on the way to the target. One move adds at most one member and removes at most one, or changes one
 * member's share, or changes N by one. A slot therefore gets one new owner at a time, while its other owners keep
 * voting. The exception is a change of share, which can give a few slots in a thousand two new owners.
 *
 * A dead member is removed before a live one. Otherwise it would be assigned some of the live member's slots, which
 * would then be one replica short.
 */
export function nextLayout(config: ClusterConfig): Layout {
  const current = currentLayout(config);
  const goal = targetLayout(config);
  const shares = nextShares(current.shares, goal.shares, (name) => isDead(config, name));
  if (!isSameLayout(current, { ...current, shares })) return { ...current, shares };
  const fewest = Math.min(current.replicas, current.shares.length) - 1;
  return { replicas: Math.min(Math.max(goal.replicas, fewest), current.replicas + 1), shares };
}

function nextShares(
  current: readonly NamedShare[],
  goal: readonly NamedShare[],
  isDead: (name: string) => boolean,
): readonly NamedShare[] {
  const [added] = goal.filter(({ name }) => !hasShare(current, name));
  const leaving = current.filter(({ name }) => !hasShare(goal, name));
  const removed = leaving.find(({ name }) => isDead(name)) ?? leaving[0];
  if (added !== undefined || removed !== undefined) {
    const remaining = current.filter((share) => share !== removed);
    return added === undefined ? remaining : [...remaining, added];
  }
  const changes = goal.find((share) => !current.some((other) => isSameShare(other, share)));
  return current.map((share) => (share.name === changes?.name ? changes : share));
}

/** Whether this member is being force-removed. */
export function isDead(config: ClusterConfig, name: string): boolean {
  return memberNamed(config, name)?.leaving === 'dead';
}

function hasShare(shares: readonly NamedShare[], name: string): boolean {
  return shares.some((share) => share.name === name);
}

function namedShare({ name, weight, zone }: { name: string } & Share): { name: string } & Share {
  return { name, weight, zone };
}

function requireMember(config: ClusterConfig, name: string): Member {
  const known = memberNamed(config, name);
  if (known !== undefined) return known;
  const names = config.members.map((member) => member.name).join(', ');
  throw definite('BAD_REQUEST', `there is no member ${JSON.stringify(name)}; the members are ${names}`);
}

function changed(config: ClusterConfig, name: string, changes: Partial<Member>): readonly Member[] {
  return config.members.map((member) => (member.name === name ? { ...member, ...changes } : member));
}

/** The reason why the node cannot join, or undefined if it can. */
function joinProblem(config: ClusterConfig, member: Member): string | undefined {
  const neighbour = config.members.find(({ address }) => address === member.address);
  return neighbour === undefined ? undefined : `${member.address} is the address of member ${neighbour.name}`;
}

function withoutUndefined<T extends object>(value: T): T {
  return Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined)) as T;
}
