/** Builds the coordinator's view of slot ownership from the configuration and the peer links. */
import { type ClusterConfig, isLoading } from '../membership/config/cluster-config.ts';
import { BASE_LEVEL, featureLevelOf } from '../membership/config/feature-level.ts';
import { firstSlotOf, PARTS, partOf } from '../membership/config/move.ts';
import type { SlotOwners } from '../membership/config/slot-owners.ts';
import type { Placement, ReplicaPeer } from '../replication/peer.ts';
import type { MemberLists } from '../ring/ring.ts';
import { ALL_SLOTS } from '../ring/slot.ts';

/** By slot. */
type PeerLists = readonly (readonly ReplicaPeer[])[];

const NO_REPLICAS: readonly ReplicaPeer[] = [];
/** Tables for a part that is not moving, so that a lookup takes the same path during a move. */
const NO_PREVIOUS: readonly undefined[] = Array.from(ALL_SLOTS, () => undefined);
const NO_INCOMING: PeerLists = Array.from(ALL_SLOTS, () => NO_REPLICAS);

/** The placement of a non-member: no slot has a replica, so every request is rejected. */
export const EMPTY_PLACEMENT: Placement = {
  epoch: 0,
  featureLevel: BASE_LEVEL,
  readQuorum: 1,
  writeQuorum: 1,
  isLoading: false,
  loadEpoch: 0,
  owners: () => NO_REPLICAS,
  since: () => 0,
  previousOwners: () => undefined,
  incomingOwners: () => NO_REPLICAS,
  lossAccepted: new Set(),
  absences: new Map(),
};

/** Builds a node's placements. A move has dozens of them, which share their tables, so a cutover does no work per slot. */
export class Placements {
  #members: readonly ReplicaPeer[] = [];
  #tables = new WeakMap<MemberLists, PeerLists>();

  /** @param members the peer object of each member, in configuration order. */
  of(config: ClusterConfig, slots: SlotOwners, members: readonly ReplicaPeer[]): Placement {
    const known = this.#members;
    if (members.length !== known.length || members.some((member, index) => member !== known[index])) {
      this.#members = members;
      this.#tables = new WeakMap();
    }
    return new MemberPlacement(config, slots, members, (lists) => this.#tableOf(lists));
  }

  #tableOf(lists: MemberLists): PeerLists {
    if (!this.#tables.has(lists)) this.#tables.set(lists, peerLists(lists, this.#members));
    return this.#tables.get(lists)!;
  }
}

/**
 * Every lookup is a method that reads a table. New closures, or the varying shapes of configurations, would make V8
 * deoptimize the request path at each cutover.
 */
class MemberPlacement implements Placement {
  readonly epoch: number;
  readonly featureLevel: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly isLoading: boolean;
  readonly loadEpoch: number;
  readonly lossAccepted: ReadonlySet<ReplicaPeer>;
  readonly absences: Placement['absences'];
  /** By part, and then by slot. */
  readonly #owners: readonly PeerLists[];
  readonly #previous: readonly (readonly (readonly ReplicaPeer[] | undefined)[])[];
  readonly #incoming: readonly PeerLists[];
  readonly #sinceByPart: Float64Array;

  constructor(
    config: ClusterConfig,
    slots: SlotOwners,
    members: readonly ReplicaPeer[],
    tableOf: (lists: MemberLists) => PeerLists,
  ) {
    this.epoch = config.epoch;
    this.featureLevel = featureLevelOf(config);
    this.readQuorum = config.readQuorum;
    this.writeQuorum = config.writeQuorum;
    this.isLoading = isLoading(config);
    this.loadEpoch = config.load?.since ?? 0;
    this.lossAccepted = new Set(members.filter((_, index) => config.members[index]!.lossAccepted === true));
    this.absences = new Map(
      config.members.flatMap(({ name, absence }) => (absence ? [[name, absence]] : [])),
    );
    this.#sinceByPart = Float64Array.from({ length: PARTS }, (_, part) => slots.since(firstSlotOf(part)));
    this.#owners = Array.from(slots.parts, ({ owners }) => tableOf(owners));
    this.#previous = Array.from(slots.parts, ({ previous }) => (previous ? tableOf(previous) : NO_PREVIOUS));
    this.#incoming = Array.from(slots.parts, ({ incoming }) => (incoming ? tableOf(incoming) : NO_INCOMING));
  }

  owners(slot: number): readonly ReplicaPeer[] {
    return this.#owners[partOf(slot)]![slot]!;
  }

  since(slot: number): number {
    return this.#sinceByPart[partOf(slot)]!;
  }

  previousOwners(slot: number): readonly ReplicaPeer[] | undefined {
    return this.#previous[partOf(slot)]![slot];
  }

  incomingOwners(slot: number): readonly ReplicaPeer[] {
    return this.#incoming[partOf(slot)]![slot]!;
  }
}

/** Slots with equal lists share one array. This file avoids `map`, which returns another kind of array once it is optimized. */
function peerLists(lists: MemberLists, members: readonly ReplicaPeer[]): PeerLists {
  const known = new Map<readonly number[], readonly ReplicaPeer[]>();
  return Array.from(lists, (indexes) => {
    if (indexes.length === 0) return NO_REPLICAS;
    let peers = known.get(indexes);
    if (peers === undefined) {
      peers = Array.from(indexes, (index) => members[index]!);
      known.set(indexes, peers);
    }
    return peers;
  });
}
