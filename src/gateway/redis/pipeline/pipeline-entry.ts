/** Where one request stands in its pipeline. Entries are pooled, so GET and SET allocate nothing here. */

import type { RequestTrace } from '../../../features/load/request-trace.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { PipelineMode } from '../../../options/redis-modes.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { OrderedReads } from '../../../service/reads/ordered-reads.ts';
import type { ReplyStream } from '../../../service/reads/reply-stream.ts';
import { type ReadOwner, SharedRead } from '../../../service/reads/shared-read.ts';
import type { Responder } from '../../../service/session.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { RunnableCommand, Session } from '../execution/command-context.ts';
import { Invocation } from '../execution/invocation.ts';
import { DirectRunner, type OrderedExchange } from './direct-runner.ts';
import type { Queued } from './held-exec.ts';
import type { Decision, OrderedStep } from './pipeline-order.ts';
import type { Role } from './pipeline-rule.ts';
import type { UnknownOutcome } from './unknown-outcomes.ts';

/** Up to this length, a loop copies a key fastest. */
const SHORT_KEY_BYTES_MAX = 64;

/** A command that was admitted for a batch, from then until it ends. */
export interface BatchMember {
  readonly entry: PipelineEntry;
  readonly args: RequestArguments;
  readonly rule: BatchRule;
  isHeld: boolean;
  /** The most commands in a batch that begins with this one. */
  window: number;
  /** Set once the user may no longer run it, or it has been dropped or aborted. */
  refusal: string | undefined;
}

/** How one kind of held command lines up and commits. */
export interface BatchRule {
  isFirst(entry: PipelineEntry): boolean;
  /** The command behind this one in its line. */
  next(entry: PipelineEntry): PipelineEntry | undefined;
  select(held: readonly BatchMember[]): Batch;
}

/** The leading commands of a line, which begin now. If there are none, the rule offers the first again later. One runs as if it had never been held. */
export interface Batch {
  readonly members: readonly BatchMember[];
  readonly committer: Committer;
}

export interface Committer {
  /** Runs two or more commands together. Each of them ends, or is held again. */
  commit(batch: readonly BatchMember[]): Promise<void>;
}

/** Decides when the commands of a connection begin, in one mode. */
export interface Ordering {
  /** No request can start, so the next need not be examined. */
  readonly isExclusive: boolean;
  /** Unless it must wait, the command is in flight from now until {@link onEnd}. */
  admit(entry: PipelineEntry, args: RequestArguments): Decision;
  /** Begins or holds an admitted command that uses data, and is not aborted. */
  begin(entry: PipelineEntry, args: RequestArguments, decision: Decision): void;
  onEnd(entry: PipelineEntry): void;
  /** The command can still take effect at any time, so the held ones that must follow it fail. */
  abortBehind(entry: PipelineEntry): void;
}

export interface EntryOwner {
  /** Of the commands in flight. */
  readonly mode: PipelineMode;
  readonly orderedReads: OrderedReads;
  /** See `PipelineOrder.handOver`. */
  handOver(leader: PipelineEntry, sharer: PipelineEntry): void;
  block(entry: PipelineEntry, command: CollectionCommand, args: readonly Uint8Array[]): boolean;
  beginReply(entry: PipelineEntry): ReplyWriter;
  stream(entry: PipelineEntry, stream: ReplyStream): void;
  endReply(entry: PipelineEntry, hasFailed: boolean): void;
  onUnknownOutcome(entry: PipelineEntry, sendError: () => void): void;
}

