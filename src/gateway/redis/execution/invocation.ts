/** Implements a command's context from two parts: a runner for its keys, and an exchange for its reply. */

import { KvError } from '../../../base/errors.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { LogFields } from '../../../ports/log.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { Message } from '../../../service/channels.ts';
import type { CommandOperation } from '../../../service/execution/collections.ts';
import type { ReplyStream } from '../../../service/reads/reply-stream.ts';
import type { ReadResult } from '../../../service/reads/reply-streams.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorTextOf, WRONG_TYPE } from '../errors.ts';
import type { RedisHost } from '../host.ts';
import type { Reply } from '../replies.ts';
import type {
  CommandContext,
  HeldValue,
  ReplyTo,
  RunnableCommand,
  Session,
  ViewRequest,
} from './command-context.ts';
import type { KeyWrite } from './key-writes.ts';
import { ManyValues } from './many-values.ts';
import type { Runner } from './runner.ts';

/** One request and the destination of its reply: a pipeline's entry, or a buffer. */
export interface Exchange {
  /** Undefined if the request is answered without running a command. */
  readonly command: RunnableCommand | undefined;
  /** The only key. Its bytes are valid during `begin`. */
  readonly key: KeyRef;
  readonly protocol: 2 | 3;
  /** The session's by default. */
  readonly terms?: Payer;
  isSilent: boolean;
  beginReply(): ReplyWriter;
  endReply(hasFailed: boolean): void;
  /** The command may or may not have taken effect. */
  onUnknownOutcome(sendError: () => void): void;
  /** If set, it gets the store's errors, and the command then has no reply. */
  readonly onError?: ((error: KvError) => void) | undefined;
  /** Absent where commands never wait. */
  readonly block?: CommandContext['block'];
  /** Sends the reply, and ends the command. Absent where replies are buffered. */
  stream?(stream: ReplyStream): void;
}

export class Invocation implements CommandContext {
  readonly session: Session;
  readonly host: RedisHost;
  readonly #exchange: Exchange;
  readonly #usualRunner: Runner;
  #runner: Runner;
  /** Set during {@link begin}. */
  #args: RequestArguments | undefined;

  constructor(session: Session, exchange: Exchange, runner: Runner) {
    this.session = session;
    this.host = session.host;
    this.#exchange = exchange;
    this.#usualRunner = runner;
    this.#runner = runner;
  }

  get command(): RunnableCommand {
    return this.#exchange.command!;
  }

  get protocol(): 2 | 3 {
    return this.#exchange.protocol;
  }

  /** A message must fall between two whole replies. */
  get pieceBytes(): number | undefined {
    const { subscriptions, monitor } = this.session;
    const mayStream =
      this.#exchange.stream !== undefined && subscriptions?.isActive !== true && monitor === undefined;
    return mayStream ? this.host.service.reads.streams?.pieceBytes : undefined;
  }

  get nowMs(): number {
    return this.#runner.nowMs;
  }

  get ttlStartMs(): number {
    return this.nowMs + this.host.clock.doubtMs;
  }

  get database(): number {
    return this.#runner.scope.database;
  }

  get view(): CommandContext['view'] {
    return this.#runner.view;
  }

  get isInScript(): boolean {
    return this.#runner.isInScript === true;
  }

  callContext(): CallContext {
    return { database: this.database, terms: this.#exchange.terms ?? this.session.store.terms };
  }

  /** Starts the command. @param runner replaces the usual one for this call. */
  begin(args: RequestArguments, runner = this.#usualRunner): void {
    this.#runner = runner;
    this.#args = args;
    try {
      this.command.begin(this, args);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.failWith(error);
    }
    this.#runner = this.#usualRunner;
    this.#args = undefined;
  }

  get(r = this.session.store.r): void {
    this.#runner.get(this, r);
  }

  put(value: Uint8Array | undefined, start: number, length: number, expiryMs: number, w?: number): void {
    this.#runner.put(this, value, start, length, expiryMs, w ?? this.session.store.w);
  }

  perform<const O extends Operation>(operation: O, onResult: (result: ResultOf<O>) => void): void {
    this.#runner.perform(this, this.#exchange.key.key(), operation, onResult);
  }

  execute<const O extends Operation>(operation: O, reply: ReplyTo<ResultOf<O>>): void {
    this.perform(operation, (result) => {
      reply(this.#exchange.beginReply(), result);
      this.#exchange.endReply(false);
    });
  }

  executeOnCollection(operation: CommandOperation): void {
    this.perform(operation, ({ reply, stream }: ReadResult) => {
      if (stream !== undefined) return this.#exchange.stream!(stream);
      this.#exchange.beginReply().raw(reply);
      this.#exchange.endReply(false);
    });
  }

  describeString(onResult: (result: ResultOf<{ op: 'describe' }>) => void): void {
    this.perform({ op: 'describe' }, (result) =>
      result.type === undefined ? onResult(result) : this.fail(WRONG_TYPE),
    );
  }

  failIfExists(text: string, replyIfAbsent: Reply): void {
    this.describeString(({ exists }) => (exists ? this.fail(text) : this.reply(replyIfAbsent)));
  }

  readKeys(
    args: RequestArguments,
    wanted: 'values' | 'existence',
    reply: ReplyTo<readonly HeldValue[]>,
  ): void {
    const values = new ManyValues(this, args, wanted === 'values');
    this.#runner.readKeys(this, values, (writer) => reply(writer, values.values));
  }

  writeKeys(writes: readonly KeyWrite[], reply: ReplyTo<number>): void {
    const replyOf = (changed: number) => (writer: ReplyWriter) => reply(writer, changed);
    this.#runner.writeKeys(this, { writes, replyOf }, this.#args);
  }

  transact(request: ViewRequest<Reply>): void {
    this.#runner.transact(this, request, this.#args);
  }

  block(command: CollectionCommand, args: readonly Uint8Array[]): boolean {
    return this.#exchange.block?.(command, args) ?? false;
  }

  publish(message: Message): void {
    this.#runner.publish(this, message);
  }

  select(database: number): void {
    this.#runner.scope.database = database;
  }

  audit(fields?: LogFields): void {
    this.session.store.access.audit(this.command.fullName, fields);
  }

  setSilent(isSilent: boolean): void {
    this.#exchange.isSilent = isSilent;
  }

  replyWith(pending: Promise<Reply>): void {
    pending
      .then(
        (write) => this.reply(write),
        (error: unknown) => this.failWith(error),
      )
      .catch(this.session.faults.onFault);
  }

  reply(write: Reply): void {
    if (write.errorText !== undefined) return this.#replyError(write.errorText);
    write(this.#exchange.beginReply());
    this.#exchange.endReply(write.hasFailed === true);
  }

  fail(text: string, isDefinite = true): void {
    if (isDefinite) this.#replyError(text);
    else this.#exchange.onUnknownOutcome(() => this.#replyError(text));
  }

  failWith(error: unknown): void {
    if (error instanceof KvError && this.#exchange.onError !== undefined)
      return this.#exchange.onError(error);
    this.fail(errorTextOf(error), !(error instanceof KvError) || error.definite);
  }

  #replyError(text: string): void {
    this.#runner.counters.onError(text);
    this.#exchange.beginReply().error(text);
    this.#exchange.endReply(true);
  }
}
