/**
 * The configuration acceptors: the members that decide on the successor of a configuration (`agreement.ts`).
 *
 * All proposers of an epoch must use the same acceptors, or their majorities could be disjoint. So the acceptors are a
 * function of the preceding configuration alone, and never of a node's version:
 *
 * - Below {@link STORED_ACCEPTORS_LEVEL} every node computes them by age. Stored votes were cast by that rule: never change it.
 * - From that level on the configuration names them. Its proposer chooses them, spread over zones, and the other nodes
 *   only read the result. The first configuration has no proposer: each founder computes it (`founders.ts`), so another
 *   rule for that choice needs another feature level.
 */
import { type ClusterConfig, type Member, majority } from './cluster-config.ts';
import { STORED_ACCEPTORS_LEVEL, storedLevelOf } from './feature-level.ts';

/** The acceptors for the successor of `config`. */
export function acceptorsOf({ members, acceptors }: ClusterConfig): readonly Member[] {
  if (acceptors === undefined) return acceptorsByAge(members);
  return members.filter(({ name }) => acceptors.includes(name));
}

/** Completes a new configuration with the acceptors for its members, if its feature level stores them. */
export function withAcceptors(config: ClusterConfig): ClusterConfig {
  if (storedLevelOf(config) < STORED_ACCEPTORS_LEVEL) return config;
  return { ...config, acceptors: acceptorsByZone(config.members).map(({ name }) => name) };
}

/** The oldest candidates. `members` is in joining order. */
export function acceptorsByAge(members: readonly Member[]): readonly Member[] {
  const candidates = candidatesOf(members);
  return candidates.slice(0, acceptorCount(candidates));
}

/**
 * Acceptors that keep a majority after the loss of any one zone, if the candidates allow that. The result is in joining
 * order, and equals {@link acceptorsByAge} if all members are in one zone.
 *
 * Taking the zones in turn keeps the fullest zone as small as possible. With zones a, a, a, b, c, zone a holds a
 * majority of five acceptors but not of three, so three are chosen although they tolerate only one failed member.
 */
export function acceptorsByZone(members: readonly Member[]): readonly Member[] {
  const candidates = zonesInTurn(candidatesOf(members));
  const most = candidates.slice(0, acceptorCount(candidates));
  const chosen = [most, most.slice(0, 3)].find((set) => majorityBreakers(set).length === 0) ?? most;
  return members.filter((member) => chosen.includes(member));
}

/** The zones whose loss would block cluster changes. Empty if all members are in one zone, which no choice can protect. */
export function criticalZones(config: ClusterConfig): readonly string[] {
  return zonesOf(config.members).length > 1 ? majorityBreakers(acceptorsOf(config)) : [];
}

/**
 * The members that are not leaving. If only one stays, a live member that is leaving is the second candidate. Otherwise a
 * chosen configuration could exist on a single disk.
 */
function candidatesOf(members: readonly Member[]): readonly Member[] {
  const staying = members.filter(({ leaving }) => leaving === undefined);
  const leaver = members.find(({ leaving }) => leaving === 'alive');
  if (staying.length === 1 && leaver !== undefined) return [...staying, leaver];
  return staying.length > 0 ? staying : members;
}

/** Four acceptors would tolerate no more failures than three. Two tolerate none, but keep a decision on two disks. */
function acceptorCount({ length }: readonly Member[]): number {
  return length < 3 ? length : length < 5 ? 3 : 5;
}

/** The oldest member of each zone, then the second oldest of each, and so on. The sort is stable, so age breaks ties. */
function zonesInTurn(members: readonly Member[]): readonly Member[] {
  const counts = new Map<string, number>();
  const ranked = members.map((member) => {
    const rank = counts.get(zoneOf(member)) ?? 0;
    counts.set(zoneOf(member), rank + 1);
    return { member, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ member }) => member);
}

/** The zones without which these acceptors have no majority. */
function majorityBreakers(acceptors: readonly Member[]): readonly string[] {
  const needed = majority(acceptors.length);
  return zonesOf(acceptors).filter(
    (zone) => acceptors.filter((member) => zoneOf(member) !== zone).length < needed,
  );
}

function zonesOf(members: readonly Member[]): readonly string[] {
  return [...new Set(members.map(zoneOf))];
}

/** A new zone counts at once: it states where the member runs, and only the member's data has to wait for a move. */
function zoneOf({ goal, zone }: Member): string {
  return goal?.zone ?? zone;
}
