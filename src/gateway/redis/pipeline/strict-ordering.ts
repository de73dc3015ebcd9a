/**
 * The ordering of `strict` mode: each command takes effect after all earlier ones of its connection.
 *
 * The commands in flight form one *line*. A command that finds the line empty begins at once, unless it writes and more input has arrived.
 * Any other is held at the end of the line (`held-commands.ts`), and begins when it is the first, alone or in a batch with those behind it
 * (`strict-batches.ts`). Two kinds need no batch, because their mechanisms keep the order in which they begin: a read joins a line of reads
 * that have begun, and a message joins a line of messages.
 *
 * A command that uses or changes the state of its connection, or that may block, has the line to itself. MULTI only opens a queue, and so passes the
 * line, and a small EXEC enters it like a command on several keys (`held-exec.ts`).
 */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { HeldCommands, OrderingParts } from './held-commands.ts';
import type { Batch, BatchMember, BatchRule, Committer, Ordering, PipelineEntry } from './pipeline-entry.ts';
import type { Decision } from './pipeline-order.ts';
import { StrictBatches } from './strict-batches.ts';
import type { UnknownOutcomes } from './unknown-outcomes.ts';

export class StrictOrdering implements Ordering, BatchRule, Committer {
  readonly #held: HeldCommands;
  readonly #unknown: UnknownOutcomes;
  readonly #batches: StrictBatches;
  #first: PipelineEntry | undefined;
  #last: PipelineEntry | undefined;
  /** If the line starts with reads or messages that have begun without a batch, the last of them. */
  #lastConcurrent: PipelineEntry | undefined;

  constructor({ session, held, unknown }: OrderingParts) {
    this.#held = held;
    this.#unknown = unknown;
    this.#batches = new StrictBatches(session, held);
  }

  get isExclusive(): boolean {
    return this.#last !== undefined && !this.#last.command!.sharesLine;
  }

  admit(entry: PipelineEntry): Decision {
    const last = this.#last;
    const cause = entry.role === 'immediate' ? undefined : this.#unknown.before(entry, true);
    if (last === undefined) {
      this.#append(entry);
      if (cause === undefined) return 'start';
      this.#unknown.add(entry, cause);
      return entry.usesData ? 'abort' : 'start';
    }
    if (cause !== undefined || !last.command!.sharesLine) return 'wait';
    const isConcurrent = last === this.#lastConcurrent && last.role === entry.role;
    const beginsNow = isConcurrent || entry.command!.fullName === 'multi';
    if (!beginsNow && !this.#mayHold(entry)) return 'wait';
    this.#append(entry);
    return beginsNow ? 'start' : 'follow';
  }

  begin(entry: PipelineEntry, args: RequestArguments, decision: Decision): void {
    if (decision === 'follow' || this.#shouldLead(entry)) return this.#held.hold(entry, args, this);
    if (mayBeConcurrent(entry)) this.#lastConcurrent = entry;
    entry.invocation.begin(args);
  }

  onEnd(entry: PipelineEntry): void {
    const { earlier, later } = entry;
    if (earlier === undefined) this.#first = later;
    else earlier.later = later;
    if (later === undefined) this.#last = earlier;
    else later.earlier = earlier;
    if (this.#lastConcurrent === entry) this.#lastConcurrent = earlier;
    entry.earlier = undefined;
    entry.later = undefined;
    this.#held.onEnd(entry, this.#first);
  }

  abortBehind(entry: PipelineEntry): void {
    this.#held.abortBehind(entry, this);
  }

  isFirst(entry: PipelineEntry): boolean {
    return entry === this.#first;
  }

  next(entry: PipelineEntry): PipelineEntry | undefined {
    return entry.later;
  }

  select(held: readonly BatchMember[]): Batch {
    const first = held[0]!.entry;
    if (!mayBeConcurrent(first)) return this.#batches.select(held);
    const end = held.findIndex(({ entry }) => entry.role !== first.role);
    this.#lastConcurrent = first;
    return { members: end < 0 ? held : held.slice(0, end), committer: this };
  }

  /** Begins a run of reads or messages. One that fails at once lets the parser go on, so a new request may join only behind the last. */
  async commit(run: readonly BatchMember[]): Promise<void> {
    for (const member of run) {
      this.#lastConcurrent = member.entry;
      this.#held.begin(member, undefined);
    }
  }

  #append(entry: PipelineEntry): void {
    entry.earlier = this.#last;
    if (this.#last === undefined) this.#first = entry;
    else this.#last.later = entry;
    this.#last = entry;
  }

  /** Whether a write that could begin now should wait for the requests that have arrived with it. */
  #shouldLead(entry: PipelineEntry): boolean {
    const isFollowed = entry.endOffset < entry.receivedOffset;
    return isFollowed && entry.command!.kind !== 'get' && entry.role !== 'publish' && this.#mayHold(entry);
  }

  #mayHold(entry: PipelineEntry): boolean {
    return entry.command!.sharesLine && this.#held.hasRoomFor(entry);
  }
}

function mayBeConcurrent({ role }: PipelineEntry): boolean {
  return role === 'read' || role === 'publish';
}
