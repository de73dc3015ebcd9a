/** Result types and parsers for administrative requests: the ring, node status, key owners and repair. */

import { ROUND_TRIP_MS_MAX } from '../../base/limits.js';
import { type ClusterConfig, parseConfig } from '../../membership/config/cluster-config.js';
import { MEMBERS_MAX } from '../../ring/ring.js';
import { SLOT_COUNT } from '../../ring/slot.js';
import { arrayField, type Body, integerField, mapField, stringField } from '../../wire/body.js';
import type { Frame } from '../../wire/frame.js';
import { readResult } from './replies.js';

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
  readonly self: string;
  /** From the node to the farthest member; 0 on a LAN. */
  readonly roundTripMs: number;
}

export function readRing(frame: Frame): RingReply | undefined {
  const body = readResult(frame);
  const config = parseConfig(body);
  if (body === undefined || config === undefined || config.members.length > MEMBERS_MAX) return undefined;
  const live = arrayField(body, 'live');
  const self = stringField(body, 'self');
  if (live === undefined || self === undefined) return undefined;
  const roundTripMs = integerField(body, 'roundTripMs', 0, ROUND_TRIP_MS_MAX) ?? 0;
  return { config, live: live.filter((name) => typeof name === 'string'), self, roundTripMs };
}

export function ringView({ config, live, self }: RingReply): RingView {
  return { ...config, live, self };
}

export function readOwners(frame: Frame): OwnersView | undefined {
  const body = readResult(frame);
  if (body === undefined) return undefined;
  const slot = integerField(body, 'slot', 0, SLOT_COUNT - 1);
  const hash = stringField(body, 'hash');
  const items = arrayField(body, 'owners');
  if (slot === undefined || hash === undefined || items === undefined) return undefined;
  const owners = items.map((item) => parseOwner(mapField({ item }, 'item')));
  return owners.every((owner) => owner !== undefined) ? { slot, hash, owners } : undefined;
}

function parseOwner(body: Body | undefined): OwnersView['owners'][number] | undefined {
  if (body === undefined) return undefined;
  const name = stringField(body, 'name');
  const address = stringField(body, 'address');
  if (name === undefined || address === undefined || typeof body.live !== 'boolean') return undefined;
  const http = stringField(body, 'http');
  return { name, address, ...(http === undefined ? {} : { http }), live: body.live };
}

export function readLogLevel(frame: Frame): string | undefined {
  const body = readResult(frame);
  return body === undefined ? undefined : stringField(body, 'level');
}

export function readRepair(frame: Frame): RepairView | undefined {
  const body = readResult(frame);
  if (body === undefined) return undefined;
  const count = (name: string): number => integerField(body, name, 0, Number.MAX_SAFE_INTEGER) ?? 0;
  const texts = (name: string): string[] =>
    (arrayField(body, name) ?? []).filter((item): item is string => typeof item === 'string');
  if (arrayField(body, 'peers') === undefined) return undefined;
  return {
    slots: count('slots'),
    peers: texts('peers'),
    missing: texts('missing'),
    slotsDiffering: count('slotsDiffering'),
    slotsFailed: count('slotsFailed'),
    keysFetched: count('keysFetched'),
    keysSent: count('keysSent'),
    bytesMoved: count('bytesMoved'),
    tookMs: count('tookMs'),
    problems: texts('problems'),
  };
}
