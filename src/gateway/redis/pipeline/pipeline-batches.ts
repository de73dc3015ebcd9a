/**
 * Runs the pipelined commands of one connection on one key as batches. A batch is one atomic operation (`execution/key-sequence.ts`), so its
 * commands share a consensus round and a record.
 *
 * `pipeline-order.ts` links the commands in flight on a key into a chain. A *held* command is in a chain, but has not begun. It begins only
 * when it is the first of its chain, or together with the first, so nothing on a key overtakes anything else. A command that a batch has
 * definitely not run is held again, and later begins anew from its arguments.
 */
import { KvError } from '../../../base/errors.js';
import type { RequestArguments, RequestParser } from '../../../wire/resp/request-parser.js';
import { refusalOf } from '../catalog/authorization.js';
import { ABORTED, CLOSED } from '../errors.js';
import type { Session } from '../execution/command-context.js';
import { KeySequence } from '../execution/key-sequence.js';
import { OperationRunner } from '../execution/operation-runner.js';
import type { Runner } from '../execution/runner.js';
import type { BatchMember, PipelineEntry } from './pipeline-entry.js';
import { mayBeBatched, PIPELINE_DEPTH_MAX } from './pipeline-rule.js';
import type { ReplyOrder } from './reply-order.js';

/** The most request bytes that one connection keeps for batches, and so the most in one batch. Further commands stay in the parser. */
export const REQUEST_BYTES_MAX = 1024 * 1024;
/** A batch ends before its results exceed this. The largest value fits. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;

export class PipelineBatches {
  readonly #session: Session;
  readonly #parser: RequestParser;
  readonly #order: ReplyOrder;
  /** Held commands that are the first of their chains. */
  readonly #ready = new Set<BatchMember>();
  #heldCount = 0;
  #isScheduled = false;
  /** The request being delivered, while the next one is compared with it. */
  #current: RequestArguments | undefined;
  readonly #hasCurrentKey = (next: RequestArguments): boolean => haveSameKey(this.#current!, next);
  /** A closure in {@link #offer} would make every command allocate a scope. */
  readonly #onMicrotask = (): void => this.#startReady();
  /** The size of all members' requests. */
  bytes = 0;

  constructor(session: Session, parser: RequestParser, order: ReplyOrder) {
    this.#session = session;
    this.#parser = parser;
    this.#order = order;
  }

  /** Whether a command that could start now should be held instead, because the next request has arrived and names its key. */
  shouldLead(entry: PipelineEntry, args: RequestArguments): boolean {
    if (entry.command!.batching !== 'leads' || entry.endOffset >= entry.receivedOffset) return false;
    if (!mayBeBatched(entry.role)) return false;
    this.#current = args;
    return this.#parser.isFollowedBy(1, this.#hasCurrentKey) && this.#hasRoomFor(entry);
  }

  /** Whether a command should be held behind `last`, which is the last of its key's chain. */
  shouldFollow(entry: PipelineEntry, last: PipelineEntry): boolean {
    const { batching } = entry.command!;
    const isWanted = batching === 'joins' ? last.member?.isHeld === true : batching === 'leads';
    return isWanted && this.#hasRoomFor(entry);
  }

  /** Takes over an admitted command in place of `begin`. */
  hold(entry: PipelineEntry, args: RequestArguments): void {
    entry.retainKey();
    entry.member = { entry, args: args.clone(), isHeld: false, window: PIPELINE_DEPTH_MAX };
    this.bytes += requestBytesOf(entry);
    this.#setHeld(entry.member, true);
    this.#offer(entry);
  }

  /** Call for every command, once it has left its chain. @param next its successor there. */
  onEnd(entry: PipelineEntry, next: PipelineEntry | undefined): void {
    if (entry.member !== undefined) {
      this.bytes -= requestBytesOf(entry);
      entry.member = undefined;
    }
    this.#offer(next);
  }

  /** The command can still take effect at any time, so those held behind it must never run. */
  abortBehind(entry: PipelineEntry): void {
    const held: BatchMember[] = [];
    for (let each = entry.laterOnKey; each !== undefined; each = each.laterOnKey)
      if (each.member?.isHeld === true) held.push(each.member);
    for (const member of held) this.#setHeld(member, false);
    for (const member of held) member.entry.invocation.fail(ABORTED);
  }

  #hasRoomFor(entry: PipelineEntry): boolean {
    const { host, store } = this.#session;
    return this.bytes + requestBytesOf(entry) <= REQUEST_BYTES_MAX && host.service.mayBatch(store);
  }

  #setHeld(member: BatchMember, isHeld: boolean): void {
    member.isHeld = isHeld;
    this.#heldCount += isHeld ? 1 : -1;
    if (!isHeld) this.#ready.delete(member);
  }

  /** Batches start in a microtask, so that the other requests that have arrived can join them first. */
  #offer(entry: PipelineEntry | undefined): void {
    if (entry?.member?.isHeld === true && entry.earlierOnKey === undefined) this.#ready.add(entry.member);
    if (this.#isScheduled || this.#ready.size === 0) return;
    this.#isScheduled = true;
    Promise.resolve().then(this.#onMicrotask).catch(this.#session.faults.onFault);
  }

  #startReady(): void {
    const { service } = this.#session.host;
    for (const first of this.#ready) {
      // Like a request in the parser, a batch waits for the connection's running commands rather than be refused.
      if (this.#order.running > this.#heldCount && (service.isFull || service.isOverloaded)) break;
      this.#start(first);
    }
    this.#isScheduled = false;
  }

  #start(first: BatchMember): void {
    const members = batchFrom(first);
    for (const member of members) this.#setHeld(member, false);
    if (members.length === 1) return this.#begin(first, undefined);
    const sequence = new KeySequence();
    const runner = new OperationRunner(this.#session, sequence);
    // The others have failed already, for example on a syntax error.
    const collected = members.filter((member) => {
      const before = sequence.length;
      this.#begin(member, runner);
      return sequence.length > before;
    });
    if (collected.length > 0) this.#commit(sequence, collected).catch(this.#session.faults.onFault);
  }

  /** @param runner undefined runs the command exactly as if it had never been held. */
  #begin({ entry, args }: BatchMember, runner: Runner | undefined): void {
    const { host, store, outbox } = this.#session;
    entry.startMs = host.clock.monotonicMs();
    // As for a request in the parser, the user's present rules apply, and nothing begins on a closed connection.
    const refusal = outbox.isOpen ? refusalOf(store.access, entry.command!, args, store.database) : CLOSED;
    if (refusal === undefined) entry.invocation.begin(args, runner);
    else entry.invocation.fail(refusal);
  }

  async #commit(sequence: KeySequence, members: readonly BatchMember[]): Promise<void> {
    const key = members[0]!.entry.key.key();
    this.#session.store.replyIndex = members[0]!.entry.replyIndex;
    let answered = 0;
    let window = 1;
    try {
      answered = await sequence.commitLeading(this.#session.store, key, ANSWER_BYTES_MAX);
      // Beginning all the others again after each short batch would take quadratic time.
      window = Math.max(1, 2 * answered);
    } catch (error) {
      answered = failuresOf(error, members.length);
      sequence.failLeading(answered, error);
    }
    const rest = members.slice(answered);
    if (rest.length === 0) return;
    rest[0]!.window = window;
    for (const member of rest) this.#setHeld(member, true);
    this.#offer(rest[0]!.entry);
  }
}

/**
 * How many commands of a failed batch get its error. A definite error may be due to any one of them, so the first runs again alone,
 * unless it has used up its time.
 */
function failuresOf(error: unknown, count: number): number {
  if (!(error instanceof KvError && error.definite)) return count;
  return error.code === 'QUORUM_TIMEOUT' ? 1 : 0;
}

function batchFrom(first: BatchMember): BatchMember[] {
  const members: BatchMember[] = [];
  let next: BatchMember | undefined = first;
  for (; next?.isHeld === true && members.length < first.window; next = next.entry.laterOnKey?.member)
    members.push(next);
  return members;
}

export function requestBytesOf({ startOffset, endOffset }: PipelineEntry): number {
  return endOffset - startOffset;
}

/** Compares the first arguments, which is only a hint that the second request is on the key of the first. */
function haveSameKey(a: RequestArguments, b: RequestArguments): boolean {
  const length = a.length(1);
  if (b.count < 2 || b.length(1) !== length) return false;
  const aStart = a.start(1);
  const bStart = b.start(1);
  // Keys tend to differ at their ends.
  for (let i = length - 1; i >= 0; i--) if (a.bytes[aStart + i] !== b.bytes[bStart + i]) return false;
  return true;
}
