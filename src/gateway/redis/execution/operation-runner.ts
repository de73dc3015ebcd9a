/** Runs commands as operations: in a sequence (`key-sequence.ts`), or each as its own request to the service. */

import { assert } from '../../../base/errors.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { Message } from '../../../service/channels.ts';
import type { Executed } from '../../../service/execution/executor.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { OK, type Reply } from '../replies.ts';
import type { Counters } from '../statistics/statistics.ts';
import { replyOfBuffered } from './buffered-exchange.ts';
import type { CommandContext, Session, ViewRequest } from './command-context.ts';
import { transactCounted } from './counted-transaction.ts';
import { type Keys, type KeyWrites, writeKey, writeOperation } from './key-writes.ts';
import { commandProgram, scriptProgram } from './list-program.ts';
import type { ManyValues } from './many-values.ts';
import { type ManyWrites, writeMany } from './many-writes.ts';
import { countLookUp, getByOperation, type Runner } from './runner.ts';
import { runOnView } from './view-runner.ts';

export class OperationRunner implements Runner {
  readonly counters: Counters;
  readonly scope: { database: number };
  readonly #session: Session;
  readonly #keys: Keys;

  constructor(session: Session, keys: Keys = session.store, scope: Runner['scope'] = session.store) {
    this.counters = session.host.statistics;
    this.scope = scope;
    this.#session = session;
    this.#keys = keys;
  }

  get nowMs(): number {
    return this.#session.host.clock.wallMs();
  }

  get(context: CommandContext, _r: number): void {
    getByOperation(context);
  }

  /** The arguments of a queued or held command stay valid until its reply. */
  put(
    context: CommandContext,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    _w: number,
  ): void {
    context.execute(writeOperation(value?.subarray(start, start + length), expiryMs), OK);
  }

  perform<O extends Operation>(
    context: CommandContext,
    key: Uint8Array,
    operation: O,
    onResult: (result: ResultOf<O>) => void,
  ): void {
    this.execute(context, key, operation)
      .then(
        ({ result }) => {
          countLookUp(this.counters, result);
          onResult(result);
        },
        (error: unknown) => context.failWith(error),
      )
      .catch(this.#session.faults.onFault);
  }

  readKeys(context: CommandContext, values: ManyValues, reply: Reply): void {
    const reading = values.read(async (key, operation) => {
      const { result } = await this.execute(context, key, operation);
      countLookUp(this.counters, result);
      return result;
    });
    context.replyWith(reading.then((isRead) => (isRead ? reply : this.#readInTransaction(context, values))));
  }

  #readInTransaction(context: CommandContext, values: ManyValues): Promise<Reply> {
    const { command, protocol } = context;
    const run = (view: TransactionView) =>
      replyOfBuffered(runOnView(this.#session, view, command, values.args, protocol, { isPipelined: true }));
    return this.#transact(context, { keys: values.keys(), isReadOnly: true, run }, values.args);
  }

  writeKeys(context: CommandContext, request: KeyWrites, args: RequestArguments | undefined): void {
    const { writes, replyOf } = request;
    const call = context.callContext();
    if (writes.length === 1) return context.replyWith(writeKey(this.#keys, writes[0]!, call).then(replyOf));
    const transact: ManyWrites['transact'] = (transaction, isWhole) =>
      this.#transact(context, transaction, isWhole ? args : undefined);
    context.replyWith(writeMany({ session: this.#session, call, transact }, request));
  }

  transact(context: CommandContext, request: ViewRequest<Reply>, args: RequestArguments | undefined): void {
    context.replyWith(this.#transact(context, request, args));
  }

  #transact(
    context: CommandContext,
    request: ViewRequest<Reply>,
    args: RequestArguments | undefined,
  ): Promise<Reply> {
    const { store } = this.#session;
    assert(this.#keys === store, 'a command that calls transact declares needsView');
    const program = request.script
      ? scriptProgram(context, args, request.script)
      : args && commandProgram(context, args);
    return transactCounted(this.#session, { ...request, program }, context.callContext()) as Promise<Reply>;
  }

  publish(context: CommandContext, message: Message): void {
    this.#session.holdMessages?.();
    context.host.notify.pubsub
      .publish(message)
      .then((count) => context.reply((reply) => reply.integer(count)))
      .catch(this.#session.faults.onFault);
  }

  protected execute<O extends Operation>(
    context: CommandContext,
    key: Uint8Array,
    operation: O,
  ): Promise<Executed<ResultOf<O>>> {
    const { store } = this.#session;
    // A sequence has one context for all its commands.
    if (this.#keys !== store) return this.#keys.execute(key, operation);
    return store.execute(key, operation, { context: context.callContext() });
  }
}
