/** How many more members may fail before some slot loses its default read or write quorum. */

import type { ReportedStatus } from '../base/node-status.ts';
import { type Absence, isBehindIn } from '../membership/config/absence.ts';
import { type ClusterConfig, quorumOf } from '../membership/config/cluster-config.ts';
import type { SlotOwners } from '../membership/config/slot-owners.ts';
import { SLOT_COUNT } from '../ring/slot.ts';
import { brokenLinks } from './broken-links.ts';
import { compareNames, isNumber, type NodeReport, numberOf } from './status-fields.ts';

export interface Tolerance {
  readonly tolerates: number;
  readonly slotsUnavailable: number;
  /** Slots with too few voters that have room for a write that grows. */
  readonly slotsFull: number;
}

/** Any `count` of these absent members restore every quorum that they can. */
export interface Shortfall {
  readonly names: readonly string[];
  readonly count: number;
}

/** The failure tolerance of a member whose links work, and of the member whose links are worst. */
export interface Availability {
  readonly linked: Tolerance;
  readonly worst: Tolerance;
  readonly shortfall: Shortfall;
}

export interface Voter {
  readonly isLive: boolean;
  /** Its mark in the configuration, which may be newer than its status. */
  readonly absence?: Absence | undefined;
  /** Its last status, with `nonVoting` only if it was fetched for the overview. Undefined if unknown. */
  readonly status: ReportedStatus | undefined;
}

type Quorums = Pick<ClusterConfig, 'readQuorum' | 'writeQuorum'>;
type Owners = Pick<SlotOwners, 'owners' | 'previous' | 'since'>;

/**
 * The worst slot decides. Its voters are its current owners that are live and neither recover it nor catch up on it.
 * Members that still copy the slot, and its previous owners, count towards no quorum. A full member counts only for reads.
 * A live member without a status makes no slot unavailable, but it is no spare either: it may be the next to fail.
 * @param voters in the order of the configuration's members.
 */
export function toleranceOf(quorums: Quorums, slots: Owners, voters: readonly Voter[]): Tolerance {
  let fewestSpare = Number.POSITIVE_INFINITY;
  let [slotsUnavailable, slotsFull] = [0, 0];
  const isFull = voters.map(({ status }) =>
    [status?.disk, status?.memory].some((each) => each?.state === 'full'),
  );
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owners = slots.owners(slot);
    let spare = -votesNeeded(quorums, owners.length);
    let spareWithRoom = -quorumOf(quorums.writeQuorum, owners.length);
    let silent = 0;
    for (const member of owners) {
      if (!votes(voters[member]!, member, slot, slots)) continue;
      spare++;
      if (voters[member]!.status === undefined) silent++;
      if (!isFull[member]) spareWithRoom++;
    }
    if (spare < 0) slotsUnavailable++;
    else if (spareWithRoom < 0) slotsFull++;
    fewestSpare = Math.min(fewestSpare, spare - silent, spareWithRoom - silent);
  }
  return { tolerates: Math.max(0, fewestSpare), slotsUnavailable, slotsFull };
}

/** One for each member, in the order of the configuration. */
type LiveReport = Pick<NodeReport, 'name' | 'status'> & { readonly isLive: boolean };

export function votersOf(
  { members }: ClusterConfig,
  reports: readonly LiveReport[],
  unreached?: ReadonlySet<string>,
): Voter[] {
  return reports.map(({ name, isLive, status }, index) => ({
    isLive: isLive && !unreached?.has(name),
    absence: members[index]!.absence,
    status,
  }));
}

/**
 * Any member may coordinate a request, and can use only the replicas that it reaches. The worst view decides.
 * @param linked the tolerance of a member without broken links.
 */
export function worstTolerance(
  config: ClusterConfig,
  slots: Owners,
  reports: readonly LiveReport[],
  linked = toleranceOf(config, slots, votersOf(config, reports)),
): Tolerance {
  const unreached = new Map<string, Set<string>>();
  for (const { from, to } of brokenLinks(reports))
    unreached.getOrInsertComputed(from, () => new Set<string>()).add(to);
  let { tolerates, slotsUnavailable, slotsFull } = linked;
  for (const names of unreached.values()) {
    // A partition gives every member a view of its own, and none can be worse than an unavailable one.
    if (slotsUnavailable > 0) break;
    const view = toleranceOf(config, slots, votersOf(config, reports, names));
    tolerates = Math.min(tolerates, view.tolerates);
    slotsFull = Math.max(slotsFull, view.slotsFull);
    slotsUnavailable = view.slotsUnavailable;
  }
  return { tolerates, slotsUnavailable, slotsFull };
}

export function availabilityOf(
  config: ClusterConfig,
  slots: Owners,
  reports: readonly LiveReport[],
): Availability {
  const voters = votersOf(config, reports);
  const linked = toleranceOf(config, slots, voters);
  const { members, count } =
    linked.slotsUnavailable > 0 ? returnsNeeded(config, slots, voters) : { members: [], count: 0 };
  const names = members.map((member) => reports[member]!.name).sort(compareNames);
  return { linked, worst: worstTolerance(config, slots, reports, linked), shortfall: { names, count } };
}

/** The absent owners of the slots without a quorum, and how many of them must return if any may be the ones that stay away. */
export function returnsNeeded(
  quorums: Quorums,
  slots: Owners,
  voters: readonly Voter[],
): { members: number[]; count: number } {
  const members = new Set<number>();
  let mayStayAway = Number.POSITIVE_INFINITY;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owners = slots.owners(slot);
    const others = owners.filter((member) => !votes(voters[member]!, member, slot, slots));
    const lacking = votesNeeded(quorums, owners.length) - (owners.length - others.length);
    const absent = others.filter((member) => isAbsent(voters[member]!));
    if (lacking <= 0 || absent.length === 0) continue;
    for (const member of absent) members.add(member);
    mayStayAway = Math.min(mayStayAway, Math.max(0, absent.length - lacking));
  }
  return { members: [...members], count: Math.max(0, members.size - mayStayAway) };
}

function votesNeeded({ readQuorum, writeQuorum }: Quorums, replicas: number): number {
  return Math.max(1, quorumOf(readQuorum, replicas), quorumOf(writeQuorum, replicas));
}

function isAbsent({ isLive, status }: Voter): boolean {
  return !isLive || (status !== undefined && status.state !== 'serving' && status.state !== 'syncing');
}

function votes({ isLive, absence, status }: Voter, member: number, slot: number, slots: Owners): boolean {
  if (!isLive || isBehindIn(absence, slot)) return false;
  const isNewOwner = slots.previous(slot)?.includes(member) === false;
  if (status === undefined) return !isNewOwner;
  const { state, epoch, nonVoting } = status;
  if (state !== 'serving' && state !== 'syncing') return false;
  // A status from before the cutover says nothing about catch-up.
  if (isNewOwner && !(isNumber(epoch) && epoch >= slots.since(slot))) return false;
  if (nonVoting !== undefined) return ((nonVoting[slot >>> 3] ?? 0) & (1 << (slot & 7))) === 0;
  // A plain status says only on how many slots the member does not vote, so assume the worst.
  return state === 'serving' && !(isNewOwner && numberOf(status.move?.slotsNonVoting) > 0);
}
