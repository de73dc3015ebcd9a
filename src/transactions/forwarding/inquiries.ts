/**
 * Learns the outcome of a forwarded request whose link has fallen silent, by asking its target through a third member. This is the last
 * resort, for when the stored evidence is gone: a plain write erases receipts, and a finished transaction has no record.
 */
import { definite, KvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import { isResponsive, type RemotePeer } from '../../replication/peer.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import { handle, type PeerRpc, type ReplyOf, type RequestOf, readResult } from '../../wire/peer-rpc.ts';
import type { Members } from '../contention/members.ts';
import { ReplyLog, UNKNOWN } from './reply-log.ts';
import { INQUIRE, OPEN_SESSION, type Outcome, type Ticket } from './rpcs.ts';

/** A forwarded request on its sender, which must close it. */
export interface SentRequest<R> {
  readonly reply: Promise<R>;
  /** @returns the reply; `never` if the request has had no effect, and never will; `unknown` if the target cannot tell. */
  inquire(): Promise<R | 'never' | 'unknown'>;
  close(): void;
}

interface Session {
  readonly id: string;
  /** The numbers of the requests that are not closed, in ascending order. */
  readonly open: Set<number>;
  lastNumber: number;
}

export class Inquiries {
  readonly handlers = [
    handle(OPEN_SESSION, (_request, { name }) => ({ session: this.#onOpen(name) })),
    handle(INQUIRE, (request, { name }) => this.#onInquire(name, request)),
  ];
  readonly members: Members;
  readonly #clock: Clock;
  readonly #random: Random;
  /** By target. */
  readonly #sessions = new WeakMap<RemotePeer, Session>();
  readonly #opening = new WeakMap<RemotePeer, Promise<void>>();
  /** By sender. */
  readonly #logs = new Map<string, ReplyLog>();

  constructor(clock: Clock, random: Random, members: Members) {
    this.#clock = clock;
    this.#random = random;
    this.members = members;
  }

  /** Opens a session, without which no inquiry is possible. Undefined if there is nothing to wait for. Never rejects. */
  open(target: RemotePeer): Promise<void> | undefined {
    if (this.#sessions.has(target)) return undefined;
    let opening = this.#opening.get(target);
    if (opening === undefined) {
      opening = target
        .call(OPEN_SESSION, {}, REQUEST_TIMEOUT_MS_MAX)
        .then(({ session: id }) => void this.#sessions.set(target, { id, open: new Set(), lastNumber: 0 }))
        .catch(() => {})
        .finally(() => this.#opening.delete(target));
      this.#opening.set(target, opening);
    }
    return opening;
  }

  send<Q extends { readonly ticket?: Ticket | undefined }, R>(
    target: RemotePeer,
    rpc: PeerRpc<Q, R>,
    request: NoInfer<Q>,
    timeoutMs: number,
  ): SentRequest<R> {
    const session = this.#sessions.get(target);
    if (session === undefined)
      return { reply: target.call(rpc, request, timeoutMs), inquire: async () => 'unknown', close() {} };
    const number = ++session.lastNumber;
    const [lowestOpen] = session.open.add(number);
    const reply = target.call(rpc, { ...request, ticket: [session.id, number, lowestOpen] }, timeoutMs);
    reply.catch((error: unknown) => {
      const isClosed = error instanceof KvError && error.code === 'CLOSED';
      if (isClosed && this.#sessions.get(target) === session) this.#sessions.delete(target);
    });
    return {
      reply,
      inquire: async () => {
        const outcome = await this.#askThroughOther(target, session.id, number);
        return outcome.step === 'replied'
          ? readResult(rpc, decodeBody(outcome.reply), target.name)
          : outcome.step;
      },
      close: () => void session.open.delete(number),
    };
  }

  /** Runs a forwarded request on its target. @throws KvError */
  serve<R>(
    sender: string,
    rpc: PeerRpc<unknown, R>,
    ticket: Ticket | undefined,
    execute: () => Promise<R>,
  ): Promise<R> {
    if (ticket === undefined) return execute();
    const [session, number, lowestOpen] = ticket;
    const log = this.#logOf(sender, session);
    // Only the session's log knows whether the request was fenced.
    if (log === undefined) throw definite('CLOSED', 'the session of the forwarded request has ended');
    return log.run(number, lowestOpen, execute, (reply) => encodeBody(rpc.reply.write(reply)));
  }

  async #askThroughOther(target: RemotePeer, session: string, number: number): Promise<Outcome> {
    const { members } = this;
    const other = members.live.find((peer) => peer !== target && isResponsive(peer));
    const request = { sender: members.ownName, target: target.name, session, number };
    return (other && (await members.call(other, INQUIRE, request))) ?? UNKNOWN;
  }

  /** The id is unique across restarts, so a new process never answers for an earlier one. */
  #onOpen(sender: string): string {
    const numbers = [Math.floor(this.#clock.wallMs()), this.#random.u32(), this.#random.u32()];
    const log = new ReplyLog(numbers.map((n) => n.toString(36)).join('.'));
    this.#logs.set(sender, log);
    return log.session;
  }

  async #onInquire(member: string, request: RequestOf<typeof INQUIRE>): Promise<ReplyOf<typeof INQUIRE>> {
    const { members } = this;
    const { sender, target, session, number } = request;
    if (target === members.ownName) return this.#logOf(sender, session)?.outcomeOf(number) ?? UNKNOWN;
    const peer = member === sender ? members.named(target) : undefined;
    return (peer && (await members.call(peer, INQUIRE, request))) ?? UNKNOWN;
  }

  #logOf(sender: string, session: string): ReplyLog | undefined {
    const log = this.#logs.get(sender);
    return log?.session === session ? log : undefined;
  }
}
