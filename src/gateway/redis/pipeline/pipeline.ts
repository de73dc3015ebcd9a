/** The commands of one connection that are in flight. Starts each when the ordering of its mode allows, and replies in request order. */

import type { KvError } from '../../../base/errors.ts';
import { keyLengthProblem } from '../../../base/limits.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { PipelineMode } from '../../../options/redis-modes.ts';
import { UNRESERVED_BYTES_MAX } from '../../../scheduling/memory/ledger.ts';
import { OrderedReads } from '../../../service/reads/ordered-reads.ts';
import type { ReplyStream } from '../../../service/reads/reply-stream.ts';
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments, RequestParser } from '../../../wire/resp/request-parser.ts';
import { ABORTED } from '../errors.ts';
import type { CommandContext, RunnableCommand, Session } from '../execution/command-context.ts';
import { KeylessWork } from '../execution/keyless-work.ts';
import { BlockedCommand, type BlockedInput } from './blocked-command.ts';
import { recordCommand } from './command-timing.ts';
import { traceCommand } from './command-trace.ts';
import { FencedOrdering } from './fenced-ordering.ts';
import { HeldCommands } from './held-commands.ts';
import { heldExec, holdableIn } from './held-exec.ts';
import { feedCommand } from './monitored.ts';
import { type EntryOwner, type Ordering, PipelineEntry } from './pipeline-entry.ts';
import type { Decision } from './pipeline-order.ts';
import { roleOf } from './pipeline-rule.ts';
import { ReplyOrder } from './reply-order.ts';
import { StreamedReply } from './streamed-reply.ts';
import { StrictOrdering } from './strict-ordering.ts';
import { UnknownOutcomes } from './unknown-outcomes.ts';

const ENTRY_POOL_MAX = 32;

export interface PipelineSession extends Session {
  /** A command has ended, so a waiting request may be able to start. */
  onReplied(): void;
  resumeRequests(): void;
}

/** The source of the requests (`connection/request-input.ts`). */
export interface PipelineInput extends BlockedInput {
  readonly parser: RequestParser;
  readonly receivedOffset: number;
  readonly isSocketPaused: boolean;
  countMemory(): void;
  receiveBacklog(onReceived: () => void): void;
}

export class Pipeline implements EntryOwner {
  mode: PipelineMode;
  readonly replies: ReplyOrder;
  readonly orderedReads: OrderedReads;
  readonly streamed: StreamedReply;
  readonly #session: PipelineSession;
  readonly #input: PipelineInput;
  readonly #held: HeldCommands;
  readonly #unknown = new UnknownOutcomes();
  #ordering: Ordering;
  readonly #keyless: KeylessWork;
  readonly #reply = new ReplyWriter();
  readonly #pool: PipelineEntry[] = [];
  readonly #onDequeued = (entry: PipelineEntry) => {
    this.#session.tracker?.onReplied(entry.terms.replyIndex, entry.command);
    this.#session.invalidations?.flush();
    this.#session.subscriptions?.release(entry.terms.replyIndex);
    if (entry.unknownOutcome !== undefined) {
      entry.unknownOutcome.untilOffset = this.#input.receivedOffset;
      entry.unknownOutcome = undefined;
      this.#input.endBacklog();
    }
    // Its key would otherwise pin the buffer of a large request for as long as the connection is idle.
    entry.retainKey();
    if (entry.queued !== undefined) entry.queued = entry.command = undefined;
    if (this.#pool.length < ENTRY_POOL_MAX) this.#pool.push(entry);
  };

  constructor(session: PipelineSession, input: PipelineInput) {
    const { host, faults } = session;
    this.#session = session;
    this.#input = input;
    this.replies = new ReplyOrder(session.outbox, session.memory.account);
    this.#held = new HeldCommands(session, input.parser, this.replies);
    this.mode = session.pipelineMode;
    this.#ordering = this.#newOrdering();
    this.#keyless = new KeylessWork(host.service.work, () => faults.run(() => session.resumeRequests()));
    this.streamed = new StreamedReply(session, input);
    this.orderedReads = new OrderedReads(session.store, host.service);
  }

  /** Bytes of the requests that were admitted for a batch. */
  get batchedBytes(): number {
    return this.#held.bytes;
  }

  /** No request can start, so the next need not be examined. */
  get isExclusive(): boolean {
    return this.#ordering.isExclusive;
  }

  /** The connection has used up its share of the work budget. */
  get isPaused(): boolean {
    return this.#keyless.pause !== undefined;
  }

