/**
 * One Redis protocol connection: looks up and authorizes each request's command, and passes it to the pipeline or queues it for
 * EXEC. Requests wait while the pipeline is full, the node has no room, or the client leaves too many replies unread.
 *
 * The session outlasts its connection until it has started, or dropped, every request that has arrived (`overdue-check.ts`).
 */

import { FROM_REDIS } from '../../../base/origin.ts';
import type { MultiKeyMode, PipelineMode } from '../../../options/redis-modes.ts';
import { type Connection, type ConnectionHandler, withReachedHost } from '../../../ports/network.ts';
import type { Caller } from '../../../service/access/principal.ts';
import type { FaultBoundary } from '../../../service/fault-boundary.ts';
import type { Flusher } from '../../../wire/outbox.ts';
import { looksLikeHttp } from '../../../wire/resp/http.ts';
import type { RequestArguments, RequestHandler } from '../../../wire/resp/request-parser.ts';
import { LOGIN_BYTES_MAX } from '../../login-gate.ts';
import { refusalOf } from '../catalog/authorization.ts';
import { isOnKeys, keyIndexes, takesArguments } from '../catalog/command.ts';
import { unknownCommand, unknownSubcommand } from '../catalog/unknown-commands.ts';
import { Client, type OutputOptions } from '../clients/client.ts';
import { ClusterView } from '../clients/cluster-view.ts';
import { NOT_ALLOWED, Transaction } from '../clients/transaction.ts';
import { COMMANDS } from '../commands/all.ts';
import { CLUSTER_PORT_COMMANDS } from '../commands/cluster-port.ts';
import { SENTINEL_PORT_COMMANDS } from '../commands/sentinel-port.ts';
import { errorTextOf, wrongArguments } from '../errors.ts';
import type { CommandContext, RunnableCommand } from '../execution/command-context.ts';
import { MessageOrder } from '../execution/message-order.ts';
import type { RunStatistics } from '../execution/run-statistics.ts';
import type { RedisHost } from '../host.ts';
import { Pipeline, type PipelineSession } from '../pipeline/pipeline.ts';
import type { Reply } from '../replies.ts';
import { ScriptLookups } from '../scripts/script-lookups.ts';
import { cacheWeight } from './cache-weight.ts';
import { type OldestRequest, OverdueCheck } from './overdue-check.ts';
import { RequestInput } from './request-input.ts';
import { StuckCheck } from './stuck-check.ts';

/** As in Redis. */
const LOGIN_ARGUMENTS_MAX = 10;

export class RedisSession extends Client implements PipelineSession, ConnectionHandler, RequestHandler {
  readonly host: RedisHost;
  readonly id: number;
  commands = COMMANDS;
  readonly transaction: Transaction<CommandContext>;
  readonly messageOrder = new MessageOrder();
  readonly scriptLookups = new ScriptLookups();
  runStatistics: RunStatistics | undefined;
  chosenPipelineMode: PipelineMode | undefined;
  multiKeyMode: MultiKeyMode;
  /** Whether the node has received bytes that it has not passed to {@link onData} yet. */
  hasHeldInput: () => boolean = () => false;
  readonly #input: RequestInput = new RequestInput(this);
  readonly #pipeline: Pipeline;
  readonly #stuckCheck = new StuckCheck();
  readonly #overdueCheck: OverdueCheck;
  /** Since when the next request has waited for admission. */
  #queuedSinceMs: number | undefined;
  /** `broken` takes no reply but may still deliver input, `closed` does neither, and an `ended` session has been released. */
  #state: 'open' | 'broken' | 'closed' | 'ended' = 'open';
  #isRecheckScheduled = false;
  readonly #onTurn = (): void => this.faults.run(() => this.resumeRequests());