export class PipelineEntry implements OrderedStep, OrderedExchange, ReadOwner {
  readonly isOrdered = true;
  readonly invocation: Invocation;
  /** It also writes the reply to a plain read or write in a group. */
  readonly runner: DirectRunner;
  readonly key = new KeyRef();
  command: RunnableCommand | undefined;
  hasKey = false;
  /** Set unless the command and {@link key} describe the request. */
  trace: RequestTrace | undefined;
  role: Role = 'alone';
  variant = 0;
  usesData = false;
  startOffset = 0;
  endOffset = 0;
  receivedOffset = 0;
  keyIndex = -1;
  earlierOnKey: this | undefined;
  laterOnKey: this | undefined;
  /** Its neighbors among the commands in flight of a `strict` connection. */
  earlier: PipelineEntry | undefined;
  later: PipelineEntry | undefined;
  /** Set for an EXEC that may be held. */
  queued: Queued | undefined;
  /** Set if it was admitted for a batch. */
  member: BatchMember | undefined;
  /** The earlier read whose result it shares. */
  leader: PipelineEntry | undefined;
  /** Set from its "may have happened" error until that is sent. */
  unknownOutcome: UnknownOutcome | undefined;
  startMs = 0;
  /** The reply is suppressed by CLIENT REPLY. */
  isSilent = false;
  /** The reply has been written, either to the outbox or to the reorder buffer. */
  isDone = false;
  /** Its own, with the place of its reply on the connection. */
  readonly terms: Payer;
  /** What its request counts against the memory budget. */
  requestBytes = 0;
  heldStart = 0;
  heldEnd = 0;
  readonly #session: Session;
  readonly #owner: EntryOwner;
  readonly #read: SharedRead;
  /** The last command that shares its read. */
  #lastSharer: PipelineEntry | undefined;
  /** A copy of the key, which outlives `begin`. */
  #keyCopy = new Uint8Array(SHORT_KEY_BYTES_MAX);

  constructor(session: Session, owner: EntryOwner) {
    this.#session = session;
    this.#owner = owner;
    this.terms = session.store.terms.with({ replyIndex: 0 });
    this.#read = new SharedRead(session.host.service, this);
    this.runner = new DirectRunner(session, this);
    this.invocation = new Invocation(session, this, this.runner);
  }

  get protocol(): 2 | 3 {
    return this.#session.protocol;
  }

  get onFault(): (error: unknown) => void {
    return this.#session.faults.onFault;
  }

  /** Sets {@link key}. `bytes` must stay valid during `begin`. */
  setKey(bytes: Uint8Array, start: number, length: number, hashHi: number, hashLo: number): void {
    this.key.set(bytes, start, length, hashHi, hashLo);
    this.hasKey = true;
    if (length > this.#keyCopy.length) this.#keyCopy = new Uint8Array(length);
    if (length > SHORT_KEY_BYTES_MAX) this.#keyCopy.set(bytes.subarray(start, start + length));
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

  hasKeyOf(other: PipelineEntry): boolean {
    const { length } = this.key;
    if (other.key.length !== length) return false;
    for (let i = 0; i < length; i++) if (this.#keyCopy[i] !== other.#keyCopy[i]) return false;
    return true;
  }

  /** Valid until the command has ended. */
  get copiedKey(): Uint8Array {
    return this.#keyCopy.subarray(0, this.key.length);
  }

  readInOrder(responder: Responder): void {
    const { store } = this.#session;
    this.#lastSharer = undefined;
    if (this.leader !== undefined) {
      this.leader.#read.share(responder);
      this.leader.#lastSharer = this;
    } else if (this.#owner.mode === 'strict') this.#owner.orderedReads.add(this.key, responder);
    else store.get(this.key, store.r, 0, this.#read.start(responder), 0);
  }

  holdKey(): (responder: Responder) => void {
    const { store } = this.#session;
    if (this.#lastSharer !== undefined) this.#owner.handOver(this, this.#lastSharer);
    this.retainKey();
    const key = this.key.copy();
    return (responder) => store.get(key, store.r, 0, responder, 0);
  }

  block(command: CollectionCommand, args: readonly Uint8Array[]): boolean {
    return this.#owner.block(this, command, args);
  }

  beginReply(): ReplyWriter {
    return this.#owner.beginReply(this);
  }

  stream(stream: ReplyStream): void {
    this.#owner.stream(this, stream);
  }

  endReply(hasFailed: boolean): void {
    this.#owner.endReply(this, hasFailed);
  }

  onUnknownOutcome(sendError: () => void): void {
    if (this.usesData) this.#owner.onUnknownOutcome(this, sendError);
    else sendError();
  }
}
