/**
 * One Redis protocol connection: looks up and authorizes each request's command, starts it when `pipeline-order.ts` allows, and sends
 * the replies in request order.
 *
 * A request that must wait stays in the parser, which delivers it again later, and the socket is paused. The same
 * mechanism applies backpressure when the client leaves too many replies unread ({@link UNREAD_BYTES_MAX}).
 */

import type { KvError } from '../../../base/errors.js';
import { keyLengthProblem } from '../../../base/limits.js';
import type { Clock } from '../../../ports/clock.js';
import type { Connection, ConnectionHandler } from '../../../ports/network.js';
import { UNRESERVED_BYTES_MAX } from '../../../scheduling/memory/ledger.js';
import type { Caller } from '../../../service/access/principal.js';
import type { FaultBoundary } from '../../../service/fault-boundary.js';
import type { ServiceSession } from '../../../service/session.js';
import { type Flusher, Outbox } from '../../../wire/outbox.js';
import { looksLikeHttp } from '../../../wire/resp/http.js';
import { REQUEST_LIMITS } from '../../../wire/resp/limits.js';
import { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import {
  type RequestArguments,
  type RequestHandler,
  RequestParser,
} from '../../../wire/resp/request-parser.js';
import { ConnectionMemory, type ConnectionMemoryOptions } from '../../connection-memory.js';
import { refusalOf } from '../catalog/authorization.js';
import { takesArguments } from '../catalog/command.js';
import type { KnownCommand } from '../catalog/command-table.js';
import { unknownCommand, unknownSubcommand } from '../catalog/unknown-commands.js';
import type { Subscriptions } from '../clients/subscriptions.js';
import { NOT_ALLOWED, Transaction } from '../clients/transaction.js';
import { ABORTED, errorTextOf, wrongArguments } from '../errors.js';
import { CommandContext, type Reply } from '../execution/command-context.js';
import { KeylessWork } from '../execution/keyless-work.js';
import { MessageOrder } from '../execution/run-messages.js';
import type { RunStatistics } from '../execution/run-statistics.js';
import type { RedisHost } from '../host.js';
import type { MultiKeyMode } from '../modes.js';
import { recordCommand } from '../pipeline/command-timing.js';
import { PipelineBatches } from '../pipeline/pipeline-batches.js';
import { type LookAhead, PipelineOrder } from '../pipeline/pipeline-order.js';
import { roleOf } from '../pipeline/pipeline-rule.js';
import { ReplyOrder } from '../pipeline/reply-order.js';
import { StrictReads } from '../pipeline/strict-reads.js';
import { StuckCheck } from './stuck-check.js';

/**
 * The limit is high because some libraries write a whole pipeline before they read the first reply, so pausing after a
 * few megabytes would deadlock. The session pauses earlier while the node's memory budget is full.
 */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;
/** The estimated memory that a running command takes for each argument, besides its bytes. */
const ARGUMENT_BYTES = 64;
const CONTEXT_POOL_MAX = 32;
/** Before an indeterminate outcome is reported, requests are received until none arrives for one interval, within these limits. */
const BACKLOG_INTERVAL_MS = 20;
const BACKLOG_INTERVALS_MAX = 25;
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;

/** The mode set by CLIENT REPLY. `skip` applies to the next command only. */
export type ReplyMode = 'on' | 'off' | 'skip';

export class RedisSession implements ConnectionHandler, RequestHandler, LookAhead<CommandContext> {
  readonly host: RedisHost;
  readonly connection: Connection;
  readonly outbox: Outbox;
  readonly memory: ConnectionMemory;
  readonly id: number;
  readonly connectedMs: number;
  /** The connection's service session, which holds its R and W. */
  readonly store: ServiceSession;
  readonly faults: FaultBoundary;
  /** For the connection's timers, which run inside its fault boundary. */
  readonly clock: Clock;
  readonly pipeline: PipelineOrder<CommandContext>;
  readonly strictReads: StrictReads;
  protocol: 2 | 3 = 2;
  multiKeyMode: MultiKeyMode;
  name = '';
  libraryName = '';
  libraryVersion = '';
  isNoEvict = false;
  isNoTouch = false;
  replyMode: ReplyMode = 'on';
  /** Set by SHUTDOWN, which never replies. */
  hasRequestedShutdown = false;
  readonly transaction = new Transaction();
  /** Set while one of the connection's transactions runs on its view. */
  runStatistics: RunStatistics | undefined;
  readonly messageOrder = new MessageOrder();
  /** Undefined until the connection first subscribes. */
  subscriptions: Subscriptions | undefined;
  lastCommand = 'NULL';
  lastCommandMs: number;
  /** Called when the connection has closed. */
  onEnded: () => void = () => {};
  /** Whether the node has received bytes that it has not passed to {@link onData} yet. */
  hasHeldInput: () => boolean = () => false;
  readonly #parser = new RequestParser(this, REQUEST_LIMITS);
  readonly #order: ReplyOrder;
  readonly #batches: PipelineBatches;
  readonly #keyless: KeylessWork;
  readonly #reply = new ReplyWriter();
  readonly #pool: CommandContext[] = [];
  readonly #onDequeued = (context: CommandContext) => {
    if (context.unknownOutcome !== undefined) {
      context.unknownOutcome.untilOffset = this.#receivedOffset;
      context.unknownOutcome = undefined;
      this.#unsentUnknownOutcomes--;
    }
    // Its key would otherwise pin the buffer of a large request for as long as the connection is idle.
    context.retainKey();
    if (this.#pool.length < CONTEXT_POOL_MAX) this.#pool.push(context);
  };
  /** Total bytes received. */
  #receivedOffset = 0;
  #unsentUnknownOutcomes = 0;
  /** The requests that wait in the parser, as last reported to the memory account. */
  #parkedBytes = 0;
  #isClosing = false;
  /** The client has half-closed the connection. It is closed once all requests are answered. */
  #hasEnded = false;
  #isWaiting = false;
  /** The parser is delivering the requests that had to wait. */
  #isResuming = false;
  #isSocketPaused = false;
  #isRecheckScheduled = false;
  readonly #stuckCheck = new StuckCheck();

  constructor(
    connection: Connection,
    flusher: Flusher,
    host: RedisHost,
    caller: Caller,
    faults?: FaultBoundary,
    output: Pick<ConnectionMemoryOptions, 'unsentBytesMax' | 'relay'> = { unsentBytesMax: UNREAD_BYTES_MAX },
  ) {
    this.host = host;
    this.store = host.service.open(caller, faults);
    this.faults = this.store.faults;
    this.clock = this.faults.guardClock(host.clock);
    this.connection = connection;
    this.outbox = new Outbox(connection, flusher);
    const disconnect = (): void => {
      if (this.subscriptions?.isActive) host.service.pubsub.counters.slowSubscribers++;
      this.kill();
    };
    const client = {
      connection,
      outbox: this.outbox,
      disconnect,
      ...output,
      waitsWithoutDeadline: true,
    };
    this.memory = new ConnectionMemory(host.service.memory, client);
    this.store.account = this.memory.account;
    this.#order = new ReplyOrder(this.outbox, this.memory.account);
    this.pipeline = new PipelineOrder(host.pipelineMode, this);
    this.#batches = new PipelineBatches(this, this.#parser, this.#order);
    this.#keyless = new KeylessWork(host.service.work, () => this.faults.run(() => this.#resumeRequests()));
    this.multiKeyMode = host.multiKeyMode;
    this.strictReads = new StrictReads(this.store, host.clock);
    this.connectedMs = host.clock.monotonicMs();
    this.lastCommandMs = this.connectedMs;
    this.id = host.clients.add(this);
    this.faults.addCleanup(() => this.kill());
  }

  /**
   * Whether commands are in flight. False after SHUTDOWN, which would otherwise block the shutdown that it waits for.
   */
  get isBusy(): boolean {
    return this.#order.count > 0 && !this.hasRequestedShutdown;
  }

  /** Bytes of requests that have not run. */
  get pendingBytes(): number {
    return this.#parser.pendingBytes + this.#parser.heldBytes + this.#batches.bytes;
  }

  get unreadBytes(): number {
    return this.outbox.pendingBytes + this.#order.heldBytes;
  }

  onData(bytes: Uint8Array): void {
    if (this.#isClosing) return;
    this.#stuckCheck.onProgress(bytes.length);
    this.#receivedOffset += bytes.length;
    this.host.statistics.inputBytes += bytes.length;
    this.#parser.push(bytes);
    this.#countInput();
    // The parser keeps the input received so far. Further input stays in the socket.
    if (this.#isWaiting && !this.#isReadingBacklog()) {
      this.#isSocketPaused = true;
      this.connection.pause();
    }
  }

  #countInput(): void {
    const { account } = this.memory;
    const { pendingBytes, heldBytes } = this.#parser;
    account.setReceiving(pendingBytes, this.transaction.heldBytes);
    const parkedBytes = heldBytes > UNRESERVED_BYTES_MAX ? heldBytes : 0;
    if (parkedBytes !== this.#parkedBytes) account.addRunning(parkedBytes - this.#parkedBytes);
    this.#parkedBytes = parkedBytes;
  }

  onDrain(): void {
    this.memory.measureSent();
    this.#stuckCheck.onProgress(0);
    this.#resumeRequests();
  }

  onEnd(): void {
    this.#hasEnded = true;
    this.#endIfDone();
  }

  onClose(): void {
    this.faults.run(() => this.#stopRequests());
    this.outbox.close();
    this.memory.close();
    this.host.clients.remove(this.id);
    this.onEnded();
  }

  onRequest(args: RequestArguments): boolean {
    if (this.#isClosing) return true;
    if (args.isInline && looksLikeHttp(args)) {
      this.host.log.warn('closed a connection that sent HTTP to the database port', {
        from: this.connection.remote,
      });
      this.#isClosing = true;
      this.connection.destroy();
      return true;
    }
    if (this.pipeline.isExclusive || this.#keyless.pause !== undefined || this.#isFull()) return this.#wait();
    if (args.problem !== '') return this.#refuse(`ERR ${args.problem}`);
    const { commands } = this.host;
    const container = commands.find(args.bytes, args.start(0), args.length(0));
    if (container === undefined) return this.#refuse(unknownCommand(args, this.store.access.isLoggedIn));
    const subcommands = container.table;
    if (subcommands === undefined || args.count < 2) return this.#run(container, args);
    const command = subcommands.find(args.bytes, args.start(1), args.length(1));
    if (command !== undefined) return this.#run(command, args);
    return this.#refuse(unknownSubcommand(container, args, this.store.access.isLoggedIn), container.name);
  }

  onProtocolError(message: string): void {
    this.closeWithError(`ERR ${message}`);
  }

  /** Sends an error after the pending replies, and closes the connection. */
  closeWithError(text: string): void {
    if (this.#isClosing) return;
    this.#refuse(text);
    this.closeAfterReplies();
  }

  beginReply(context: CommandContext): ReplyWriter {
    this.#reply.sink = this.#order.begin(context);
    this.#reply.protocol = this.protocol;
    return this.#reply;
  }

  endReply(context: CommandContext, failed: boolean): void {
    if (context.command !== undefined) {
      recordCommand(context, context.command, failed);
      const next = context.laterOnKey;
      this.pipeline.onEnd(context);
      this.#batches.onEnd(context, next);
    }
    if (context.requestBytes > 0) this.#endLargeRequest(context);
    this.#order.end(context, this.#onDequeued);
    if (this.#isClosing && this.#order.count === 0) this.#endConnection();
    else if (this.#isWaiting) this.#resumeRequests();
    if (this.#hasEnded) this.#endIfDone();
  }

  #beginLargeRequest(context: CommandContext, bytes: number): void {
    context.requestBytes = bytes;
    this.memory.account.addRunning(bytes);
  }

  #endLargeRequest(context: CommandContext): void {
    this.memory.account.addRunning(-context.requestBytes);
    context.requestBytes = 0;
    this.#countInput();
  }

  /**
   * The command may or may not have taken effect. Requests that the client has already sent may still be in the
   * network, held up by a paused socket. They are received before `sendError` is called, so that they count as
   * pipelined behind the command.
   */
  onUnknownOutcome(context: CommandContext, sendError: () => void): void {
    context.unknownOutcome = this.pipeline.onUnknownOutcome(context);
    this.#unsentUnknownOutcomes++;
    this.#batches.abortBehind(context);
    if (this.#isReadingBacklog()) this.#resumeSocket();
    const awaitSilence = (intervals: number, offset: number): void => {
      this.clock.setTimer(BACKLOG_INTERVAL_MS, () => {
        const isSilent = this.#receivedOffset === offset && !this.hasHeldInput();
        if (isSilent || intervals === 1) sendError();
        else awaitSilence(intervals - 1, this.#receivedOffset);
      });
    };
    if (this.#isClosing || this.#hasEnded) sendError();
    else awaitSilence(BACKLOG_INTERVALS_MAX, this.#receivedOffset);
  }

  #isReadingBacklog(): boolean {
    return this.#unsentUnknownOutcomes > 0 && this.#parser.heldBytes < BACKLOG_BYTES_MAX;
  }

  #endIfDone(): void {
    const hasRequests = this.#isWaiting || this.#isResuming || this.#order.count > 0;
    if (!this.#isClosing && !hasRequests) this.closeAfterReplies();
  }

  /** Stops accepting requests, and closes the connection once those in flight are answered. */
  closeAfterReplies(): void {
    this.#stopRequests();
    if (this.#order.count === 0) this.#endConnection();
  }

  /** Closes the connection immediately, dropping pending replies. */
  kill(): void {
    this.faults.run(() => this.#stopRequests());
    this.memory.close();
    this.outbox.close();
    this.connection.destroy();
  }

  #stopRequests(): void {
    this.#isClosing = true;
    this.#parser.stop();
    this.subscriptions?.clear();
  }

  /** Restores the initial connection state, for RESET. */
  reset(): void {
    this.store.access.logOut();
    this.store.database = 0;
    this.store.r = 0;
    this.store.w = 0;
    this.pipeline.mode = this.host.pipelineMode;
    this.multiKeyMode = this.host.multiKeyMode;
    this.protocol = 2;
    this.name = '';
    this.replyMode = 'on';
    this.isNoEvict = false;
    this.isNoTouch = false;
    this.transaction.end();
    this.subscriptions?.clear();
  }

  /**
   * Called every ten seconds. Closes the connection if the client has stopped sending mid-request or stopped reading.
   */
  checkStuck(): void {
    const reason = this.#stuckCheck.check(this.outbox, this.connection, {
      isReceivingRequest: this.#parser.hasPartialRequest && !this.#isWaiting && !this.hasHeldInput(),
      isIdle: this.#order.running === 0,
    });
    if (reason === undefined) return;
    this.host.log.warn('disconnected a Redis client', { from: this.connection.remote, reason });
    this.kill();
  }

  #run(command: KnownCommand, args: RequestArguments): boolean {
    const { name } = command.permission;
    if (!takesArguments(command, args.count)) return this.#refuse(wrongArguments(name), name);
    const { access, database } = this.store;
    const refusal = refusalOf(access, command, args, database) ?? this.subscriptions?.refusalOf(name);
    if (refusal !== undefined) return this.#refuse(refusal, name);
    if (this.transaction.queues(name)) return this.#queue(command, name, args);
    const context = this.#pool.pop() ?? new CommandContext(this);
    const problem = this.#describe(context, command, args);
    const decision = problem === undefined ? this.pipeline.admit(context) : undefined;
    if (decision === undefined || decision === 'wait') {
      this.#pool.push(context);
      return problem === undefined ? this.#wait() : this.#refuse(errorTextOf(problem));
    }
    context.leader = decision === 'share' ? this.pipeline.leader : undefined;
    this.#begin(context, name);
    // EXEC takes over the queued commands.
    const requestBytes =
      context.endOffset - context.startOffset + args.count * ARGUMENT_BYTES + this.transaction.bytes;
    if (requestBytes > UNRESERVED_BYTES_MAX) this.#beginLargeRequest(context, requestBytes);
    if (decision === 'follow' || (decision === 'start' && this.#batches.shouldLead(context, args)))
      this.#batches.hold(context, args);
    else if (decision !== 'abort' && !command.usesData) this.#beginKeyless(context, args);
    else if (decision !== 'abort') context.begin(args);
    else if (command.abort === undefined) context.fail(ABORTED);
    else command.abort(context, args, ABORTED);
    return true;
  }

  #beginKeyless(context: CommandContext, args: RequestArguments): void {
    const before = this.unreadBytes;
    this.#keyless.run(args.count, () => {
      context.begin(args);
      return this.unreadBytes - before;
    });
  }

  /** Sets the context's ordering fields. Returns an error if the key is invalid. */
  #describe(context: CommandContext, command: KnownCommand, args: RequestArguments): KvError | undefined {
    const role = roleOf(command, args);
    context.command = command;
    context.role = role;
    context.variant = this.#variantOf(command, args);
    context.usesData = command.usesData;
    context.startOffset = this.#parser.startOffset;
    context.endOffset = this.#parser.endOffset;
    context.receivedOffset = this.#receivedOffset;
    context.hasKey = false;
    if (role === 'immediate' || role === 'publish' || role === 'alone') return undefined;
    const start = args.start(command.keys!.first);
    const length = args.length(command.keys!.first);
    const problem = keyLengthProblem(length);
    if (problem !== undefined) return problem;
    const { hasher } = this.host;
    hasher.hashRange(args.bytes, start, length);
    context.setKey(args.bytes, start, length, hasher.hi, hasher.lo);
    return undefined;
  }

  #variantOf({ variantAt }: KnownCommand, args: RequestArguments): number {
    if (variantAt === undefined) return 0;
    const { hasher } = this.host;
    hasher.hashRange(args.bytes, args.start(variantAt), args.length(variantAt));
    // Small enough for V8 to store it without allocating.
    return hasher.lo >> 1;
  }

  isRepeated({ command, variant, role }: CommandContext, count: number): boolean {
    return this.#parser.isFollowedBy(count, (args) => {
      const next = this.host.commands.find(args.bytes, args.start(0), args.length(0));
      return (
        next !== undefined &&
        next === command &&
        takesArguments(next, args.count) &&
        roleOf(next, args) === role &&
        this.#variantOf(next, args) === variant
      );
    });
  }

  shouldFollow(context: CommandContext, last: CommandContext): boolean {
    return this.#batches.shouldFollow(context, last);
  }

  /** Queues the command for EXEC. */
  #queue(command: KnownCommand, name: string, args: RequestArguments): boolean {
    // EXEC runs the commands on keys first, so they could not run as the new user. Without users, AUTH changes nothing.
    if (name === 'auth' && this.host.service.authenticator.credentials.clusterSecrets.length > 0)
      return this.#refuse(NOT_ALLOWED);
    const problem = this.transaction.add(command, name, args);
    if (problem !== undefined) return this.#refuse(problem);
    this.#beginWithoutCommand().reply(QUEUED);
    return true;
  }

  /** Starts a context for a request that is answered without running a command. */
  #beginWithoutCommand(): CommandContext {
    const context = this.#pool.pop() ?? new CommandContext(this);
    context.command = undefined;
    context.usesData = false;
    this.#begin(context, '');
    return context;
  }

  #begin(context: CommandContext, name: string): void {
    context.commandName = name;
    context.isDone = false;
    context.startMs = this.host.clock.monotonicMs();
    context.isSilent = this.replyMode !== 'on';
    if (this.replyMode === 'skip') this.replyMode = 'on';
    if (name !== '') this.lastCommand = name;
    this.lastCommandMs = context.startMs;
    this.#order.push(context);
  }

  /** Rejects a request with an error, in reply order. */
  #refuse(text: string, name = ''): boolean {
    if (this.#order.isFull) return this.#wait();
    const context = this.#beginWithoutCommand();
    if (name !== '') this.host.statistics.onCommand(name, 0, 'rejected');
    context.fail(this.transaction.onRefused(text, name));
    return true;
  }

  #isFull(): boolean {
    if (this.#order.isFull || this.#hasUnread(1)) return true;
    // With no command in flight, nothing would resume the session. Let the command through to be rejected with BUSY.
    const { service } = this.host;
    return this.#order.running > 0 && (service.isFull || service.isOverloaded);
  }

  /** Whether unread replies have reached this fraction of the limit. */
  #hasUnread(share: number): boolean {
    return this.memory.account.isBackedUp(this.unreadBytes / share);
  }

  #wait(): boolean {
    this.#isWaiting = true;
    if (this.#order.running === 0) this.#scheduleRecheck();
    return false;
  }

  #resumeRequests(): void {
    if (!this.#isWaiting || this.#isClosing || this.#keyless.pause !== undefined) return;
    if (this.#order.running === 0 && this.#hasUnread(1 / 2)) return this.#scheduleRecheck();
    this.#isWaiting = false;
    this.#isResuming = true;
    this.#parser.resume();
    this.#countInput();
    this.#isResuming = false;
    if (!this.#isWaiting) this.#resumeSocket();
    if (this.#hasEnded) this.#endIfDone();
  }

  #resumeSocket(): void {
    if (!this.#isSocketPaused) return;
    this.#isSocketPaused = false;
    this.connection.resume();
  }

  /**
   * With no command in flight, only sent output can resume the session. A drain event fires only if the socket had to
   * buffer, so otherwise check again after the flush.
   */
  #scheduleRecheck(): void {
    if (this.connection.bufferedBytes > 0 || this.#isRecheckScheduled || !this.outbox.isOpen) return;
    this.#isRecheckScheduled = true;
    this.clock.defer(() => {
      this.#isRecheckScheduled = false;
      this.#resumeRequests();
    });
  }

  #endConnection(): void {
    this.outbox.flush();
    this.connection.end();
    this.outbox.close();
  }
}

const QUEUED: Reply = (reply) => reply.status('QUEUED');
