/** The results of administrative requests: the ring, node status, key owners and repair. */

import { type ClusterConfig, parseConfig } from '../../membership/config/cluster-config.ts';
import { MEMBERS_MAX } from '../../ring/ring.ts';
import type { Body } from '../../wire/body.ts';
import type { RING_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';

/** The cluster configuration as reported by one node. */
export interface RingView extends ClusterConfig {
  /** The members that the responding node considers up, including itself. */
  readonly live: readonly string[];
  /** The name of the responding node. */
  readonly self: string;
}

/** A node's status report. Its fields depend on the node's version. */
export type StatusView = Readonly<Record<string, unknown>>;

/** The slot and replicas of a key. */
export interface OwnersView {
  /** 0 to 4095. */
  readonly slot: number;
  /** The key's 64-bit hash in hex. */
  readonly hash: string;
  /**
   * The preference list, most preferred first. While a key is under-replicated, the nodes that are taking it over come
   * last.
   */
  readonly owners: readonly {
    readonly name: string;
    readonly address: string;
    /** The node's HTTP address, if it has one. */
    readonly http?: string;
    readonly live: boolean;
  }[];
}

/** The result of a repair. */
export interface RepairView {
  /** How many of the requested slots the node stores. */
  readonly slots: number;
  /** The live peers that the slots were compared with. */
  readonly peers: readonly string[];
  /** Peers that store some of these slots but were down. */
  readonly missing: readonly string[];
  /** Slots that differed, counted once per peer. */
  readonly slotsDiffering: number;
  /** Slots that could not be repaired with some peer. */
  readonly slotsFailed: number;
  /** With `acceptLoss`, the unreadable records that the node has given up. */
  readonly recordsGivenUp?: number | undefined;
  /** Records received from peers, and sent to them. */
  readonly keysFetched: number;
  readonly keysSent: number;
  /** Approximate bytes in both directions, including the comparison itself. */
  readonly bytesMoved: number;
  readonly tookMs: number;
  /** Why the repair is incomplete: one message per affected peer. */
  readonly problems: readonly string[];
}

/** The reply to RING. */
export interface RingReply {
  readonly config: ClusterConfig;
  /** The members that the node considers up. */
  readonly live: readonly string[];
  /** The members whose storage has failed. */
  readonly failed: readonly string[];
  readonly self: string;
  /** From the node to the farthest member; 0 on a LAN. */
  readonly roundTripMs: number;
}

/** Undefined if the configuration in `body` is invalid. */
export function ringOf(
  { live, failed = [], self, roundTripMs = 0 }: ReplyOf<typeof RING_RPC>,
  body: Body,
): RingReply | undefined {
  const config = parseConfig(body);
  return config && config.members.length <= MEMBERS_MAX
    ? { config, live, failed, self, roundTripMs }
    : undefined;
}

export function ringView({ config, live, self }: RingReply): RingView {
  return { ...config, live, self };
}
