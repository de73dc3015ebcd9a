/**
 * The rule for held commands (`held-commands.ts`) that are consecutive writing scripts. A batch is one transaction (`execution/command-list.ts`).
 *
 * A connection has one line of scripts. While all commands in flight are in that line, the next script is held at its end instead of waiting
 * in the parser. No other command starts until every script that was held has ended.
 *
 * A script with one declared key is held only behind one with the same key, because a long run of others is faster in parallel.
 * Scripts that publish cannot run in parallel, so they are held on any key.
 */
import { REQUEST_TIMEOUT_MS_MAX, TRANSACTION_KEYS_MAX } from '../../../base/limits.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { type BufferedReply, replyOfBuffered } from '../execution/buffered-exchange.ts';
import type { Session } from '../execution/command-context.ts';
import { PIPELINED_BYTES_MAX, runList } from '../execution/command-list.ts';
import { transactCounted } from '../execution/counted-transaction.ts';
import { listProgram } from '../execution/list-program.ts';
import type { Prepared } from '../execution/preparation.ts';
import { isRefusal } from '../execution/refusal.ts';
import { type HeldCommands, requestBytesOf, windowAfter } from './held-commands.ts';
import type { BatchMember, BatchRule, PipelineEntry } from './pipeline-entry.ts';
import type { Decision, PipelineOrder } from './pipeline-order.ts';

/** Leaves room for undeclared keys. */
const DECLARED_KEYS_MAX = TRANSACTION_KEYS_MAX / 4;

export class ScriptBatches implements BatchRule {
  /** The scripts that have not ended, in order. Only the first may have begun without being held. */
  readonly line: PipelineEntry[] = [];
  readonly #session: Session;
  readonly #held: HeldCommands;
  readonly #order: PipelineOrder<PipelineEntry>;
  readonly #prepared = new WeakMap<BatchMember, Prepared | 'pending'>();

  constructor(session: Session, held: HeldCommands, order: PipelineOrder<PipelineEntry>) {
    this.#session = session;
    this.#held = held;
    this.#order = order;
  }

  /** Takes the place of {@link PipelineOrder.admit} while the line is not empty. */
  admit(entry: PipelineEntry): Decision {
    const last = this.line.at(-1)!;
    const isWanted =
      entry.command!.batching === 'script' &&
      this.#order.running === this.line.length &&
      (this.#joinsOnAnyKey(entry) || (last.hasKey && last.hasKeyOf(entry))) &&
      this.#held.hasRoomFor(entry);
    if (isWanted) return this.#order.admitBehindAll(entry);
    return this.#hasMembers ? 'wait' : this.#order.admit(entry);
  }

  /** Takes over an admitted script in place of `begin`. */
  add(entry: PipelineEntry, args: RequestArguments, decision: Decision): void {
    const isFirst = this.#order.running === 1;
    if (decision === 'follow' || isFirst) this.line.push(entry);
    if (decision === 'follow' || (isFirst && this.#shouldLead(entry, args)))
      this.#held.hold(entry, args, this);
    else entry.invocation.begin(args);
  }

  onEnd(entry: PipelineEntry): void {
    const index = this.line.indexOf(entry);
    if (index < 0) return;
    this.line.splice(index, 1);
    this.#held.offer(this.line[0]);
  }

  onUnknownOutcome(entry: PipelineEntry): void {
    if (!this.#hasMembers) return;
    this.#order.endRun();
    this.#held.abortBehind(entry, this);
  }

  isFirst(entry: PipelineEntry): boolean {
    return entry === this.line[0];
  }

  next(entry: PipelineEntry): PipelineEntry | undefined {
    return this.line[this.line.indexOf(entry) + 1];
  }

  select(held: readonly BatchMember[]): readonly BatchMember[] {
    let count = 0;
    let keyCount = 0;
    let bytes = 0;
    for (const script of held) {
      const prepared = this.#held.isRefused(script) ? undefined : this.#prepare(script);
      if (prepared === 'pending') return held.slice(0, count);
      if (prepared?.writableKeys === undefined) break;
      keyCount += prepared.writableKeys.length;
      bytes += requestBytesOf(script.entry);
      if (keyCount > DECLARED_KEYS_MAX || bytes > PIPELINED_BYTES_MAX) break;
      count++;
    }
    return held.slice(0, Math.max(1, count));
  }

  async commit(batch: readonly BatchMember[]): Promise<void> {
    let replies: readonly BufferedReply[] = [];
    try {
      replies = await this.#transact(batch);
    } catch (error) {
      if (!isRefusal(this.#session, error)) {
        for (const { entry } of batch) entry.invocation.failWith(error);
        return;
      }
    }
    const rest = batch.slice(replies.length);
    // A refusal may be due to any one script, so each runs again alone. After a short batch, the next locks fewer keys in vain.
    for (const script of rest) script.window = windowAfter(replies.length);
    this.#held.holdAgain(rest);
    for (const [i, reply] of replies.entries()) batch[i]!.entry.invocation.reply(replyOfBuffered(reply));
  }

  /** Whether a script that was held has not ended. */
  get #hasMembers(): boolean {
    return this.line.at(-1)?.member !== undefined;
  }

  #joinsOnAnyKey({ hasKey }: PipelineEntry): boolean {
    return !hasKey || this.#session.messageOrder.wasPublishing;
  }

  /** Whether a request that may join the script has arrived. */
  #shouldLead(entry: PipelineEntry, args: RequestArguments): boolean {
    if (entry.endOffset >= entry.receivedOffset || !this.#held.hasRoomFor(entry)) return false;
    return this.#joinsOnAnyKey(entry) || this.#held.isFollowedOnKey(args, entry.command!.keys!.first);
  }

  /** @returns `pending` while the script is being fetched or compiled. */
  #prepare(script: BatchMember): Prepared | 'pending' {
    const { entry, args } = script;
    const command = entry.command!;
    const prepared = this.#prepared.get(script) ?? command.prepare!(entry.invocation, args);
    if (typeof prepared === 'function') {
      this.#prepared.set(script, prepared);
      entry.command = { ...command, begin: prepared };
      return prepared;
    }
    if (prepared === 'pending') return prepared;
    this.#prepared.set(script, 'pending');
    prepared
      .then((rest) => {
        this.#prepared.set(script, rest);
        this.#held.offer(this.line[0]);
      })
      .catch(this.#session.faults.onFault);
    return 'pending';
  }

  async #transact(batch: readonly BatchMember[]): Promise<readonly BufferedReply[]> {
    const session = this.#session;
    const context = batch[0]!.entry.invocation.callContext();
    const { database } = context;
    const commands = batch.map(({ entry, args }) => ({ command: entry.command!, args, database }));
    const list = { commands, isPipelined: true };
    const replies = await transactCounted(
      session,
      {
        keys: batch.flatMap((script) => (this.#prepared.get(script) as Prepared).writableKeys!),
        timeoutMs: REQUEST_TIMEOUT_MS_MAX,
        script: (this.#prepared.get(batch[0]!) as Prepared).script,
        staysSmall: batch.length > 1,
        program: listProgram(session, list, database),
        run: (view) => runList(session, view, list),
      },
      context,
    );
    return replies!;
  }
}
