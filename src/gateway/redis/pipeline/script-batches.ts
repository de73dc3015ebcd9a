/**
 * The rule for held commands (`held-commands.ts`) that are consecutive writing scripts in `fenced` mode. A batch is one transaction (`transaction-batches.ts`).
 *
 * A connection has one line of scripts. While all commands in flight are in that line, the next script is held at its end instead of waiting
 * in the parser. No other command starts until every script that was held has ended.
 *
 * A script with one declared key is held only behind one with the same key, because a long run of others is faster in parallel.
 * Scripts that publish cannot run in parallel, so they are held on any key. One that began in parallel, and then turns out to publish, is taken
 * back and held too.
 */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Session } from '../execution/command-context.ts';
import type { ScriptLine } from '../execution/message-order.ts';
import type { HeldCommands } from './held-commands.ts';
import type { Batch, BatchMember, BatchRule, PipelineEntry } from './pipeline-entry.ts';
import type { Decision, PipelineOrder } from './pipeline-order.ts';
import { TransactionBatches } from './transaction-batches.ts';

export class ScriptBatches implements BatchRule, ScriptLine {
  /** The scripts that have not ended, in order. */
  readonly line: PipelineEntry[] = [];
  readonly #session: Session;
  readonly #held: HeldCommands;
  readonly #order: PipelineOrder<PipelineEntry>;
  readonly #transactions: TransactionBatches;
  /** The scripts that have begun beside earlier ones, and are not held. */
  readonly #parallel = new Map<PipelineEntry, RequestArguments>();

  constructor(session: Session, held: HeldCommands, order: PipelineOrder<PipelineEntry>) {
    this.#session = session;
    this.#held = held;
    this.#order = order;
    this.#transactions = new TransactionBatches(session, held);
    session.messageOrder.line = this;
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
    this.line.push(entry);
    if (decision === 'follow' || (isFirst && this.#shouldLead(entry, args)))
      return this.#held.hold(entry, args, this);
    if (!isFirst) this.#parallel.set(entry, args.clone());
    entry.invocation.begin(args);
  }

  hasEarlier(replyIndex: number): boolean {
    return this.#indexOf(replyIndex) > 0;
  }

  takeBack(replyIndex: number): void {
    const entry = this.line[this.#indexOf(replyIndex)]!;
    this.#held.hold(entry, this.#parallel.get(entry)!, this);
    this.#parallel.delete(entry);
  }

  #indexOf(replyIndex: number): number {
    return this.line.findIndex(({ terms }) => terms.replyIndex === replyIndex);
  }

  onEnd(entry: PipelineEntry): void {
    const index = this.line.indexOf(entry);
    if (index < 0) return;
    this.line.splice(index, 1);
    this.#parallel.delete(entry);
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

  select(held: readonly BatchMember[]): Batch {
    return this.#transactions.select(held);
  }

  /** Whether a script that was held has not ended. */
  get #hasMembers(): boolean {
    return this.line.some(({ member }) => member !== undefined);
  }

  #joinsOnAnyKey({ hasKey }: PipelineEntry): boolean {
    return !hasKey || this.#session.messageOrder.wasPublishing;
  }

  /** Whether a request that may join the script has arrived. */
  #shouldLead(entry: PipelineEntry, args: RequestArguments): boolean {
    if (entry.endOffset >= entry.receivedOffset || !this.#held.hasRoomFor(entry)) return false;
    return this.#joinsOnAnyKey(entry) || this.#held.isFollowedOnKey(args, entry.command!.keys!.first);
  }
}
