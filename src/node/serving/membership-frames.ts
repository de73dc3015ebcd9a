/** The frames on a client connection that concern membership: HELLO, which turns a peer's connection into a link, and JOIN. */

import { definite } from '../../base/errors.js';
import { FRAME_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.js';
import { bodyOf } from '../../gateway/native/requests.js';
import type { NativeSession } from '../../gateway/native/session.js';
import type { Service } from '../../service/service.js';
import { type Body, decodeBody, integerField, writeBody } from '../../wire/body.js';
import type { Frame } from '../../wire/frame.js';
import { HELLO, JOIN, PROTOCOL_VERSION, typeName, WELCOME } from '../../wire/message-type.js';
import { FEATURES } from '../links/features.js';
import { httpField } from '../links/handshake.js';
import type { NodeParts } from '../node-parts.js';
import type { NodeOptions } from '../options.js';

export interface MembershipFramesOptions {
  readonly options: NodeOptions;
  readonly parts: NodeParts;
  readonly service: Service;
  /** Called with the address of a member of another cluster that lists this node as a member. */
  readonly onFormerPeer: (seed: string) => void;
}

export class MembershipFrames {
  readonly #options: MembershipFramesOptions;

  constructor(options: MembershipFramesOptions) {
    this.#options = options;
  }

  onFrame(session: NativeSession, frame: Frame): void {
    if (frame.type === HELLO) this.#onHello(session, frame);
    else if (frame.type === JOIN)
      session.respond(frame, async () => this.#options.parts.admission.onJoin(bodyOf(frame)));
    else session.refuse(frame, 'UNKNOWN_TYPE', `this node does not support ${typeName(frame.type)}`);
  }

  #onHello(session: NativeSession, frame: Frame): void {
    const body = decodeBody(frame.body());
    if (body === undefined) return session.refuse(frame, 'BAD_REQUEST', 'malformed HELLO');
    if (integerField(body, 'protocol', 1, 255) !== PROTOCOL_VERSION) {
      return session.refuse(frame, 'PROTOCOL', `this node requires protocol version ${PROTOCOL_VERSION}`);
    }
    if (body.role === 'peer') return this.#onPeer(session, frame, body);
    const { id } = frame;
    session.logIn(id, body, () =>
      writeBody(session.channel.outbox, WELCOME, id, {
        ...this.#welcome(),
        ...this.#options.service.clockField(),
      }),
    );
  }

  #onPeer(session: NativeSession, frame: Frame, hello: Body): void {
    const { handshake, peers, links } = this.#options.parts;
    const member = handshake.findMember(hello);
    const link = typeof member === 'string' ? undefined : peers.get(member.name);
    if (link === undefined) {
      const seed = handshake.rejoinAddress(this.#options.options.name, hello);
      if (seed !== undefined) this.#options.onFormerPeer(seed);
      const source = handshake.newerConfigAddress(hello);
      if (source !== undefined) links.onNewerConfig(source);
      const reason = typeof member === 'string' ? member : 'a node cannot connect to itself';
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', reason));
    }
    if (handshake.isReplaced(hello)) {
      links.onNotAMember(link);
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', 'this node has been replaced'));
    }
    const tooOld = handshake.levelProblem(link.member, hello);
    // Not NOT_A_MEMBER: an older version would then fetch the configuration, and store it without its level.
    if (tooOld !== undefined) return session.channel.refuse(frame.id, definite('PROTOCOL', tooOld));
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
    };
    writeBody(session.channel.outbox, WELCOME, frame.id, welcome);
    link.accept(session.channel, hello);
  }

  #welcome(): Body {
    const { options, parts } = this.#options;
    const { config, identity } = parts.state;
    return {
      protocol: PROTOCOL_VERSION,
      software: options.software,
      node: options.name,
      identity: identity.id,
      clusterId: config?.clusterId ?? '',
      epoch: parts.state.epoch,
      features: FEATURES,
      limits: { keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX, frameBytesMax: FRAME_BYTES_MAX },
    };
  }
}
