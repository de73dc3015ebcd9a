/**
 * What a node answers to clients beside reading and writing keys: HELLO, SCAN, RING, OWNERS, STATUS, REPAIR, LOG_LEVEL
 * and CHANGE_CLUSTER, and JOIN from a node that is no member yet. A HELLO of a peer turns the connection into a link.
 */

import { copyBytes } from '../../base/bytes.js';
import { definite, KvError, messageOf } from '../../base/errors.js';
import { FRAME_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.js';
import { stampClockField } from '../../gateway/change-request.js';
import type { ClientSession } from '../../gateway/client-session.js';
import { REPLICAS_MAX } from '../../membership/cluster-config.js';
import { SLOT_BYTES } from '../../storage/keyspace.js';
import { type Body, bytesField, decodeBody, integerField, writeBody } from '../../wire/body.js';
import { writeError } from '../../wire/error-message.js';
import type { Frame } from '../../wire/frame.js';
import {
  CHANGE,
  CHANGE_CLUSTER,
  HELLO,
  JOIN,
  LOG_LEVEL,
  OWNERS,
  PROTOCOL_VERSION,
  REPAIR,
  RESULT,
  RING,
  SCAN,
  STATUS,
  typeName,
  WELCOME,
} from '../../wire/message-type.js';
import { ABILITIES } from '../links/abilities.js';
import { httpClaim } from '../links/handshake.js';
import type { NodeParts } from '../node-parts.js';
import type { NodeOptions } from '../options.js';
import type { AtomicRequests } from './atomic-requests.js';
import type { ClusterReads } from './cluster-reads.js';
import type { Operating } from './operating.js';

export interface ClientRequestsOptions {
  readonly options: NodeOptions;
  readonly parts: NodeParts;
  readonly atomic: AtomicRequests;
  readonly reads: ClusterReads;
  readonly operating: Operating;
  readonly status: () => Body;
  /** A member of another cluster takes this node for one of its own; this is the address of that member. */
  readonly onCalledHome: (seed: string) => void;
}

const SCAN_LIMIT_DEFAULT = 500;
const SCAN_LIMIT_MAX = 10_000;
/** The engine key after the longest one. */
const CURSOR_BYTES_MAX = SLOT_BYTES + KEY_BYTES_MAX + 1;

export class ClientRequests {
  readonly #options: ClientRequestsOptions;

  constructor(options: ClientRequestsOptions) {
    this.#options = options;
  }

  onFrame(session: ClientSession, frame: Frame): void {
    if (frame.type === HELLO) return this.#onHello(session, frame);
    const { clock } = this.#options.parts;
    const startMs = clock.monotonicMs();
    const key = frame.type === CHANGE ? copyBytes(frame.key()) : undefined;
    const answer = key === undefined ? this.#answerTo(frame) : this.#change(session, frame, key);
    if (answer === undefined) {
      return session.refuse(frame, 'UNKNOWN_TYPE', `this node does not know ${typeName(frame.type)}`);
    }
    const { id, type } = frame;
    const { outbox } = session.channel;
    session.began();
    const written = answer.then(
      (result) => writeBody(outbox, RESULT, id, result),
      (error: unknown) => {
        const known = error instanceof KvError ? error : definite('INTERNAL', messageOf(error), error);
        writeError(outbox, id, known.code, known.message, known.definite);
      },
    );
    void written.finally(() => {
      session.noteSlow(clock.monotonicMs() - startMs, typeName(type).toLowerCase(), key);
      session.ended();
    });
  }

  #answerTo(frame: Frame): Promise<Body> | undefined {
    switch (frame.type) {
      case SCAN:
        return this.#withBody(frame, (body) => this.#scan(body));
      case RING:
        return this.#options.operating.ring();
      case OWNERS:
        return this.#owners(frame);
      case STATUS:
        return Promise.resolve(this.#options.status());
      case REPAIR:
        return this.#withBody(frame, (body) => this.#options.operating.repair(body.slot));
      case LOG_LEVEL:
        return this.#withBody(frame, (body) => this.#options.operating.logLevel(body.level));
      case CHANGE_CLUSTER:
        return this.#withBody(frame, (body) => this.#options.operating.change(body));
      case JOIN:
        return this.#withBody(frame, (body) => this.#options.parts.admission.onJoin(body));
      default:
        return undefined;
    }
  }

  #change({ sentMs }: ClientSession, frame: Frame, key: Uint8Array): Promise<Body> {
    return this.#withBody(frame, (body) => this.#options.atomic.onChange(body, key, sentMs));
  }

  #withBody(frame: Frame, answer: (body: Body) => Promise<Body>): Promise<Body> {
    const body = decodeBody(frame.body());
    if (body === undefined)
      return Promise.reject(definite('BAD_REQUEST', `a malformed ${typeName(frame.type)}`));
    return answer(body);
  }

  #onHello(session: ClientSession, frame: Frame): void {
    const body = decodeBody(frame.body());
    if (body === undefined) return session.refuse(frame, 'BAD_REQUEST', 'a malformed HELLO');
    if (integerField(body, 'protocol', 1, 255) !== PROTOCOL_VERSION) {
      return session.refuse(frame, 'PROTOCOL', `this node speaks protocol ${PROTOCOL_VERSION}`);
    }
    if (body.role === 'peer') return this.#onPeer(session, frame, body);
    const welcome = { ...this.#welcome(), ...stampClockField(this.#options.parts.coordinator) };
    writeBody(session.channel.outbox, WELCOME, frame.id, welcome);
  }

  #onPeer(session: ClientSession, frame: Frame, hello: Body): void {
    const { handshake, peers, links } = this.#options.parts;
    const member = handshake.findMember(hello);
    const link = typeof member === 'string' ? undefined : peers.get(member.name);
    if (link === undefined) {
      const home = handshake.homeOf(this.#options.options.name, hello);
      if (home !== undefined) this.#options.onCalledHome(home);
      const news = handshake.newsFrom(hello);
      if (news !== undefined) links.onNews(news);
      const reason = typeof member === 'string' ? member : 'that is this node itself';
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', reason));
    }
    if (handshake.isReplaced(hello)) {
      links.onNotAMember(link);
      return session.channel.refuse(frame.id, definite('NOT_A_MEMBER', 'another node has taken its place'));
    }
    const tooOld = handshake.levelProblem(link.member, hello);
    // Not NOT_A_MEMBER: an older version would then fetch the configuration, and store it without its level.
    if (tooOld !== undefined) return session.channel.refuse(frame.id, definite('PROTOCOL', tooOld));
    const { httpAddress = '' } = this.#options.options;
    const welcome = {
      ...this.#welcome(),
      ...handshake.support,
      ...httpClaim(httpAddress),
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
      features: ABILITIES,
      limits: { keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX, frameBytesMax: FRAME_BYTES_MAX },
    };
  }

  async #owners(frame: Frame): Promise<Body> {
    if (frame.keyLength === 0) throw definite('BAD_REQUEST', 'OWNERS is asked of a key');
    return this.#options.reads.owners(frame.key());
  }

  async #scan(body: Body): Promise<Body> {
    const cursor = bytesField(body, 'cursor');
    const limit = integerField(body, 'limit', 1, SCAN_LIMIT_MAX) ?? SCAN_LIMIT_DEFAULT;
    const r = integerField(body, 'r', 0, REPLICAS_MAX);
    if (cursor !== undefined && (cursor.length < 2 || cursor.length > CURSOR_BYTES_MAX))
      throw definite('BAD_REQUEST', 'the cursor is not one of ours');
    if (body.r !== undefined && r === undefined) throw definite('BAD_REQUEST', `r is 0 to ${REPLICAS_MAX}`);
    const prefix = bytesField(body, 'prefix') ?? new Uint8Array(0);
    if (prefix.length > KEY_BYTES_MAX)
      throw definite('TOO_LARGE', `a prefix has at most ${KEY_BYTES_MAX} bytes`);
    const values = body.values === true;
    const takesUnreadable = body.takesUnreadable === true;
    const request = { cursor, prefix, limit, values, r: r ?? 0, takesUnreadable };
    const page = await this.#options.reads.scan(request);
    const entries = page.entries.map((e) => (values ? [e.key, e.expiryMs, e.value] : [e.key, e.expiryMs]));
    const unreadable = page.unreadable.length === 0 ? {} : { unreadable: page.unreadable };
    return { cursor: page.cursor ?? null, entries, ...unreadable };
  }
}
