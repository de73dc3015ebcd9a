/** The ordering of `fenced` mode: connects the decisions of `pipeline-order.ts` with the batches on one key and those of scripts. */
import type { RequestArguments, RequestParser } from '../../../wire/resp/request-parser.ts';
import { takesArguments } from '../catalog/command.ts';
import type { RunnableCommand, Session } from '../execution/command-context.ts';
import type { HeldCommands, OrderingParts } from './held-commands.ts';
import { KeyBatches } from './key-batches.ts';
import type { Ordering, PipelineEntry } from './pipeline-entry.ts';
import { type Decision, type LookAhead, PipelineOrder } from './pipeline-order.ts';
import { roleOf } from './pipeline-rule.ts';
import { ScriptBatches } from './script-batches.ts';

export class FencedOrdering implements Ordering, LookAhead<PipelineEntry> {
  readonly order: PipelineOrder<PipelineEntry>;
  readonly #session: Session;
  readonly #parser: RequestParser;
  readonly #held: HeldCommands;
  readonly #batches: KeyBatches;
  readonly #scripts: ScriptBatches;

  constructor({ session, held, unknown }: OrderingParts, parser: RequestParser) {
    this.order = new PipelineOrder(unknown, this);
    this.#session = session;
    this.#parser = parser;
    this.#held = held;
    this.#batches = new KeyBatches(session, held);
    this.#scripts = new ScriptBatches(session, held, this.order);
  }

  get isExclusive(): boolean {
    return this.order.isExclusive && this.#scripts.line.length === 0;
  }

  admit(entry: PipelineEntry, args: RequestArguments): Decision {
    entry.variant = this.#variantOf(entry.command!, args);
    const decision = this.#scripts.line.length === 0 ? this.order.admit(entry) : this.#scripts.admit(entry);
    if (decision === 'share') entry.leader = this.order.leader;
    return decision;
  }

  begin(entry: PipelineEntry, args: RequestArguments, decision: Decision): void {
    if (entry.command!.batching === 'script') this.#scripts.add(entry, args, decision);
    else if (decision === 'follow' || (decision === 'start' && this.#batches.shouldLead(entry, args)))
      this.#held.hold(entry, args, this.#batches);
    else entry.invocation.begin(args);
  }

  onEnd(entry: PipelineEntry): void {
    const next = entry.laterOnKey;
    this.order.onEnd(entry);
    this.#held.onEnd(entry, next);
    if (entry.command!.batching === 'script') this.#scripts.onEnd(entry);
  }

  abortBehind(entry: PipelineEntry): void {
    this.#held.abortBehind(entry, this.#batches);
    this.#scripts.onUnknownOutcome(entry);
  }

  isRepeated({ command, variant, role }: PipelineEntry, count: number): boolean {
    return this.#parser.isFollowedBy(count, (args) => {
      const next = this.#session.commands.find(args.bytes, args.start(0), args.length(0));
      return (
        next !== undefined &&
        next === command &&
        takesArguments(next, args.count) &&
        roleOf(next, args) === role &&
        this.#variantOf(next, args) === variant
      );
    });
  }

  shouldFollow(entry: PipelineEntry, last: PipelineEntry): boolean {
    return this.#batches.shouldFollow(entry, last);
  }

  #variantOf({ variantAt }: RunnableCommand, args: RequestArguments): number {
    if (variantAt === undefined) return 0;
    const { hasher } = this.#session.host;
    hasher.hashRange(args.bytes, args.start(variantAt), args.length(variantAt));
    // Small enough for V8 to store it without allocating.
    return hasher.lo >> 1;
  }
}
