/**
 * The context of one Redis command in flight: gives the command access to the store, and writes its reply in request
 * order.
 *
 * A command on keys uses only `get`, `put`, `execute`, `failIfExists`, `describeString`, `readKeys`, `writeKeys` and `transact`,
 * once and before `begin` returns, and takes the time from `nowMs`. It then runs unchanged alone, in a one-key MULTI or a
 * pipeline's batch (`key-sequence.ts`), and on a transaction's view (`view-commands.ts`). Until it has its result it has no other
 * effect, because it may begin several times.
 *
 * The session pools contexts, so GET and SET allocate nothing here.
 */

import { storedKey } from '../../../base/databases.js';
import { assert, type ErrorCode, KvError } from '../../../base/errors.js';
import type { Origin } from '../../../base/origin.js';
import type { Operation, ResultOf } from '../../../ops/table.js';
import type { LogFields } from '../../../ports/log.js';
import { KeyRef } from '../../../ring/key-ref.js';
import type { MemoryAccount } from '../../../scheduling/memory/account.js';
import type { Executed } from '../../../service/executor.js';
import type { Message } from '../../../service/pubsub/topics.js';
import type { Responder } from '../../../service/session.js';
import { holdsCollection, isAbsent, valueStart } from '../../../version/record.js';
import type { Body } from '../../../wire/body.js';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import type { KnownCommand } from '../catalog/command-table.js';
import type { RedisSession } from '../connection/session.js';
import { errorText, errorTextOf, isIndeterminate, WRONG_TYPE } from '../errors.js';
import type { RedisHost } from '../host.js';
import type { BatchMember } from '../pipeline/pipeline-batches.js';
import type { OrderedStep } from '../pipeline/pipeline-order.js';
import type { Role } from '../pipeline/pipeline-rule.js';
import { SharedRead } from '../pipeline/shared-read.js';
import type { UnknownOutcome } from '../pipeline/unknown-outcomes.js';
import { replyEntry } from '../replies.js';
import type { Statistics } from '../statistics/statistics.js';
import { type KeyWrite, writeAll, writeKey, writeKeyOnView } from './key-writes.js';
import { type HeldValue, ManyValues } from './many-values.js';
import { transactCounted, type ViewRequest } from './run-statistics.js';

/** The target of a command's operations: the service or, in a transaction, its key sequence. */
export interface Keys {
  execute<O extends Operation>(key: Uint8Array, operation: O): Promise<Executed<ResultOf<O>>>;
  /** A plain write; `value` undefined deletes the key. */
  write(key: Uint8Array, value: Uint8Array | undefined, expiryMs?: number): Promise<unknown>;
}

export type Counters = Pick<Statistics, 'onLookUp' | 'onError'>;

/** Writes a reply. */
export interface Reply {
  (reply: ReplyWriter): void;
  /** See {@link errorReply}. */
  readonly errorText?: string;
}

/** The reply of a command that fails but keeps its writes, as a script may. */
export function errorReply(errorText: string): Reply {
  return Object.assign((reply: ReplyWriter) => reply.error(errorText), { errorText });
}

export const OK: Reply = (reply) => reply.status('OK');

export class CommandContext implements Responder, OrderedStep {
  readonly origin: Origin;
  readonly session: RedisSession;
  readonly account: MemoryAccount;
  /** The key by which the command is ordered, with its hash. The bytes are valid only during `begin`. */
  readonly key = new KeyRef();
  /** Undefined if the request is answered without running a command. */
  command: KnownCommand | undefined;
  /** `name` or `container|name`. */
  commandName = '';
  hasKey = false;
  role: Role = 'alone';
  variant = 0;
  usesData = false;
  startOffset = 0;
  endOffset = 0;
  receivedOffset = 0;
  keyIndex = -1;
  earlierOnKey: this | undefined;
  laterOnKey: this | undefined;
  /** Set if it was admitted for a batch. */
  member: BatchMember | undefined;
  /** During `begin`, the batch that collects its operation. */
  #sequence: Keys | undefined;
  /** The earlier read whose result it shares. */
  leader: CommandContext | undefined;
  /** Set from its "may have happened" error until that is sent. */
  unknownOutcome: UnknownOutcome | undefined;
  readonly #read: SharedRead;
  /** A copy of the key, which outlives `begin`. */
  #keyCopy = new Uint8Array(SLOW_LOG_KEY_BYTES_MAX);
  startMs = 0;
  /** The reply is suppressed by CLIENT REPLY. */
  isSilent = false;
  /** The reply has been written, either to the outbox or to the reorder buffer. */
  isDone = false;
  /** The place of its reply on the connection. */
  replyIndex = 0;
  /** What its request counts against the memory budget. */
  requestBytes = 0;
  heldStart = 0;
  heldEnd = 0;

  constructor(session: RedisSession) {
    this.session = session;
    this.account = session.store.account;
    this.origin = session.store.origin;
    this.#read = new SharedRead(session.store, session.host.service, session.faults);
  }

  get host(): RedisHost {
    return this.session.host;
  }

