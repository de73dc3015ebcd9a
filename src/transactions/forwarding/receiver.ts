/** Runs the transactions that other members forward to this node. */

import { latin1 } from '../../base/bytes.ts';
import type { DeletedKeys } from '../../base/deleted-keys.ts';
import { KvError } from '../../base/errors.ts';
import { type EventOnKey, eventBytes, type PublicationId } from '../../ops/key-events.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { Members } from '../contention/members.ts';
import { PROGRAM_BYTES_MAX, type ProgramHost } from '../program.ts';
import type { TransactionId } from '../protocol/intent.ts';
import type { Sender, TransactionOutcome } from '../request.ts';
import type { Inquiries } from './inquiries.ts';
import { FORWARD, OFFER } from './rpcs.ts';

export class Receiver {
  readonly handlers = [
    handle(FORWARD, (request, { name }) =>
      this.#inquiries.serve(name, FORWARD, request.ticket, () => this.onForward(name, request)),
    ),
  ];
  readonly members: Members;
  /** The node is shutting down, so forwarded transactions return to their senders. */
  isClosed = false;
  readonly #inquiries: Inquiries;
  readonly #host: () => ProgramHost | undefined;

  constructor(inquiries: Inquiries, host: () => ProgramHost | undefined) {
    this.members = inquiries.members;
    this.#inquiries = inquiries;
    this.#host = host;
  }

  async onForward(member: string, request: RequestOf<typeof FORWARD>): Promise<ReplyOf<typeof FORWARD>> {
    const host = this.#host();
    if (host === undefined || this.isClosed) return { step: 'returned' };
    const { program, keys, returnsVersions, timeoutMs } = request;
    const watched = new Map(request.watched.map(([key, watch]) => [latin1(key), watch]));
    const sender = new RemoteSender(this, member, request);
    try {
      const outcome = await host(program, { keys, watched, returnsVersions, timeoutMs, sender });
      const contended = sender.hasMetOthers;
      if (!outcome.isCommitted) return { step: 'changed', contended };
      // A result that is too large was not offered, so its run wrote nothing.
      return fits(outcome.result)
        ? {
            step: 'done',
            result: outcome.result,
            contended,
            ...(sender.deleted && { deleted: sender.deleted }),
          }
        : { step: 'returned' };
    } catch (error) {
      // The sender's own run reports the error.
      return error instanceof KvError && error.definite ? { step: 'returned' } : { step: 'unknown' };
    }
  }
}

class RemoteSender implements Sender {
  readonly name: string;
  readonly mayPublish: boolean;
  readonly publicationId: PublicationId | undefined;
  hasMetOthers = false;
  deleted: DeletedKeys | undefined;
  readonly #receiver: Receiver;
  readonly #call: string;
  /** An unanswered offer may still arrive, and must not replace a later one. */
  #mayOffer = true;

  constructor(receiver: Receiver, name: string, { call, repeats, mayPublish }: RequestOf<typeof FORWARD>) {
    // Messages that the sender does not repeat would be lost if this node died.
    this.mayPublish = repeats === true && mayPublish === true;
    this.publicationId = repeats === true ? { publication: call, isRepeat: false } : undefined;
    this.#receiver = receiver;
    this.name = name;
    this.#call = call;
  }

  onMet(sources: ReadonlySet<string | undefined>): void {
    this.hasMetOthers ||= sources.size > Number(sources.has(this.name));
  }

  onDeleted(deleted: DeletedKeys): void {
    this.deleted = deleted;
  }

  async offer(
    id: TransactionId,
    round: number,
    outcome: TransactionOutcome<unknown>,
    events?: readonly EventOnKey[],
  ): Promise<boolean> {
    const { members, isClosed } = this.#receiver;
    const peer = members.named(this.name);
    const result = outcome.isCommitted && outcome.result;
    if (!this.#mayOffer || isClosed || peer === undefined || !fits(result)) return false;
    if (events !== undefined && events.reduce((sum, [key]) => sum + eventBytes(key), 0) > PROGRAM_BYTES_MAX)
      return false;
    const reply = await members.call(peer, OFFER, {
      call: this.#call,
      id,
      round,
      result,
      ...(events && { events }),
    });
    this.#mayOffer = reply?.accepted === true;
    return this.#mayOffer;
  }
}

function fits(result: unknown): result is Uint8Array {
  return result instanceof Uint8Array && result.length <= PROGRAM_BYTES_MAX;
}
