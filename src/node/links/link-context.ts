/** What the links of a node share with it. */
import type { Member } from '../../membership/cluster-config.js';
import type { Log } from '../../ports/log.js';
import type { Network } from '../../ports/network.js';
import type { Random } from '../../ports/random.js';
import type { Coordinator } from '../../replication/coordinator.js';
import type { Hints } from '../../replication/hints/hints.js';
import type { HeldVersions } from '../../replication/replica/held-versions.js';
import type { Replica } from '../../replication/replica/replica.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { HybridClock } from '../../version/hybrid-clock.js';
import type { Body } from '../../wire/body.js';
import type { Flusher } from '../../wire/outbox.js';
import type { CheckedClock } from '../checked-clock.js';
import type { PeerAnswer } from './peer-answers.js';
import type { PeerLink } from './peer-link.js';

export interface LinkContext {
  /** This node's name. */
  readonly name: string;
  readonly clock: CheckedClock;
  readonly random: Random;
  readonly network: Network;
  readonly log: Log;
  readonly flusher: Flusher;
  readonly hybridClock: HybridClock;
  readonly hasher: KeyHasher;
  readonly coordinator: Coordinator;
  readonly replica: Replica;
  readonly heldVersions: HeldVersions;
  readonly hints: Hints;
  /** The epoch of this node's configuration. */
  epoch(): number;
  /** Whether the members look for this node at another address than it has. */
  isElsewhere(): boolean;
  /** The body of a HELLO from this node to a peer. */
  hello(member: Member): Body;
  /** What is wrong with a peer's WELCOME, or undefined. */
  welcomeProblem(member: Member, body: Body | undefined): string | undefined;
  /** A member has introduced itself, and nothing has been exchanged with it yet. */
  onGreeting(member: Member, body: Body): void;
  onLinkUp(link: PeerLink): void;
  /** A link that was up is not any more. */
  onLinkDown(link: PeerLink): void;
  /** A peer speaks under this epoch. */
  onPeerEpoch(link: PeerLink, epoch: number): void;
  /** A peer knows other replicas of a slot than this node does. */
  onOtherOwners(link: PeerLink): void;
  /** A peer says that this node is no member. */
  onNotAMember(link: PeerLink): void;
  /** Somebody at this address, who is no member as far as this node knows, speaks of a newer configuration. */
  onNews(address: string): void;
  /** Who answers this type of MessagePack request; undefined: it is none. */
  answerOf(type: number): PeerAnswer | undefined;
}
