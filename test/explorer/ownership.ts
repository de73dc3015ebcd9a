/**
 * Who owns each slot, as the newest configuration on any disk has it, and which owners have their votes. Moves are read from the disks too:
 * a new owner votes from when it has noted that, at the latest from when the configuration says that all do.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import { isUnfinished } from '../../src/membership/changes/rebalancing.ts';
import { type ClusterConfig, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { isDead } from '../../src/membership/config/config-changes.ts';
import { partOf } from '../../src/membership/config/move.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { CLUSTER_KEY, VOTES_KEY } from '../../src/storage/keyspace.ts';
import { countsField, decodeBody, mapField } from '../../src/wire/body.ts';
import { hasher } from './formation.ts';
import type { Site } from './site.ts';

/** Explorations of clusters of one size have the same ones again and again. */
const known = new Map<string, SlotOwners>();
const KNOWN_MAX = 200;

/** Call it when `SlotOwners` is patched or restored, because each instance remembers its results. */
export function forgetOwners(): void {
  known.clear();
}

export class Ownership {
  readonly #sites: ReadonlyMap<string, Site>;
  /** What the disk of each node held when it was looked at last. */
  readonly #seen = new Map<string, Uint8Array>();
  #owners!: SlotOwners;
  config!: ClusterConfig;

  constructor(sites: ReadonlyMap<string, Site>) {
    this.#sites = sites;
    for (const name of sites.keys()) this.look(name);
  }

  /** The disk of this node may have changed. @returns whether there is a newer configuration on it. */
  look(name: string): boolean {
    const stored = this.#sites.get(name)!.disk.get(CLUSTER_KEY);
    const before = this.#seen.get(name);
    if (stored === undefined || stored === before) return false;
    if (before !== undefined && equalBytes(stored, before)) return false;
    this.#seen.set(name, stored);
    const config = configIn(stored);
    if (config === undefined || config.epoch <= (this.config?.epoch ?? 0)) return false;
    this.config = config;
    this.#owners = ownersUnder(config);
    return true;
  }

  /** Whether the newest configuration is on the disk of this node. */
  isInformed(name: string): boolean {
    const stored = this.#sites.get(name)!.disk.get(CLUSTER_KEY);
    return stored !== undefined && configIn(stored)?.epoch === this.config.epoch;
  }

  isMember(name: string): boolean {
    return this.config.members.some((member) => member.name === name);
  }

  /** Whether it is known that this member is gone for good. */
  isBeingRemoved(name: string): boolean {
    return isDead(this.config, name);
  }

  /** With which weight a node has to be started. */
  weightOf(name: string): number {
    const member = this.config.members.find((each) => each.name === name);
    return (member?.goal ?? member)?.weight ?? 1;
  }

  /** Whether the cluster is to become another one than it is. */
  get isChanging(): boolean {
    return isUnfinished(this.config);
  }

  /** Whether some owners may not have heard yet what those before hold. */
  get isSettling(): boolean {
    return (this.config.move?.settling ?? 0) !== 0;
  }

  /** Whether its owners may not have heard yet what those before hold. */
  isHearing(slot: number): boolean {
    return this.#owners.previous(slot) !== undefined;
  }

  /** The names of a slot's replicas, in preference order. */
  owners(slot: number): readonly string[] {
    return this.#owners.owners(slot).map((place) => this.config.members[place]!.name);
  }

  /** Who they will be once this node has joined, with a share like that of the others. */
  ownersWith(name: string, slot: number): readonly string[] {
    const members = [...this.config.members, { ...this.config.members[0]!, name, weight: 1 }];
    return ownersUnder({ ...this.config, members })
      .owners(slot)
      .map((place) => members[place]!.name);
  }

  /** Those of them whose votes count. */
  voters(slot: number): readonly string[] {
    return this.owners(slot).filter((name) => this.votesOn(name, slot));
  }

  /** Whether what this owner says of a slot counts. */
  votesOn(name: string, slot: number): boolean {
    const site = this.#sites.get(name)!;
    if (this.isBeingRemoved(name) || !site.votesOn(slot)) return false;
    const former = this.#owners.previous(slot);
    if (former === undefined || former.some((place) => this.config.members[place]!.name === name))
      return true;
    const votes = countsField(decodeBody(site.disk.get(VOTES_KEY) ?? new Uint8Array()) ?? {}, 'since');
    return votes?.[partOf(slot)] === this.#owners.since(slot);
  }
}

function configIn(stored: Uint8Array): ClusterConfig | undefined {
  return parseConfig(mapField(decodeBody(stored) ?? {}, 'config'));
}

function ownersUnder(config: ClusterConfig): SlotOwners {
  const { members, replicas, move, since } = config;
  const id = JSON.stringify([
    members.map(({ name, weight, zone }) => [name, weight, zone]),
    replicas,
    move,
    since,
  ]);
  let owners = known.get(id);
  if (owners === undefined) {
    if (known.size >= KNOWN_MAX) known.clear();
    owners = new SlotOwners(config, hasher);
    known.set(id, owners);
  }
  return owners;
}
