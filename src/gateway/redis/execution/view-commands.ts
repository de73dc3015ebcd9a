/** Runs Redis commands synchronously on a transaction's view, for EXEC and for scripts. */

import { copyBytes } from '../../../base/bytes.js';
import { assert, KvError } from '../../../base/errors.js';
import { COPIED_BYTES_PER_STEP, spend, spendAfterwards, spendOnCopy } from '../../../base/work-meter.js';
import type { Operation, ResultOf } from '../../../ops/table.js';
import type { Message } from '../../../service/pubsub/topics.js';
import type { TransactionView } from '../../../transactions/view.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import type { KnownCommand } from '../catalog/command-table.js';
import type { RedisSession } from '../connection/session.js';
import { errorTextOf, ReplyError } from '../errors.js';
import { BufferedContext, type BufferedReply } from './buffered-context.js';
import type { Counters, Reply } from './command-context.js';
import type { ManyValues } from './many-values.js';
import { RunStatistics, type ViewRequest } from './run-statistics.js';

const CONTEXT_STEPS = 400;
const ARGUMENT_STEPS = 10;

export interface ViewRunOptions {
  /** An error to reply with instead of running the command. */
  readonly refusal?: string | undefined;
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
  session: RedisSession,
  view: TransactionView,
  command: KnownCommand,
  args: RequestArguments,
  protocol: 2 | 3,
  { refusal, beforeValues }: ViewRunOptions,
): BufferedReply {
  spend(CONTEXT_STEPS + args.count * ARGUMENT_STEPS);
  const context = new ViewContext(session, view, protocol, beforeValues);
  context.run(command, args, refusal);
  const reply = context.replies[0];
  assert(reply !== undefined, 'a command on a view replies before it returns');
  session.runStatistics?.onCommand(context.commandName, reply.hasFailed);
  spendAfterwards(reply.bytes.length / COPIED_BYTES_PER_STEP);
  return reply;
}

class ViewContext extends BufferedContext {
  readonly replies: readonly BufferedReply[];
  readonly #view: TransactionView;
  readonly #beforeValues: ViewRunOptions['beforeValues'];

  constructor(
    session: RedisSession,
    view: TransactionView,
    protocol: 2 | 3,
    beforeValues: ViewRunOptions['beforeValues'],
  ) {
    const replies: BufferedReply[] = [];
    super(session, session.store, protocol, (reply) => replies.push(reply));
    this.replies = replies;
    this.#view = view;
    this.#beforeValues = beforeValues;
  }

  override get nowMs(): number {
    return this.#view.nowMs;
  }

  override get counters(): Counters {
    return this.#run;
  }

  get #run(): RunStatistics {
    return this.session.runStatistics ?? new RunStatistics();
  }

  override publish(message: Message): void {
    const receivers = this.host.service.pubsub.expectedReceivers(message);
    this.#run.messages.add(message);
    this.#view.keep(message.payload.length);
    this.reply((reply) => reply.integer(receivers));
  }

  override get database(): number {
    return this.#view.database;
  }

  override select(database: number): void {
    this.#view.database = database;
  }

  override transact({ run }: ViewRequest<Reply>): void {
    const savepoint = this.#view.savepoint();
    const { messages } = this.#run;
    const messageCount = messages.list.length;
    let reply: Reply;
    try {
      reply = run(this.#view);
    } catch (error) {
      if (!(error instanceof KvError || error instanceof ReplyError)) throw error;
      this.#view.rollBack(savepoint);
      messages.rollBack(messageCount);
      return this.fail(errorTextOf(error));
    }
    this.reply(reply);
  }

  protected override perform<O extends Operation>(
    key: Uint8Array,
    operation: O,
    onResult: (result: ResultOf<O>) => void,
  ): void {
    // `begin` turns a KvError into the reply.
    const result = this.#view.execute(key, operation);
    this.countLookUp(result);
    onResult(result);
  }

  protected override readMany(values: ManyValues, reply: Reply): void {
    values.readFrom(this.#view);
    this.#beforeValues?.(values.valuesBytes);
    this.#view.keepResult(values.valuesBytes);
    this.reply(reply);
  }

  protected override writesTogether(): boolean {
    return true;
  }

  /** The view holds a value until the commit, and a script reuses the buffer of its arguments. */
  protected override keep(argument: Uint8Array): Uint8Array {
    spendOnCopy(argument.length);
    return copyBytes(argument);
  }
}
