/** Runs Redis commands synchronously on a transaction's view, for EXEC and for scripts. */

import { assert, KvError } from '../../../base/errors.ts';
import { COPIED_BYTES_PER_STEP, spend, spendAfterwards, spendOnCopy } from '../../../base/work-meter.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { Message } from '../../../service/channels.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { ReplyError } from '../errors.ts';
import { OK, type Reply } from '../replies.ts';
import { BufferedExchange, type BufferedReply } from './buffered-exchange.ts';
import type { CommandContext, RunnableCommand, Session, ViewRequest } from './command-context.ts';
import { asTransaction, type KeyWrites, writeOperation } from './key-writes.ts';
import type { ManyValues } from './many-values.ts';
import { RunStatistics } from './run-statistics.ts';
import { countLookUp, getByOperation, type Runner } from './runner.ts';

const CONTEXT_STEPS = 400;
const ARGUMENT_STEPS = 10;

export interface ViewRunOptions {
  /** An error to reply with instead of running the command. */
  readonly refusal?: string | undefined;
  /** The command is a request of a pipeline, which counts it. */
  readonly isPipelined?: boolean;
  readonly isInScript?: boolean;
  /** A buffer that never changes, and that the view may keep. */
  readonly lent?: Uint8Array | undefined;
  /** Receives the size of the values of a reply such as MGET's before they are encoded, and may throw to prevent that. */
  readonly beforeValues?: (bytes: number) => void;
}

/**
 * Runs a command on keys, or one without keys that replies at once, such as PING. The caller has checked its arity and
 * the user's access. A command that fails changes nothing. The command is counted if this run commits.
 * @param args not used after the call.
 * @throws KvError if the run has exhausted its work meter.
 */
export function runOnView(
  session: Session,
  view: TransactionView,
  command: RunnableCommand,
  args: RequestArguments,
  protocol: 2 | 3,
  options: ViewRunOptions,
): BufferedReply {
  const { refusal, isPipelined } = options;
  spendOnCommand(args);
  const statistics = session.runStatistics ?? new RunStatistics();
  const replies: BufferedReply[] = [];
  const exchange = new BufferedExchange(command, protocol, (reply) => replies.push(reply));
  exchange.run(session, new ViewRunner(view, statistics, options), args, refusal);
  const reply = replies[0];
  assert(reply !== undefined, 'a command on a view replies before it returns');
  if (!isPipelined) statistics.onCommand(command.fullName, reply.hasFailed);
  spendAfterwards(reply.bytes.length / COPIED_BYTES_PER_STEP);
  return reply;
}

/** Pays the fixed part of a command on a view. @throws KvError */
export function spendOnCommand(args: RequestArguments): void {
  spend(CONTEXT_STEPS + args.count * ARGUMENT_STEPS);
}

class ViewRunner implements Runner {
  readonly counters: RunStatistics;
  readonly scope: { database: number };
  readonly #view: TransactionView;
  readonly #options: ViewRunOptions;

  constructor(view: TransactionView, counters: RunStatistics, options: ViewRunOptions) {
    this.counters = counters;
    this.scope = view;
    this.#view = view;
    this.#options = options;
  }

  get view(): TransactionView {
    return this.#view;
  }

  get isInScript(): boolean {
    return this.#options.isInScript === true;
  }

  get nowMs(): number {
    return this.#view.nowMs;
  }

  get(context: CommandContext): void {
    getByOperation(context);
  }

  /** The view holds a value until the commit, and a script reuses the buffer of its arguments. */
  put(
    context: CommandContext,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
  ): void {
    let kept = value?.subarray(start, start + length);
    if (kept !== undefined && value !== this.#options.lent) {
      spendOnCopy(length);
      kept = this.#view.copyOf(kept);
    }
    context.execute(writeOperation(kept, expiryMs), OK);
  }

  perform<O extends Operation>(
    _context: CommandContext,
    key: Uint8Array,
    operation: O,
    onResult: (result: ResultOf<O>) => void,
  ): void {
    // `begin` turns a KvError into the reply.
    const result = this.#view.execute(key, operation);
    countLookUp(this.counters, result);
    onResult(result);
  }

  readKeys(context: CommandContext, values: ManyValues, reply: Reply): void {
    values.readFrom(this.#view, this.counters);
    this.#options.beforeValues?.(values.valuesBytes);
    this.#view.keepResult(values.valuesBytes);
    context.reply(reply);
  }

  writeKeys(context: CommandContext, request: KeyWrites): void {
    this.transact(context, asTransaction(request));
  }

  transact(context: CommandContext, { run }: ViewRequest<Reply>): void {
    const savepoint = this.#view.savepoint();
    const { messages } = this.counters;
    const messageCount = messages.list.length;
    let reply: Reply;
    try {
      reply = run(this.#view);
    } catch (error) {
      if (!(error instanceof KvError || error instanceof ReplyError)) throw error;
      // A void run stops its scripts early. With their writes, the next ones find the keys that they will need.
      if (!this.#view.isVoid) this.#view.rollBack(savepoint);
      messages.rollBack(messageCount);
      return context.failWith(error);
    } finally {
      this.#view.release(savepoint);
    }
    context.reply(reply);
  }

  publish(context: CommandContext, message: Message): void {
    const { pubsub } = context.host.notify;
    const receivers = this.#view.checkLimit(() => {
      pubsub.requireRoom();
      const count = pubsub.expectedReceivers(message);
      this.counters.messages.add(message);
      return count;
    });
    this.#view.keep(message.payload.length);
    context.reply((reply) => reply.integer(receivers));
  }
}
