/**
 * Sends load over the Redis protocol, to Quoral or to Redis.
 *
 * A pipeline is sent in one write, and the next follows when all its replies have arrived. If writes must reach replicas, the
 * pipeline ends with `WAIT`. On both stores, an operation therefore has the latency of its whole pipeline.
 */
import { indefinite, type KvError } from '../../src/base/errors.ts';
import type { Address, Connection } from '../../src/ports/network.ts';
import { Outbox } from '../../src/wire/outbox.ts';
import { INCREMENT, type Kind, LIMIT, READ, transactionSize, WRITE } from '../load/workload.ts';
import { CommandWriter, waitCommand } from './command-writer.ts';
import type { ConnectionSettings, DrivenConnection } from './connection.ts';
import { ClientConnection } from './connection.ts';
import { ARRAY, BULK, FAILURE, INTEGER, NIL_LENGTH, ReplyParser, STATUS } from './reply-parser.ts';

/** Quoral's default request timeout. */
const WAIT_MS = 2000;

export interface PipelineSettings extends Omit<ConnectionSettings, 'r' | 'w'> {
  /** The argument of the `WAIT` that follows writes; 0 sends none. */
  readonly replicasAwaited: number;
}

/** The operations of one write. Instances are reused. */
class Pipeline {
  readonly kinds: Kind[] = [];
  readonly keys: number[] = [];
  readonly starts: number[] = [];
  /** An error code for each wrong reply. */
  readonly problems: (string | undefined)[] = [];
  count = 0;
  /** Operations that have all their replies, and then the `WAIT`. */
  answered = 0;
  /** Replies so far to the transaction that is being answered. */
  transactionReplies = 0;
  hasWrites = false;

  add(kind: Kind, key: number, startMs: number): void {
    const at = this.count++;
    this.kinds[at] = kind;
    this.keys[at] = key;
    this.starts[at] = startMs;
    this.problems[at] = undefined;
    this.hasWrites ||= kind !== READ;
  }

  clear(): void {
    this.count = 0;
    this.answered = 0;
    this.hasWrites = false;
  }
}

export class PipelineConnection extends ClientConnection implements DrivenConnection {
  readonly #settings: PipelineSettings;
  readonly #wait: Uint8Array;
  readonly #replies = new ReplyParser();
  #commands: CommandWriter | undefined;
  #current = new Pipeline();
  #done = new Pipeline();
  /** The current pipeline accepts no more commands. */
  #isSealed = false;
  readonly #endTurn = () => this.#seal();

  constructor(address: Address, settings: PipelineSettings) {
    super(address, settings.network);
    this.#settings = settings;
    this.#wait = waitCommand(settings.replicasAwaited, WAIT_MS);
  }

  get canSend(): boolean {
    return this.isOpen && !this.#isSealed;
  }

