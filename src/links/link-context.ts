/** The node state and callbacks that all peer links share. */

import type { Member } from '../membership/config/cluster-config.ts';
import type { Reach } from '../membership/reach.ts';
import type { CheckedClock } from '../membership/time/checked-clock.ts';
import type { Log } from '../ports/log.ts';
import type { Network } from '../ports/network.ts';
import type { Random } from '../ports/random.ts';
import type { Coordinator } from '../replication/coordinator.ts';
import type { Hints } from '../replication/hints/hints.ts';
import type { HeldVersions } from '../replication/replica/held-versions.ts';
import type { Replica } from '../replication/replica/replica.ts';
import type { KeyHasher } from '../ring/hash.ts';
import type { HybridClock } from '../version/hybrid-clock.ts';
import type { Body } from '../wire/body.ts';
import type { Flusher } from '../wire/outbox.ts';
import type { RpcHandler } from '../wire/peer-rpc.ts';
import type { PeerAuth } from './peer-auth.ts';

export interface LinkNode {
  /** This node's name. */
  readonly name: string;
  readonly clock: CheckedClock;
  readonly random: Random;
  readonly network: Network;
  readonly log: Log;
  readonly flusher: Flusher;
  readonly auth: PeerAuth;
  readonly hybridClock: HybridClock;
  readonly hasher: KeyHasher;
  readonly coordinator: Coordinator;
  readonly replica: Replica;
  readonly heldVersions: HeldVersions;
  readonly hints: Hints;
  epoch(): number;
  featureLevel(): number;
  readonly offeredReach: () => Reach;
  /** Whether this node's address differs from the one in the configuration. */
  hasAddressChanged(): boolean;
  /** The body of a HELLO from this node to a peer. */
  hello(member: Member): Body;
  /** The reason for rejecting a peer's WELCOME, or undefined. */
  welcomeProblem(member: Member, body: Body | undefined): string | undefined;
  /** Called with a member's HELLO or WELCOME, before any other traffic on the link. */
  onHandshake(member: Member, body: Body): void;
  /** An unknown node at this address has announced a newer configuration. */
  onNewerConfig(address: string, name: string): void;
}

/** Adds the callbacks that receive the link itself. */
export interface LinkContext<Link> extends LinkNode {
  onLinkUp(link: Link): void;
  /** Called only for a link that was up. */
  onLinkDown(link: Link): void;
  /** The peer's address has refused a connection, or cannot be reached. */
  onDialFailed(link: Link): void;
  /** A peer has sent an epoch that differs from this node's. */
  onPeerEpoch(link: Link, epoch: number): void;
  /** A peer disagrees about the owners of a slot. */
  onOwnersMismatch(link: Link): void;
  /** A peer has rejected this node as a non-member. */
  onNotAMember(link: Link): void;
  /** The handler of a peer RPC; undefined for an unknown type. */
  handlerOf(type: number): RpcHandler<Link> | undefined;
}