  /** Takes the request that the parser is delivering. @returns false if it must wait, or an error if its key is invalid. */
  start(command: RunnableCommand, args: RequestArguments): boolean | KvError {
    const entry = this.#pool.pop() ?? new PipelineEntry(this.#session, this);
    const problem = this.#describe(entry, command, args);
    const decision = problem === undefined ? this.#admit(entry, args) : undefined;
    if (decision === undefined || decision === 'wait') {
      this.#pool.push(entry);
      return problem ?? false;
    }
    this.#session.lastCommand = command.fullName;
    if (entry.role === 'alone' || command.needsView) entry.trace = traceCommand(this.#session, command, args);
    if (this.#session.host.notify.feed.isActive) feedCommand(this.#session, command, args);
    this.#enqueue(entry);
    this.#session.tracker?.onStart(entry.terms.replyIndex, command, args);
    // EXEC takes over the queued commands.
    const { transaction, host } = this.#session;
    const argumentBytes = host.service.memory.ledger.argumentBytes(args.count + transaction.extraArguments);
    const requestBytes = entry.endOffset - entry.startOffset + argumentBytes + transaction.bytes;
    if (requestBytes > UNRESERVED_BYTES_MAX) this.#beginLargeRequest(entry, requestBytes);
    if (entry.queued !== undefined) transaction.end();
    if (!command.usesData) this.#beginKeyless(entry, args);
    else if (decision !== 'abort') this.#ordering.begin(entry, args, decision);
    else if (command.abort === undefined) entry.invocation.fail(ABORTED);
    else command.abort(entry.invocation, args, ABORTED);
    return true;
  }

  /** The connection's mode applies once the commands of the previous one have ended. */
  #admit(entry: PipelineEntry, args: RequestArguments): Decision {
    const { pipelineMode } = this.#session;
    if (pipelineMode !== this.mode) {
      if (this.replies.running > 0) return 'wait';
      this.mode = pipelineMode;
      this.#ordering = this.#newOrdering();
    }
    return this.#ordering.admit(entry, args);
  }

  #newOrdering(): Ordering {
    const parts = { session: this.#session, held: this.#held, unknown: this.#unknown };
    return this.mode === 'strict' ? new StrictOrdering(parts) : new FencedOrdering(parts, this.#input.parser);
  }

  #beginKeyless(entry: PipelineEntry, args: RequestArguments): void {
    const before = this.#session.unreadBytes;
    this.#keyless.run(args.count, () => {
      entry.invocation.begin(args);
      return this.#session.unreadBytes - before;
    });
  }

  /** Sets the entry's ordering fields. Returns an error if the key is invalid. */
  #describe(entry: PipelineEntry, command: RunnableCommand, args: RequestArguments): KvError | undefined {
    const role = roleOf(command, args);
    entry.command = command;
    entry.role = role;
    entry.leader = undefined;
    entry.usesData = command.usesData;
    entry.startOffset = this.#input.parser.startOffset;
    entry.endOffset = this.#input.parser.endOffset;
    entry.receivedOffset = this.#input.receivedOffset;
    entry.hasKey = false;
    entry.queued = command.fullName === 'exec' ? this.#holdableFor(entry) : undefined;
    if (entry.queued !== undefined) entry.command = heldExec(command, entry.queued);
    if (role === 'immediate' || role === 'publish' || role === 'alone') return undefined;
    const start = args.start(command.keys!.first);
    const length = args.length(command.keys!.first);
    const problem = keyLengthProblem(length);
    if (problem !== undefined) return problem;
    const { hasher } = this.#session.host;
    hasher.hashRange(args.bytes, start, length);
    entry.setKey(args.bytes, start, length, hasher.hi, hasher.lo);
    return undefined;
  }

  /** An EXEC without neighbours gains nothing from the line. */
  #holdableFor({ endOffset, receivedOffset }: PipelineEntry): PipelineEntry['queued'] {
    const hasNeighbours = this.replies.running > 0 || endOffset < receivedOffset;
    const { pipelineMode, transaction } = this.#session;
    return hasNeighbours && pipelineMode === 'strict' ? holdableIn(transaction) : undefined;
  }

  handOver(leader: PipelineEntry, sharer: PipelineEntry): void {
    (this.#ordering as FencedOrdering).order.handOver(leader, sharer);
  }

  /** For a request that is answered without running a command. */
  startWithoutCommand(): Pick<CommandContext, 'reply' | 'fail'> {
    const entry = this.#pool.pop() ?? new PipelineEntry(this.#session, this);
    entry.command = entry.queued = undefined;
    entry.usesData = false;
    this.#enqueue(entry);
    return entry.invocation;
  }

  #enqueue(entry: PipelineEntry): void {
    entry.isDone = false;
    entry.startMs = this.#session.host.clock.monotonicMs();
    entry.isSilent = this.#session.replyMode !== 'on';
    if (this.#session.replyMode === 'skip') this.#session.replyMode = 'on';
    this.#session.lastCommandMs = entry.startMs;
    this.replies.push(entry);
  }

  block(entry: PipelineEntry, command: CollectionCommand, args: readonly Uint8Array[]): boolean {
    const isStarted = new BlockedCommand(this.#session, this.#input).start(entry, command, args);
    // The service counts the arguments of a waiter.
    if (isStarted && entry.requestBytes > 0) this.#endLargeRequest(entry);
    return isStarted;
  }

  beginReply(entry: PipelineEntry): ReplyWriter {
    this.#reply.sink = this.replies.begin(entry);
    this.#reply.protocol = this.#session.protocol;
    return this.#reply;
  }

  stream(entry: PipelineEntry, stream: ReplyStream): void {
    if (entry.isSilent) {
      stream.close();
      return this.endReply(entry, false);
    }
    this.replies
      .untilHead(entry)
      .then(() => this.streamed.send(entry, stream))
      .catch(this.#session.faults.onFault);
  }

  endReply(entry: PipelineEntry, failed: boolean): void {
    if (entry.command !== undefined) {
      recordCommand(this.#session, entry, failed);
      this.#ordering.onEnd(entry);
    }
    if (entry.requestBytes > 0) this.#endLargeRequest(entry);
    this.replies.end(entry, this.#onDequeued);
    this.#session.onReplied();
  }

  #beginLargeRequest(entry: PipelineEntry, bytes: number): void {
    entry.requestBytes = bytes;
    this.#session.memory.account.addRunning(bytes);
  }

  #endLargeRequest(entry: PipelineEntry): void {
    this.#session.memory.account.addRunning(-entry.requestBytes);
    entry.requestBytes = 0;
    this.#input.countMemory();
  }

  /** The requests that the client has already sent are received first, so that they count as pipelined behind the command. */
  onUnknownOutcome(entry: PipelineEntry, sendError: () => void): void {
    entry.unknownOutcome = this.#unknown.begin(entry);
    this.#input.beginBacklog();
    this.#ordering.abortBehind(entry);
    this.#input.receiveBacklog(sendError);
  }
}
