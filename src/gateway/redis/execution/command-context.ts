/**
 * What a command sees while it runs. It does not know whether it runs alone, in a sequence or on a transaction's view.
 *
 * A command on keys calls one method of {@link KeyActions}, before `begin` returns, and takes the time from `nowMs`. Until it has
 * its result it has no other effect, because it may begin several times.
 */

import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { MultiKeyMode, PipelineMode } from '../../../options/redis-modes.ts';
import type { LogFields } from '../../../ports/log.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { Message } from '../../../service/channels.ts';
import type { CommandOperation } from '../../../service/execution/collections.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Definition, KnownCommand, ScriptCall } from '../catalog/command.ts';
import type { CommandTable } from '../catalog/command-table.ts';
import type { Client } from '../clients/client.ts';
import type { Transaction } from '../clients/transaction.ts';
import type { RedisHost } from '../host.ts';
import type { Reply } from '../replies.ts';
import type { ScriptLookups } from '../scripts/script-lookups.ts';
import type { KeyWrite } from './key-writes.ts';
import type { MessageOrder } from './message-order.ts';
import type { RunStatistics } from './run-statistics.ts';

export type Command = Definition<CommandContext>;
export type RunnableCommand = KnownCommand<CommandContext>;

/** A client that runs commands. */
export interface Session extends Client {
  readonly host: RedisHost;
  readonly commands: CommandTable<RunnableCommand>;
  readonly transaction: Transaction<CommandContext>;
  readonly messageOrder: MessageOrder;
  readonly scriptLookups?: ScriptLookups;
  /** Call it before publishing. The connection's own messages then follow the replies to the commands that have begun. */
  holdMessages?(): void;
  /** Set while one of its transactions runs on its view. */
  runStatistics: RunStatistics | undefined;
  readonly pipelineMode: PipelineMode;
  /** Set by QUORAL PIPELINE. */
  chosenPipelineMode?: PipelineMode | undefined;
  multiKeyMode: MultiKeyMode;
}

/** Writes the reply for a result. */
export type ReplyTo<Result> = (reply: ReplyWriter, result: Result) => void;

/** A value, as a range of a buffer. It is empty if only its existence was asked for. */
export interface HeldValue {
  /** Undefined if the key is absent or, for MGET, holds a collection. */
  readonly chunk: Uint8Array | undefined;
  readonly start: number;
  readonly length: number;
}

export interface ViewRequest<R> {
  /** May have duplicates. The bytes must stay valid after `begin` has returned. */
  readonly keys: readonly Uint8Array[];
  readonly isReadOnly?: boolean;
  /** See `TransactionRequest`. */
  readonly isSplittableDelete?: boolean;
  /** Unused inside MULTI. */
  readonly timeoutMs?: number;
  /** Must be pure, because it may run several times. If it throws, it writes nothing. */
  readonly run: (view: TransactionView) => R;
  /** Set if it runs a script. */
  readonly script?: ScriptCall | undefined;
}

/** "The key" is that of a command with exactly one. */
export interface KeyActions {
  /** Replies with the value of the key, or nil. */
  get(r?: number): void;
  /** Writes the key, or deletes it if `value` is undefined, and replies OK. `expiryMs` is Unix time, or 0 for none. */
  put(value: Uint8Array | undefined, start: number, length: number, expiryMs: number, w?: number): void;
  /** Executes an operation on the key. */
  execute<const O extends Operation>(operation: O, reply: ReplyTo<ResultOf<O>>): void;
  /** Like {@link execute}, but `onResult` must reply, and so may also fail. */
  perform<const O extends Operation>(operation: O, onResult: (result: ResultOf<O>) => void): void;
  /** Executes a command on the collection at the key, and sends its reply. A read with {@link CommandContext.pieceBytes} may stream it. */
  executeOnCollection(operation: CommandOperation): void;
  /** Fails if the key holds a collection. Otherwise `onResult` must reply. */
  describeString(onResult: (result: ResultOf<{ op: 'describe' }>) => void): void;
  /** Redis reports some invalid arguments only if the key holds a string. */
  failIfExists(text: string, replyIfAbsent: Reply): void;
  /** Reads the keys that follow the command's name, without showing part of a transaction. */
  readKeys(
    args: RequestArguments,
    wanted: 'values' | 'existence',
    reply: ReplyTo<readonly HeldValue[]>,
  ): void;
  /** Writes distinct keys. The result is the number of changed keys. */
  writeKeys(writes: readonly KeyWrite[], reply: ReplyTo<number>): void;
  /**
   * Runs the command as a transaction, or as part of the enclosing one. The reply must not refer to the view's bytes.
   * To fail without writing anything, `run` throws a ReplyError. The command must declare `needsView`.
   */
  transact(request: ViewRequest<Reply>): void;
  /** Runs a command that waits. Returns false, and does nothing, in a transaction or if `args` ask for no wait. */
  block(command: CollectionCommand, args: readonly Uint8Array[]): boolean;
}

export interface CommandContext extends KeyActions {
  readonly session: Session;
  readonly host: RedisHost;
  readonly command: RunnableCommand;
  /** The cluster time. */
  readonly nowMs: number;
  /** The time from which a new TTL counts. It is later than {@link nowMs} while the cluster time is in doubt. */
  readonly ttlStartMs: number;
  /** The RESP version of the reply. */
  readonly protocol: 2 | 3;
  readonly database: number;
  /** Of the enclosing transaction, if any. Only a command on the whole keyspace needs it, and must then reply at once. */
  readonly view: TransactionView | undefined;
  /** A script has called the command. */
  readonly isInScript: boolean;
  /** Set if the reply may be streamed. */
  readonly pieceBytes: number | undefined;
  /** The context of the command's calls to the service. Take it before the reply. */
  callContext(): CallContext;
  /** Changes the database of the commands that follow. */
  select(database: number): void;
  /** Publishes the message, in a script after the commit, and replies with the number of receivers. */
  publish(message: Message): void;
  /** Logs the command as an administrative action. `fields` must hold no secret. */
  audit(fields?: LogFields): void;
  /** Suppresses or sends this reply, whatever CLIENT REPLY has set. */
  setSilent(isSilent: boolean): void;
  reply(write: Reply): void;
  /** Replies with the promise's result or error. */
  replyWith(pending: Promise<Reply>): void;
  /**
   * Replies with an error. `text` includes the code, as in `ERR syntax error`.
   * @param isDefinite true by default. False aborts the pipelined commands that must follow this one.
   */
  fail(text: string, isDefinite?: boolean): void;
  /** Replies with a thrown error, which may be indeterminate. */
  failWith(error: unknown): void;
}