  send(kind: Kind, key: number, startMs: number): void {
    const pipeline = this.#current;
    pipeline.add(kind, key, startMs);
    if (kind === READ) this.#commands!.get(key);
    else if (kind === INCREMENT) this.#commands!.increment(key);
    else if (kind === LIMIT) this.#commands!.limit(key);
    else if (transactionSize(kind) > 0) this.#commands!.setTogether(key, transactionSize(kind));
    else this.#commands!.set(key);
    if (pipeline.count === this.#settings.pipeline) this.#seal();
    else if (pipeline.count === 1) this.#settings.clock.defer(this.#endTurn);
  }

  onData(bytes: Uint8Array): void {
    if (this.failure !== undefined) return;
    const nowMs = this.#settings.clock.monotonicMs();
    try {
      this.#replies.push(bytes);
      while (this.isOpen && this.#replies.next()) this.#onReply(nowMs);
    } catch (error) {
      this.abort(error as KvError);
    }
  }

  protected onConnect(connection: Connection): void {
    this.outbox = new Outbox(connection, this.#settings.flusher);
    this.#commands = new CommandWriter(this.outbox, this.#settings.payload, this.#settings.ttlMs);
    this.markOpen();
  }

  #seal(): void {
    if (this.#isSealed || this.#current.count === 0 || !this.isOpen) return;
    this.#isSealed = true;
    if (this.#isWaiting) this.#commands!.raw(this.#wait);
  }

  /** Whether the current pipeline ends with a `WAIT`. */
  get #isWaiting(): boolean {
    return this.#current.hasWrites && this.#settings.replicasAwaited > 0;
  }

  #onReply(nowMs: number): void {
    const pipeline = this.#current;
    const at = pipeline.answered;
    if (at < pipeline.count) {
      const kind = pipeline.kinds[at]!;
      if (transactionSize(kind) === 0) pipeline.problems[at] = this.#problemOf(kind, pipeline.keys[at]!);
      else if (!this.#onTransactionReply(pipeline, transactionSize(kind))) return;
    } else if (at === pipeline.count && this.#isSealed && this.#isWaiting) this.#onWaited(pipeline);
    else throw indefinite('PROTOCOL', `${this.address} sent a reply without a pending command`);
    pipeline.answered++;
    const replies = pipeline.count + (this.#isWaiting ? 1 : 0);
    if (this.#isSealed && pipeline.answered === replies) this.#report(nowMs);
  }

  /**
   * Takes one reply to a transaction of `size` SETs, and returns whether it was the last. MULTI and each SET have a status;
   * EXEC has an error, or an array with one more status for each SET.
   */
  #onTransactionReply(pipeline: Pipeline, size: number): boolean {
    const { type, number } = this.#replies;
    const position = pipeline.transactionReplies++;
    const isExec = position === size + 1;
    const hasResults = isExec && type === ARRAY && number === size;
    if (!hasResults) {
      const problem = this.#problemOf(WRITE, 0) ?? (isExec ? 'PROTOCOL' : undefined);
      pipeline.problems[pipeline.answered] ??= problem;
    }
    const isLast = isExec ? !hasResults : position === 2 * size + 1;
    if (isLast) pipeline.transactionReplies = 0;
    return isLast;
  }

  /** An error code, or undefined if the current reply is correct. */
  #problemOf(kind: Kind, key: number): string | undefined {
    const { type, bytes, start, length } = this.#replies;
    // Its elements would be taken for the replies to later commands.
    if (type === ARRAY) throw indefinite('PROTOCOL', `${this.address} sent an unexpected array`);
    if (type === FAILURE) return this.#replies.text().split(' ', 1)[0];
    if (kind === WRITE) return type === STATUS ? undefined : 'PROTOCOL';
    if (kind === INCREMENT || kind === LIMIT) return type === INTEGER ? undefined : 'PROTOCOL';
    if (type !== BULK) return 'PROTOCOL';
    return length === NIL_LENGTH ? 'ABSENT' : this.#settings.payload.problemWithin(bytes, start, length, key);
  }

  /** `WAIT` returns the number of replicas that have the writes, even if they are too few. */
  #onWaited(pipeline: Pipeline): void {
    const { type, number } = this.#replies;
    if (type === INTEGER && number >= this.#settings.replicasAwaited) return;
    for (let i = 0; i < pipeline.count; i++) {
      if (pipeline.kinds[i] !== READ) pipeline.problems[i] ??= 'NOT_REPLICATED';
    }
  }

  /** Swaps the pipelines first, because the owner fills the next one from its callbacks. */
  #report(nowMs: number): void {
    const pipeline = this.#current;
    this.#current = this.#done;
    this.#done = pipeline;
    this.#current.clear();
    this.#isSealed = false;
    for (let i = 0; i < pipeline.count; i++) {
      const problem = pipeline.problems[i];
      if (problem === undefined) this.owner?.onSuccess(this, pipeline.kinds[i]!, pipeline.starts[i]!, nowMs);
      else this.owner?.onFailure(this, pipeline.keys[i]!, problem, nowMs);
    }
  }

  protected failPending(): void {
    const nowMs = this.#settings.clock.monotonicMs();
    const { keys, count } = this.#current;
    for (let i = 0; i < count; i++) this.owner?.onFailure(this, keys[i]!, 'CONNECTION_LOST', nowMs);
  }
}
