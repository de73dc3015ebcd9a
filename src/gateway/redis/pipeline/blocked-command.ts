/**
 * The command with which a connection waits, such as BLPOP. It runs alone, so there is at most one.
 *
 * The socket is read meanwhile, because a close arrives behind the pipelined requests. A connection that the node closes gets no reply
 * but an element: clients then reconnect and wait again, whereas an error or an early nil would reach the application.
 */
import { latin1 } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import type { Blocked } from '../../../features/notify/blocking/waiter.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { UnblockMode, Waiting } from '../clients/client.ts';
import { errorTextOf } from '../errors.ts';
import type { Session } from '../execution/command-context.ts';
import { errorReply, type Reply } from '../replies.ts';
import type { PipelineEntry } from './pipeline-entry.ts';

const UNBLOCKED = definite('ABORTED', 'UNBLOCKED client unblocked via CLIENT UNBLOCK');
const CLOSING = definite('CLOSED', 'the connection is closing');
const NO_REPLY: Reply = () => {};

export interface BlockedInput {
  readonly isStopped: boolean;
  readonly hasEnded: boolean;
  beginBacklog(): void;
  endBacklog(): void;
}

export class BlockedCommand implements Waiting {
  readonly #session: Session;
  readonly #input: BlockedInput;
  #blocked: Blocked | undefined;
  #isGone = false;

  constructor(session: Session, input: BlockedInput) {
    this.#session = session;
    this.#input = input;
  }

  /** @returns false if these arguments never wait. @throws KvError */
  start(entry: PipelineEntry, command: CollectionCommand, args: readonly Uint8Array[]): boolean {
    const session = this.#session;
    const hasLeft = this.#input.hasEnded || session.store.account.presence.hasLeft;
    const cannotWait =
      session.waitRefusal !== undefined || hasLeft || session.host.notify.blocking.isStopping;
    if (cannotWait && command.wait!(args.map((arg) => latin1(arg))) !== undefined) {
      if (session.waitRefusal !== undefined) throw definite('BAD_REQUEST', session.waitRefusal);
      session.closeAfterReplies();
      entry.invocation.reply(NO_REPLY);
      return true;
    }
    const request = { protocol: session.protocol, command, args };
    this.#blocked = session.host.notify.block(session.store, request, entry.invocation.callContext());
    if (this.#blocked === undefined) return false;
    session.waiting = this;
    this.#input.beginBacklog();
    this.#blocked.reply
      .then(
        (bytes) => this.#end(entry, this.#isGone ? NO_REPLY : (writer) => writer.raw(bytes)),
        (error: unknown) => this.#fail(entry, error),
      )
      .catch(session.faults.onFault);
    return true;
  }

  unblock(mode: UnblockMode): void {
    this.#isGone ||= mode === 'gone';
    this.#blocked?.cancel(mode === 'error' ? UNBLOCKED : mode === 'closing' ? CLOSING : mode);
  }

  #fail(entry: PipelineEntry, error: unknown): void {
    const text = error === UNBLOCKED ? UNBLOCKED.message : errorTextOf(error);
    if (this.#session.host.notify.blocking.isStopping) this.#session.closeAfterReplies();
    this.#end(entry, this.#input.isStopped ? NO_REPLY : errorReply(text));
  }

  #end(entry: PipelineEntry, reply: Reply): void {
    this.#session.waiting = undefined;
    this.#input.endBacklog();
    // The wait counts in neither the statistics nor the slow log.
    entry.startMs = this.#session.clock.monotonicMs();
    entry.invocation.reply(reply);
  }
}