  constructor(
    connection: Connection,
    flusher: Flusher,
    host: RedisHost,
    caller: Caller,
    faults?: FaultBoundary,
    output?: OutputOptions,
  ) {
    super(connection, flusher, host, caller, faults, output);
    this.host = host;
    this.transaction = new Transaction(host.service.transactionLimits.large.writtenBytesMax);
    this.multiKeyMode = host.multiKeyMode;
    this.#pipeline = new Pipeline(this, this.#input);
    this.id = host.clients.add(this);
    this.faults.addCleanup(() => this.kill());
    this.#overdueCheck = new OverdueCheck(this, this.#input);
    connection.readToEnd?.(() => this.faults.run(() => this.#onUnreachable('broken')));
  }

  /**
   * Whether commands are in flight. False after SHUTDOWN, which would otherwise block the shutdown that it waits for.
   */
  get isBusy(): boolean {
    return this.#pipeline.replies.count > 0 && !this.hasRequestedShutdown;
  }

  get pipelineMode(): PipelineMode {
    return this.chosenPipelineMode ?? this.host.pipelineMode();
  }

  get pendingBytes(): number {
    return this.#input.bytes + this.#pipeline.batchedBytes;
  }

  get unreadBytes(): number {
    return this.outbox.pendingBytes + this.#pipeline.replies.heldBytes;
  }

  /** Undefined while the session waits only for its client. */
  get oldestRequest(): OldestRequest | undefined {
    const entry = this.#pipeline.replies.oldest;
    if (entry === undefined)
      return this.#queuedSinceMs === undefined ? undefined : { startMs: this.#queuedSinceMs, isRead: false };
    if (this.isStreaming || this.waiting !== undefined) return undefined;
    if (this.#state === 'ended' && !entry.usesData) return undefined;
    return { startMs: entry.startMs, isRead: entry.command?.flags.includes('readonly') === true };
  }

  /** Call it before the first request. */
  restrictToSentinel(address: string): void {
    this.sentinelAddress = address;
    this.commands = SENTINEL_PORT_COMMANDS;
  }

  /** Call it before the first request. @param address the advertised one of the cluster port. */
  enterClusterMode(address: string): void {
    const reached = withReachedHost(address, this.connection.local);
    this.clusterView = new ClusterView(reached, this.host, this);
    this.commands = CLUSTER_PORT_COMMANDS;
  }

  holdMessages(): void {
    this.subscriptions?.holdUntil(this.#pipeline.replies.lastIndex);
  }

  onData(bytes: Uint8Array): void {
    if (this.#input.isStopped) return;
    this.#stuckCheck.onProgress(bytes.length);
    this.scriptLookups.onInput();
    this.#input.push(bytes);
    this.#limitBeforeLogin();
    if (!this.#input.isSocketPaused) return;
    this.#pipeline.streamed.wake();
    this.#overdueCheck.onPaused();
  }

  onDrain(): void {
    this.memory.measureSent();
    this.#stuckCheck.onProgress(0);
    this.#pipeline.streamed.wake();
    this.resumeRequests();
  }

  onEnd(): void {
    this.endInput();
    this.memory.account.presence.leave();
  }

  /** No further request will arrive. */
  endInput(): void {
    this.#input.hasEnded = true;
    // A half-close cannot be told from a close, so an element sent now could be lost.
    if (this.waiting !== undefined) this.#stopRequests('gone');
    this.#endIfDone();
  }

  onClose(): void {
    this.#input.hasEnded = true;
    this.faults.run(() => this.#onUnreachable('closed'));
    this.#releaseIfDone();
  }

  /** Replies are discarded from now on, so no request waits for the client. */
  #onUnreachable(state: 'broken' | 'closed'): void {
    if (this.#state === 'closed' || this.#state === 'ended') return;
    this.#state = state;
    this.outbox.close();
    if (this.waiting !== undefined) this.#stopRequests('gone');
    this.memory.account.presence.close();
    this.onDrain();
    this.#endIfDone();
  }

  /** The commands that have begun go on without it. Held ones may have yet to begin, and so still count against the memory budget. */
  #releaseIfDone(): void {
    if (this.#state !== 'closed') return;
    const hasHeld = this.#pipeline.batchedBytes > 0 && !this.store.account.presence.hasDropped;
    if (!this.#input.isStopped && (hasHeld || !this.#input.isExhausted)) return;
    this.#state = 'ended';
    this.faults.run(() => this.#stopRequests('gone'));
    this.memory.close();
    this.#overdueCheck.check();
    this.#pipeline.streamed.wake();
    this.faults.run(() => this.tracker?.close());
    this.host.clients.remove(this.id);
    this.onEnded();
  }

  onRequest(args: RequestArguments): boolean {
    if (this.#input.isStopped) return true;
    if (args.isInline && looksLikeHttp(args)) {
      this.host.log.warn('closed a connection that sent HTTP to the database port', {
        from: this.connection.remote,
      });
      this.#input.isStopped = true;
      this.connection.destroy();
      return true;
    }
    const { presence } = this.store.account;
    if (presence.hasDropped && !this.outbox.isOpen) {
      presence.drop();
      return this.#skip();
    }
    if (this.#pipeline.isExclusive || this.#pipeline.isPaused || this.#isFull()) return this.#wait();
    if (presence.hasDropped) return this.#refuse(errorTextOf(presence.drop()));
    if (args.problem !== '') return this.#refuse(`ERR ${args.problem}`);
    const container = this.commands.find(args.bytes, args.start(0), args.length(0));
    if (container === undefined) return this.#refuse(unknownCommand(args, this.store.access.isLoggedIn));
    const subcommands = container.table;
    if (subcommands === undefined || args.count < 2) return this.#run(container, args);
    const command = subcommands.find(args.bytes, args.start(1), args.length(1));
    if (command !== undefined) return this.#run(command, args);
    return this.#refuse(unknownSubcommand(container, args, this.store.access.isLoggedIn), container);
  }

  onProtocolError(message: string): void {
    this.closeWithError(`ERR ${message}`);
  }

  /** Sends an error after the pending replies, and closes the connection. */
  closeWithError(text: string): void {
    if (this.#input.isStopped) return;
    this.#refuse(text);
    this.closeAfterReplies();
  }

  onReplied(): void {
    if (this.#input.isStopped && this.#pipeline.replies.count === 0) this.#endConnection();
    else if (this.#input.isWaiting) this.resumeRequests();
    this.#endIfDone();
    this.#limitBeforeLogin();
  }

  /** Refuses a large request without waiting for its rest. Any command in flight may be a login. */
  #limitBeforeLogin(): void {
    if (this.store.access.isLoggedIn || this.#pipeline.replies.count > 0) return;
    const { parser } = this.#input;
    if (!parser.announcesMoreThan(LOGIN_ARGUMENTS_MAX, LOGIN_BYTES_MAX)) return;
    parser.stop();
    this.closeWithError(
      `NOAUTH log in before sending more than ${LOGIN_ARGUMENTS_MAX} arguments or ${LOGIN_BYTES_MAX} bytes`,
    );
  }

  #endIfDone(): void {
    if (this.#input.isExhausted && !this.#input.isStopped && this.#pipeline.replies.count === 0)
      this.closeAfterReplies();
    this.#releaseIfDone();
  }

  closeAfterReplies(): void {
    this.#stopRequests('closing');
    if (this.#pipeline.replies.count === 0) this.#endConnection();
    this.#releaseIfDone();
  }

  kill(): void {
    this.faults.run(() => this.#stopRequests('gone'));
    this.memory.account.presence.dropAll();
    this.memory.close();
    this.outbox.close();
    this.connection.destroy();
    this.#releaseIfDone();
  }

  #stopRequests(cause: 'closing' | 'gone'): void {
    this.#input.stop();
    this.#leaveLine();
    this.waiting?.unblock(cause);
    this.subscriptions?.clear();
    this.monitor?.close();
  }

  /**
   * Called every ten seconds. Closes the connection if the client has stopped sending mid-request or stopped reading.
   */
  checkStuck(): void {
    const reason = this.#stuckCheck.check(this.outbox, this.connection, {
      isReceivingRequest: this.#input.isReceivingRequest,
      isIdle:
        this.#pipeline.replies.running === 0 ||
        this.waiting !== undefined ||
        this.#pipeline.streamed.waitsForClient,
    });
    if (reason === undefined) return;
    this.host.log.warn('disconnected a Redis client', { from: this.connection.remote, reason });
    this.kill();
  }

  #run(command: RunnableCommand, args: RequestArguments): boolean {
    const name = command.fullName;
    if (!takesArguments(command, args.count)) return this.#refuse(wrongArguments(name), command);
    const { access, database } = this.store;
    const refusal =
      refusalOf(access, command, args, database) ??
      this.subscriptions?.refusalOf(name) ??
      this.#redirectionOf(command, args);
    if (refusal !== undefined) return this.#refuse(refusal, command);
    if (this.transaction.queues(name)) return this.#queue(command, args);
    if (!this.outbox.isOpen && command.isPlainRead && command.order === 'keys') return this.#skip();
    const { admission } = this.host.service;
    const { cache } = admission;
    const weight = cache.isPaced
      ? cacheWeight(cache, name === 'exec' ? this.transaction.commands : [{ command, args }], database)
      : 0;
    if (command.usesData && !this.#takeTurn(command, weight)) return false;
    const started = this.#pipeline.start(command, args);
    if (typeof started !== 'boolean') return this.#refuse(errorTextOf(started));
    if (started) admission.onStarted(weight);
    return started || this.#wait();
  }

  /** A transaction belongs to the node of its first key, whatever slots follow. */
  #redirectionOf(command: RunnableCommand, args: RequestArguments): string | undefined {
    const { clusterView: view, transaction } = this;
    if (view === undefined || !isOnKeys(command)) return undefined;
    const isLast = this.#input.parser.endOffset === this.#input.receivedOffset;
    const isLone =
      isLast && this.#pipeline.replies.count === 0 && !transaction.isOpen && this.replyMode === 'on';
    if (!view.mayRedirect(isLone) || transaction.commands.length + transaction.watchedCount > 0)
      return undefined;
    const [at] = keyIndexes(command, args);
    if (at === undefined) return undefined;
    return view.redirectionOf({ key: args.view(at), isLone, isRead: command.kind === 'get' });
  }

  /** @returns false after joining the line for admission. */
  #takeTurn({ kind }: RunnableCommand, weight: number): boolean {
    const { admission } = this.host.service;
    if (admission.admits(kind, weight, this.#onTurn)) {
      this.#queuedSinceMs = undefined;
      return true;
    }
    admission.join(kind, weight, this.#onTurn);
    this.#queuedSinceMs ??= this.clock.monotonicMs();
    this.#input.isWaiting = true;
    return false;
  }

  #leaveLine(): void {
    this.host.service.admission.leave(this.#onTurn);
    this.#queuedSinceMs = undefined;
  }

  /** The requests that wait can now be dropped. */
  onOverdue(): void {
    this.#leaveLine();
    this.resumeRequests();
    this.#releaseIfDone();
  }

  /** Queues the command for EXEC. */
  #queue(command: RunnableCommand, args: RequestArguments): boolean {
    // EXEC runs the commands on keys first, so they could not run as the new user. Without users, AUTH changes nothing.
    if (command.fullName === 'auth' && this.host.service.authenticator.credentials.clusterSecrets.length > 0)
      return this.#refuse(NOT_ALLOWED);
    const problem = this.transaction.add(command, args);
    if (problem !== undefined) return this.#refuse(problem);
    this.#pipeline.startWithoutCommand().reply(QUEUED);
    return true;
  }

  /** For a request that has no effect, and whose reply nobody can receive. */
  #skip(): true {
    this.#queuedSinceMs = undefined;
    return true;
  }

  /** Rejects a request with an error, in reply order. */
  #refuse(text: string, command?: RunnableCommand): boolean {
    if (this.#pipeline.replies.isFull) return this.#wait();
    this.#queuedSinceMs = undefined;
    const context = this.#pipeline.startWithoutCommand();
    const name = command?.fullName ?? '';
    this.host.load.clients.totals[command?.kind ?? 'other'].count(FROM_REDIS, true);
    if (name !== '') this.host.statistics.onCommand(name, 0, 'rejected');
    context.fail(this.transaction.onRefused(text, name));
    this.tracker?.onRefused();
    return true;
  }

  #isFull(): boolean {
    if (this.#pipeline.replies.isFull || this.#hasUnread(1)) return true;
    // The room goes first to the connections that have no command in flight.
    const { service } = this.host;
    return this.#pipeline.replies.running > 0 && (service.isFull || service.isOverloaded);
  }

  /** Whether unread replies have reached this fraction of the limit. */
  #hasUnread(share: number): boolean {
    return this.memory.account.isBackedUp(this.unreadBytes / share);
  }

  #wait(): boolean {
    this.#input.isWaiting = true;
    if (this.#pipeline.replies.running === 0) this.#scheduleRecheck();
    return false;
  }

  resumeRequests(): void {
    if (!this.#input.isWaiting || this.#input.isStopped || this.#pipeline.isPaused) return;
    if (this.#pipeline.replies.running === 0 && this.#hasUnread(1 / 2)) return this.#scheduleRecheck();
    this.#input.resume();
    this.#endIfDone();
  }

  /**
   * With no command in flight, only sent output can resume the session. A drain event fires only if the socket had to
   * buffer, so otherwise check again after the flush.
   */
  #scheduleRecheck(): void {
    if ((this.outbox.isOpen && this.connection.bufferedBytes > 0) || this.#isRecheckScheduled) return;
    this.#isRecheckScheduled = true;
    this.clock.defer(() => {
      this.#isRecheckScheduled = false;
      this.resumeRequests();
    });
  }

  #endConnection(): void {
    this.outbox.flush();
    if (this.#state === 'open' || this.#state === 'broken') this.connection.end();
    this.outbox.close();
  }
}

const QUEUED: Reply = (reply) => reply.status('QUEUED');
