/**
 * The frames on a client connection that concern membership: HELLO, which turns a peer's connection into a link, JOIN,
 * FORM, and the peer login before each.
 */

import { definite } from '../../base/errors.ts';
import { FRAME_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { bodyOf } from '../../gateway/native/requests.ts';
import type { NativeSession } from '../../gateway/native/session.ts';
import { clientFeatures, linkFeatures } from '../../links/features.ts';
import { JOIN } from '../../membership/rpcs.ts';
import type { Service } from '../../service/service.ts';
import { type Body, decodeBody, mapField, writeBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { type CLIENT_WELCOME, PEER_HELLO } from '../../wire/handshake-messages.ts';
import { httpField } from '../../wire/http-field.ts';
import {
  FORM,
  HELLO,
  PEER_CHALLENGE,
  PEER_PROOF,
  PROTOCOL_VERSION,
  typeName,
  WELCOME,
} from '../../wire/message-type.ts';
import { readRequest } from '../../wire/peer-rpc.ts';
import { type Infer, parse } from '../../wire/schema.ts';
import type { NodeParts } from '../node-parts.ts';
import type { NodeOptions } from '../options.ts';
import { PeerLogins } from './peer-logins.ts';

export interface MembershipFramesOptions {
  readonly options: NodeOptions;
  readonly parts: NodeParts;
  readonly service: Service;
  /** Called with the address of a member of another cluster that lists this node as a member. */
  readonly onFormerPeer: (seed: string) => void;
  /** Returns the reply to FORM. */
  readonly onForm: () => Body;
}

export class MembershipFrames {
  readonly #options: MembershipFramesOptions;
  readonly #logins: PeerLogins;

  constructor(options: MembershipFramesOptions) {
    this.#options = options;
    this.#logins = new PeerLogins(options.parts.links.auth, options.service.authenticator.denials);
  }

  onFrame(session: NativeSession, frame: Frame): void {
    const logins = this.#logins;
    const { peerRefusal } = session.channel.connection;
    if (peerRefusal !== undefined && actsAsPeer(frame)) return session.channel.refuse(frame.id, peerRefusal);
    if (frame.type === HELLO) this.#onHello(session, frame);
    else if (frame.type === JOIN.type || frame.type === FORM) this.#onNewcomer(session, frame);
    else if (frame.type === PEER_CHALLENGE && logins.isEnabled) logins.onChallenge(session, frame);
    else if (frame.type === PEER_PROOF && logins.isEnabled) logins.onProof(session, frame);
    else session.refuse(frame, 'UNKNOWN_TYPE', `this node does not support ${typeName(frame.type)}`);
  }

  /** A request from a node that is not a member yet. */
  #onNewcomer(session: NativeSession, frame: Frame): void {
    const { parts, onForm } = this.#options;
    const member = mapField(decodeBody(frame.body()) ?? {}, 'member') ?? {};
    if (this.#logins.admits(session, frame, member))
      session.respond(frame, async () =>
        frame.type === FORM ? onForm() : parts.admission.onJoin(readRequest(JOIN, bodyOf(frame))),
      );
  }

  #onHello(session: NativeSession, frame: Frame): void {
    const body = decodeBody(frame.body());
    if (body === undefined) return session.refuse(frame, 'BAD_REQUEST', 'malformed HELLO');
    if (body.protocol !== PROTOCOL_VERSION) {
      return session.refuse(frame, 'PROTOCOL', `this node requires protocol version ${PROTOCOL_VERSION}`);
    }
    if (body.role === 'peer') return this.#onPeer(session, frame, body);
    const { id } = frame;
    session.logIn(id, body, () =>
      writeBody(session.channel.outbox, WELCOME, id, {
        ...this.#welcome(),
        features: clientFeatures(),
        ...this.#options.service.clockField(),
      }),
    );
  }

  #onPeer(session: NativeSession, frame: Frame, body: Body): void {
    // First, because even a HELLO that is rejected below can make this node fetch a configuration or rejoin.
    if (!this.#logins.admits(session, frame, body)) return;
    const hello = parse(PEER_HELLO, body)!;
    const { handshake, peers, links, state } = this.#options.parts;
    const member = handshake.findMember(hello);
    const isOwnCluster = hello.clusterId === state.config?.clusterId;
    const tooOld = isOwnCluster ? handshake.levelProblem(hello.name, body) : undefined;
    const link = typeof member === 'string' ? undefined : peers.get(member.name);
    if (link === undefined || tooOld !== undefined) {
      const seed = handshake.rejoinAddress(this.#options.options.name, hello);
      if (seed !== undefined) this.#options.onFormerPeer(seed);
      const source = handshake.newerConfigAddress(hello);
      if (source !== undefined) links.onNewerConfig(source, hello.name);
      // Not NOT_A_MEMBER: an older release would then fetch the configuration, and store it without the fields that it lacks.
      if (tooOld !== undefined) return session.channel.refuse(frame.id, definite('PROTOCOL', tooOld));
      const reason = typeof member === 'string' ? member : 'a node cannot connect to itself';
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', reason));
    }
    if (handshake.isReplaced(hello)) {
      links.onNotAMember(link);
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', 'this node has been replaced'));
    }
    const rival = link.rivalProblem(hello.address);
    // On NOT_A_MEMBER the sender fetches the configuration, which tells it where the other process runs.
    if (rival !== undefined) return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', rival));
    if (link.keepsOwnConnection)
      return session.channel.refuse(
        frame.id,
        definite('BUSY', 'both nodes dialled at once; the other connection is kept'),
      );
    const { httpAddress = '' } = this.#options.options;
    const welcome = {
      ...this.#welcome(),
      ...handshake.support,
      ...httpField(httpAddress),
      ...handshake.remembered(link.member),
      time: links.hybridClock.current(),
    };
    writeBody(session.channel.outbox, WELCOME, frame.id, welcome);
    session.memory.close();
    link.accept(session.channel, body, this.#logins.isProved(session));
  }

  #welcome(): Infer<typeof CLIENT_WELCOME> & Body {
    const { options, parts } = this.#options;
    const { config, identity } = parts.state;
    return {
      protocol: PROTOCOL_VERSION,
      software: options.software,
      node: options.name,
      identity: identity.id,
      clusterId: config?.clusterId ?? '',
      epoch: parts.state.epoch,
      features: linkFeatures(),
      limits: { keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX, frameBytesMax: FRAME_BYTES_MAX },
    };
  }
}

function actsAsPeer(frame: Frame): boolean {
  if (frame.type === HELLO) return decodeBody(frame.body())?.role === 'peer';
  return [JOIN.type, FORM, PEER_CHALLENGE, PEER_PROOF].includes(frame.type);
}