  get keys(): Keys {
    return this.#sequence ?? this.session.store;
  }

  /** The wall time from which the command computes expiries. */
  get nowMs(): number {
    return this.host.clock.wallMs();
  }

  /** The RESP version of the reply. */
  get protocol(): 2 | 3 {
    return this.session.protocol;
  }

  get counters(): Counters {
    return this.host.statistics;
  }

  get database(): number {
    return this.session.store.database;
  }

  /** Changes the database of the commands that follow. */
  select(database: number): void {
    this.session.store.database = database;
  }

  /** Starts {@link command}. @param sequence collects its operation, in place of the store. */
  begin(args: RequestArguments, sequence?: Keys): void {
    this.#sequence = sequence;
    this.session.store.replyIndex = this.replyIndex;
    try {
      this.command!.begin(this, args);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.fail(errorText(error.code, error.message, error.definite));
    }
    this.#sequence = undefined;
  }

  /** Sets {@link key}. `bytes` must stay valid during `begin`. */
  setKey(bytes: Uint8Array, start: number, length: number, hashHi: number, hashLo: number): void {
    this.key.set(bytes, start, length, hashHi, hashLo);
    this.hasKey = true;
    if (length > this.#keyCopy.length) this.#keyCopy = new Uint8Array(length);
    if (length > SLOW_LOG_KEY_BYTES_MAX) this.#keyCopy.set(bytes.subarray(start, start + length));
    else for (let i = 0; i < length; i++) this.#keyCopy[i] = bytes[start + i]!;
  }

  /** Makes the bytes of {@link key} valid until the command ends. */
  retainKey(): void {
    this.key.bytes = this.#keyCopy;
    this.key.start = 0;
  }

  get isReading(): boolean {
    return this.#read.isInFlight;
  }

  hasKeyOf(other: CommandContext): boolean {
    const { length } = this.key;
    if (other.key.length !== length) return false;
    for (let i = 0; i < length; i++) if (this.#keyCopy[i] !== other.#keyCopy[i]) return false;
    return true;
  }

  /** A prefix of the key, for the slow log. */
  get slowLogKey(): Uint8Array | undefined {
    return this.hasKey
      ? this.#keyCopy.slice(0, Math.min(this.key.length, SLOW_LOG_KEY_BYTES_MAX))
      : undefined;
  }

  /** Replies with the value of {@link key}, or nil. */
  get(r = this.session.store.r): void {
    if (this.#sequence !== undefined) this.getByOperation();
    else if (this.role === 'read') this.#readInOrder(this);
    else this.session.store.get(this.key, r, 0, this, 0);
  }

  protected getByOperation(): void {
    this.execute({ op: 'get' }, (reply, { entry }) => replyEntry(reply, entry));
  }

  /** Performs the single store access of a command whose role is `read`. */
  #readInOrder(responder: Responder): void {
    const { session, leader } = this;
    if (leader !== undefined) leader.#read.share(responder);
    else if (session.pipeline.mode === 'strict') session.strictReads.add(this.key, responder);
    else session.store.get(this.key, session.store.r, 0, this.#read.start(responder), 0);
  }

  /**
   * Writes {@link key}, or deletes it if `value` is undefined, and replies OK. `expiryMs` is Unix time, or 0 for none.
   */
  put(
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w = this.session.store.w,
  ): void {
    if (this.#sequence !== undefined) this.putByOperation(value?.subarray(start, start + length), expiryMs);
    else this.session.store.put(this.key, value, start, length, expiryMs, w, 0, this, 0);
  }

  /** @param value must not change afterwards. */
  protected putByOperation(value: Uint8Array | undefined, expiryMs: number): void {
    if (value === undefined) this.execute({ op: 'delete' }, OK);
    else this.execute({ op: 'set', value, expiry: expiryMs || undefined }, OK);
  }

  /** Executes an operation on {@link key}, and passes its result to `reply`. */
  execute<const O extends Operation>(
    operation: O,
    reply: (reply: ReplyWriter, result: ResultOf<O>) => void,
  ): void {
    this.perform(this.key.key(), operation, (result) => {
      reply(this.beginReply(), result);
      this.endReply(false);
    });
  }

  /** Redis reports some invalid arguments only if {@link key} holds a string. */
  failIfExists(text: string, replyIfAbsent: Reply): void {
    this.describeString(({ exists }) => (exists ? this.fail(text) : this.reply(replyIfAbsent)));
  }

  /** Fails if {@link key} holds a collection. Otherwise `onResult` must reply. */
  describeString(onResult: (result: { readonly exists: boolean; readonly length: number }) => void): void {
    this.perform(this.key.key(), { op: 'describe' }, (result) =>
      result.type === undefined ? onResult(result) : this.fail(WRONG_TYPE),
    );
  }

  /** Reads the keys that follow the command's name, without showing part of a transaction. */
  readKeys(
    args: RequestArguments,
    wanted: 'values' | 'existence',
    reply: (reply: ReplyWriter, values: readonly HeldValue[]) => void,
  ): void {
    const values = new ManyValues(this, args, wanted === 'values');
    this.readMany(values, (writer) => reply(writer, values.values));
  }

  /** Writes distinct keys, and passes the number of changed keys to `reply`. */
  writeKeys(writes: readonly KeyWrite[], reply: (reply: ReplyWriter, changed: number) => void): void {
    const replyOf =
      (changed: number): Reply =>
      (writer) =>
        reply(writer, changed);
    if (!this.writesTogether(writes.length))
      return this.replyWith(writeAll(writes, (write) => writeKey(this.keys, write)).then(replyOf));
    this.transact({
      keys: writes.map(({ key }) => key),
      run: (view) => replyOf(writes.filter((write) => writeKeyOnView(view, write)).length),
    });
  }

  /**
   * Runs the command as a transaction, or as part of the enclosing one. The reply must not refer to the view's bytes.
   * To fail without writing anything, `run` throws a ReplyError. The command must declare `needsView`.
   */
  transact(request: ViewRequest<Reply>): void {
    assert(this.keys === this.session.store, 'a command that calls transact declares needsView');
    this.session.store.replyIndex = this.replyIndex;
    this.replyWith(transactCounted(this.session, request) as Promise<Reply>);
  }

  /** Publishes the message, in a script after the commit, and replies with the number of receivers. */
  publish(message: Message): void {
    this.host.service.pubsub
      .publish(message)
      .then((count) => this.reply((reply) => reply.integer(count)))
      .catch(this.session.faults.onFault);
  }

  /** Executes an operation on any key. Not available on a view. */
  async resultOf<const O extends Operation>(key: Uint8Array, operation: O): Promise<ResultOf<O>> {
    const { result } = await this.#start(key, operation);
    this.countLookUp(result);
    return result;
  }

  /** Executes an operation, and either calls `onResult` or replies with its error. */
  protected perform<O extends Operation>(
    key: Uint8Array,
    operation: O,
    onResult: (result: ResultOf<O>) => void,
  ): void {
    this.#start(key, operation)
      .then(
        ({ result }) => {
          this.countLookUp(result);
          onResult(result);
        },
        (error: unknown) => this.fail(errorTextOf(error)),
      )
      .catch(this.session.faults.onFault);
  }

  protected readMany(values: ManyValues, reply: Reply): void {
    this.replyWith(values.read().then(() => reply));
  }

  protected writesTogether(keyCount: number): boolean {
    return keyCount > 1 && this.session.multiKeyMode === 'atomic';
  }

  #start<O extends Operation>(key: Uint8Array, operation: O): Promise<Executed<ResultOf<O>>> {
    return this.role === 'read' && this.#sequence === undefined
      ? this.host.service.reads.applyToRead(storedKey(this.database, key), operation, this, (responder) =>
          this.#readInOrder(responder),
        )
      : this.keys.execute(key, operation);
  }

  /** A read, or a write that returns the previous value, counts as a hit or a miss. */
  protected countLookUp({ exists, before }: Body): void {
    if (exists !== undefined || before !== undefined)
      this.counters.onLookUp(exists === false || before === null);
  }

  /** Logs the command as an administrative action. `fields` must hold no secret. */
  audit(fields?: LogFields): void {
    this.session.store.access.audit(this.commandName, fields);
  }

  /** Replies with the promise's result or error. */
  replyWith(pending: Promise<Reply>): void {
    pending
      .then(
        (write) => this.reply(write),
        (error: unknown) => this.fail(errorTextOf(error)),
      )
      .catch(this.session.faults.onFault);
  }

  protected beginReply(): ReplyWriter {
    return this.session.beginReply(this);
  }

  protected endReply(failed: boolean): void {
    this.session.endReply(this, failed);
  }

  reply(write: Reply): void {
    if (write.errorText !== undefined) return this.#replyError(write.errorText);
    write(this.beginReply());
    this.endReply(false);
  }

  /** Replies with an error. `text` includes the code, as in `ERR syntax error`. */
  fail(text: string): void {
    if (isIndeterminate(text) && this.usesData)
      this.session.onUnknownOutcome(this, () => this.#replyError(text));
    else this.#replyError(text);
  }

  #replyError(text: string): void {
    this.counters.onError(text);
    this.beginReply().error(text);
    this.endReply(true);
  }

  onRead(_token: number, bytes: Uint8Array, start: number, length: number): void {
    const isMissing = isAbsent(bytes, start, length);
    this.host.statistics.onLookUp(isMissing);
    if (!isMissing && holdsCollection(bytes, start)) return this.fail(WRONG_TYPE);
    if (isMissing) this.beginReply().nil();
    else {
      const at = valueStart(bytes, start);
      this.beginReply().bulk(bytes, at, start + length - at);
    }
    this.endReply(false);
  }

  onWritten(): void {
    this.beginReply().status('OK');
    this.endReply(false);
  }

  onError(_token: number, code: ErrorCode, message: string, definite: boolean): void {
    this.fail(errorText(code, message, definite));
  }
}

/** The longest key prefix kept for the slow log. */
const SLOW_LOG_KEY_BYTES_MAX = 64;
