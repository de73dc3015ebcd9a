/**
 * Builds and validates the handshake between members: the dialling node sends HELLO, and the other replies with
 * WELCOME.
 */

import type { ClusterState } from '../membership/cluster-state.ts';
import { addressProblem, type Member, memberNamed } from '../membership/config/cluster-config.ts';
import { type LevelSupport, parseSupport, peerProblem } from '../membership/config/feature-level.ts';
import { forkName } from '../membership/config/fork.ts';
import type { WitnessedPositions } from '../replication/recovery/witnessed-positions.ts';
import type { Body } from '../wire/body.ts';
import type { PeerHello } from '../wire/handshake-messages.ts';
import { httpField } from '../wire/http-field.ts';
import { PROTOCOL_VERSION } from '../wire/message-type.ts';
import { linkFeatures } from './features.ts';

export interface HandshakeOptions {
  readonly state: ClusterState;
  /** The feature levels of this node. */
  readonly support: LevelSupport;
  readonly witnessed: Pick<WitnessedPositions, 'of'>;
}

export class Handshake {
  readonly #options: HandshakeOptions;

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  /** The feature levels that this node advertises to its peers. */
  get support(): LevelSupport {
    return this.#options.support;
  }

  /** The body of this node's HELLO. */
  hello(
    { software, httpAddress = '' }: { readonly software: string; readonly httpAddress?: string },
    address: string,
    to: Member,
  ): PeerHello & Body {
    const { state } = this.#options;
    const { name, id } = state.identity;
    const clusterId = state.config?.clusterId ?? '';
    return {
      protocol: PROTOCOL_VERSION,
      role: 'peer',
      software,
      name,
      identity: id,
      clusterId,
      epoch: state.epoch,
      address,
      features: linkFeatures(),
      ...this.support,
      to: to.name,
      toIdentity: to.identity,
      ...httpField(httpAddress),
      ...this.remembered(to),
    };
  }

  /** The handshake field with the member's last reported log position. */
  remembered(member: Member): Body {
    const remembered = this.#options.witnessed.of(member);
    return remembered === undefined ? {} : { remembered };
  }

  /**
   * Whether this node was replaced while it was down: the sender has a newer configuration, with another identity under
   * this name.
   */
  isReplaced(hello: PeerHello): boolean {
    const { identity, epoch } = this.#options.state;
    const known = hello.toIdentity ?? identity.id;
    return known !== identity.id && hello.epoch > epoch;
  }

  /**
   * The sender's address, if it has a newer configuration of this cluster. It may be a new member, and all members that
   * this node knows may be down.
   */
  newerConfigAddress(hello: PeerHello): string | undefined {
    const { config, epoch } = this.#options.state;
    const isNewer = hello.epoch > epoch;
    if (config === undefined || !isNewer || hello.clusterId !== config.clusterId) return undefined;
    const address = hello.address ?? '';
    return addressProblem(address) === undefined ? address : undefined;
  }

  /** The address to rejoin through, if this HELLO addresses the node as a member of a cluster that it is not in. */
  rejoinAddress(name: string, hello: PeerHello): string | undefined {
    const { config } = this.#options.state;
    const { clusterId } = hello;
    if (clusterId === '' || clusterId === config?.clusterId) return undefined;
    // A fork has lost nothing. It may run at an address that the original cluster still dials.
    if (config !== undefined && forkName(config) !== undefined) return undefined;
    // Nor has the original, if a fork dials it as the member that is its copy.
    const isOriginal = config !== undefined && hello.toIdentity === this.#options.state.identity.id;
    if (isOriginal && forkName({ clusterId }) !== undefined) return undefined;
    const address = hello.address ?? '';
    return hello.to === name && addressProblem(address) === undefined ? address : undefined;
  }

  /** The member that sent this HELLO, or the reason for rejecting it. */
  findMember(hello: PeerHello): Member | string {
    const { config } = this.#options.state;
    if (config === undefined) return 'this node is still joining its cluster';
    if (hello.protocol !== PROTOCOL_VERSION) return `this node requires protocol version ${PROTOCOL_VERSION}`;
    if (hello.clusterId !== config.clusterId) return 'this node belongs to another cluster';
    // The rest of such a HELLO describes another member, which had this address before.
    const own = this.#options.state.identity.name;
    if ((hello.to ?? own) !== own) return `that address belongs to ${own}`;
    const { name } = hello;
    const member = memberNamed(config, name);
    if (member === undefined) return `${name} is not a member at epoch ${config.epoch}`;
    return member.identity === hello.identity ? member : identityMismatch(name);
  }

  /** The reason for rejecting a dialled member's WELCOME, or undefined. */
  welcomeProblem(member: Member, body: Body | undefined): string | undefined {
    if (body === undefined || body.protocol !== PROTOCOL_VERSION)
      return `${member.address} uses a different protocol version`;
    if (body.node !== member.name) return `${member.address} is not ${member.name}`;
    if (body.identity !== member.identity) return identityMismatch(member.name);
    return this.levelProblem(member.name, body);
  }

  /** Why the sender of this HELLO or WELCOME cannot take part at the cluster's feature level, or undefined if it can. */
  levelProblem(name: string, body: Body): string | undefined {
    const { config } = this.#options.state;
    return config && peerProblem(name, parseSupport(body), config);
  }
}

function identityMismatch(name: string): string {
  return `${name} has another identity than the member of that name: it lost its disk, or two nodes share the name`;
}
