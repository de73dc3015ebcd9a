/**
 * The rules for changing the default R and W, as pure functions (`src/docs/quorums.md`).
 *
 * A read finds a write only if their quorums intersect. During a change that must also hold between the old and the new
 * settings: stored writes were acknowledged under the old W, and members adopt a configuration at different times.
 */
import { definite } from '../../base/errors.ts';
import { type ClusterConfig, effectiveReplicas, majority, quorumOf } from './cluster-config.ts';
import { successor } from './config-changes.ts';

/** R and W as configured: 0 means a majority. */
export type Quorums = Pick<ClusterConfig, 'readQuorum' | 'writeQuorum'>;

/** Quorums, with the replica count that they apply to now and after the pending changes. */
type Replication = Quorums & Pick<ClusterConfig, 'replicas' | 'replicasGoal'>;

/** R and W as numbers of replicas. */
export function quorumSizes({ readQuorum, writeQuorum }: Quorums, n: number): { r: number; w: number } {
  return { r: quorumOf(readQuorum, n), w: quorumOf(writeQuorum, n) };
}

export function describeQuorums(quorums: Quorums, n: number): string {
  const { r, w } = quorumSizes(quorums, n);
  return `R = ${r}, W = ${w}`;
}

export function isSameQuorums(a: Quorums, b: Quorums): boolean {
  return a.readQuorum === b.readQuorum && a.writeQuorum === b.writeQuorum;
}

export function isLinearizable(quorums: Quorums, n: number): boolean {
  const { r, w } = quorumSizes(quorums, n);
  return Math.min(r, w) >= majority(n);
}

/** Whether every read under `reader` meets every write under `writer`. */
export function intersects(reader: Quorums, writer: Quorums, n: number): boolean {
  return quorumSizes(reader, n).r + quorumSizes(writer, n).w > n;
}

/** The larger R and the larger W of two settings. If each intersects itself, these intersect both. */
export function largerQuorums(from: Quorums, to: Quorums, n: number): Quorums {
  const larger = (key: keyof Quorums) => (quorumOf(from[key], n) > quorumOf(to[key], n) ? from : to)[key];
  return { readQuorum: larger('readQuorum'), writeQuorum: larger('writeQuorum') };
}

/**
 * Whether earlier writes may be on too few replicas for the guarantee of `to`. The configuration does not record earlier
 * values of W, so a lower R counts even if the current W is large enough for it.
 */
export function needsRepair(from: Quorums, to: Quorums, n: number): boolean {
  const [before, after] = [quorumSizes(from, n), quorumSizes(to, n)];
  if (!intersects(to, to, n) || (before.r === after.r && before.w === after.w)) return false;
  return after.r < before.r || !isLinearizable(from, n);
}

/**
 * @param isForced allows a step during which reads can miss acknowledged writes.
 * @throws KvError `BAD_REQUEST`.
 */
export function setQuorums(config: ClusterConfig, given: Partial<Quorums>, isForced: boolean): ClusterConfig {
  const replicas = config.replicasGoal ?? config.replicas;
  for (const [name, size] of [
    ['read', given.readQuorum],
    ['write', given.writeQuorum],
  ] as const) {
    if (size !== undefined && size > replicas)
      throw definite('BAD_REQUEST', `the ${name} quorum is ${size}, more than the ${replicas} replicas`);
  }
  const next = successor(config, given);
  if (isSameQuorums(config, next)) return config;
  if (!isForced) requireIntersection(config, next, effectiveReplicas(config));
  return next;
}

/** Refuses a step between two settings that each find every acknowledged write, but would not find each other's. */
function requireIntersection(from: Quorums, to: Quorums, n: number): void {
  if (!intersects(from, from, n) || !intersects(to, to, n)) return;
  if (intersects(from, to, n) && intersects(to, from, n)) return;
  const step = `from ${describeQuorums(from, n)} to ${describeQuorums(to, n)}`;
  const between = describeQuorums(largerQuorums(from, to, n), n);
  throw definite(
    'BAD_REQUEST',
    `reads could miss acknowledged writes after one step ${step}: first set ${between} and repair all members, ` +
      'as "kvcli cluster quorum" does, or override with force',
  );
}

/** What reads lose under these quorums at the target N; undefined if they are linearizable. */
export function linearizabilityWarning(config: Replication): string | undefined {
  const n = config.replicasGoal ?? config.replicas;
  if (isLinearizable(config, n)) return undefined;
  const reads = intersects(config, config, n)
    ? 'concurrent reads may disagree'
    : 'a read may return a stale value';
  const { w } = quorumSizes(config, n);
  const writes =
    w < majority(n) ? `, and a write is lost with its ${w === 1 ? 'only replica' : `${w} replicas`}` : '';
  return (
    `reads are not linearizable with ${describeQuorums(config, n)} of ${n} replicas: ${reads}${writes}; ` +
    '"kvcli cluster quorum --read majority --write majority" makes them linearizable'
  );
}

export const REPAIR_WARNING =
  'reads may miss earlier writes unless "kvcli repair --all" succeeds after W is raised and before R is lowered';

/** The warnings for a change of N, R or W that is applied in one step. Empty for any other change. */
export function quorumWarnings(before: ClusterConfig, after: ClusterConfig): string[] {
  const isSameN = (before.replicasGoal ?? before.replicas) === (after.replicasGoal ?? after.replicas);
  if (isSameN && isSameQuorums(before, after)) return [];
  const repair = needsRepair(before, after, effectiveReplicas(before)) ? REPAIR_WARNING : undefined;
  return [linearizabilityWarning(after), repair].filter((warning) => warning !== undefined);
}
