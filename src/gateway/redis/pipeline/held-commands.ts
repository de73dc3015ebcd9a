/**
 * The commands of one connection that wait for a batch. A *held* command is in flight, but has not begun, and does not block the parser.
 *
 * A rule (`strict-ordering.ts`, or `key-batches.ts` and `script-batches.ts` in `fenced` mode) puts commands in a line, and selects their batches.
 * A held command begins only when it is the first of its line, or together with the first, so nothing in a line overtakes anything else. A command that a batch has
 * definitely not run is held again, and later begins anew from its arguments.
 */
import { equalBytes } from '../../../base/bytes.ts';
import type { RequestArguments, RequestParser } from '../../../wire/resp/request-parser.ts';
import { refusalOf } from '../catalog/authorization.ts';
import { ABORTED, errorTextOf } from '../errors.ts';
import type { Session } from '../execution/command-context.ts';
import type { Runner } from '../execution/runner.ts';
import type { BatchMember, BatchRule, PipelineEntry } from './pipeline-entry.ts';
import { PIPELINE_DEPTH_MAX } from './pipeline-rule.ts';
import type { ReplyOrder } from './reply-order.ts';
import type { UnknownOutcomes } from './unknown-outcomes.ts';

/** The most request bytes that one connection keeps for batches, and so the most in one batch. Further commands stay in the parser. */
const REQUEST_BYTES_MAX = 1024 * 1024;

/** What the ordering of either mode works with. */
export interface OrderingParts {
  readonly session: Session;
  readonly held: HeldCommands;
  /** They outlast a change of the mode. */
  readonly unknown: UnknownOutcomes;
}

export class HeldCommands {
  readonly #session: Session;
  readonly #parser: RequestParser;
  readonly #replies: ReplyOrder;
  /** Held commands that are the first of their lines. */
  readonly #ready = new Set<BatchMember>();
  #heldCount = 0;
  #isScheduled = false;
  /** The request being delivered and the place of its key, while the next request is compared with it. */
  #current: RequestArguments | undefined;
  #keyAt = 0;
  readonly #hasCurrentKey = (next: RequestArguments): boolean => isSameAt(this.#keyAt, this.#current!, next);
  /** A closure in {@link offer} would make every command allocate a scope. */
  readonly #onMicrotask = (): void => this.#startReady();
  readonly #onTurn = (): void => this.#session.faults.run(this.#onMicrotask);
  /** The size of all members' requests. */
  bytes = 0;

  constructor(session: Session, parser: RequestParser, replies: ReplyOrder) {
    this.#session = session;
    this.#parser = parser;
    this.#replies = replies;
  }

  hasRoomFor(entry: PipelineEntry): boolean {
    return this.bytes + requestBytesOf(entry) <= REQUEST_BYTES_MAX;
  }

  /** Whether the next request has arrived and has the same argument at `keyAt`. That is only a hint that it is on the same key. */
  isFollowedOnKey(args: RequestArguments, keyAt: number): boolean {
    this.#current = args;
    this.#keyAt = keyAt;
    return this.#parser.isFollowedBy(1, this.#hasCurrentKey);
  }

  /** Whether the next `count` requests have arrived, and have the entry's command and key. */
  isRepeatedOnKey({ command, key }: PipelineEntry, count: number): boolean {
    return this.#parser.isFollowedBy(
      count,
      (next) =>
        next.count > 1 &&
        this.#session.commands.find(next.bytes, next.start(0), next.length(0)) === command &&
        equalBytes(key.key(), next.bytes.subarray(next.start(1), next.start(1) + next.length(1))),
    );
  }

  /** Takes over an admitted command in place of `begin`. It must be the last of its line. */
  hold(entry: PipelineEntry, args: RequestArguments, rule: BatchRule): void {
    entry.retainKey();
    const window = PIPELINE_DEPTH_MAX;
    entry.member = { entry, args: args.clone(), rule, isHeld: false, window, refusal: undefined };
    this.bytes += requestBytesOf(entry);
    this.#setHeld(entry.member, true);
    this.offer(entry);
  }

  /** Takes back the end of a batch, which has definitely not run. */
  holdAgain(members: readonly BatchMember[]): void {
    for (const member of members) this.#setHeld(member, true);
    this.offer(members[0]?.entry);
  }

  /** Call for every command, once it has left its line. @param next the command that may be the first of that line now. */
  onEnd(entry: PipelineEntry, next: PipelineEntry | undefined): void {
    if (entry.member !== undefined) {
      this.bytes -= requestBytesOf(entry);
      entry.member = undefined;
    }
    this.offer(next);
  }

  /** The command may have become the first of its line. Batches start in a microtask, so that the requests that have arrived join them first. */
  offer(entry: PipelineEntry | undefined): void {
    if (entry?.member?.isHeld === true && entry.member.rule.isFirst(entry)) this.#ready.add(entry.member);
    if (this.#isScheduled || this.#ready.size === 0) return;
    this.#isScheduled = true;
    Promise.resolve().then(this.#onMicrotask).catch(this.#session.faults.onFault);
  }

  /** The command can still take effect at any time, so those held behind it in the rule's line must never run. */
  abortBehind(entry: PipelineEntry, rule: BatchRule): void {
    const held: BatchMember[] = [];
    for (let each = rule.next(entry); each !== undefined; each = rule.next(each)) {
      if (each.member === undefined) continue;
      if (each.member.isHeld) held.push(each.member);
      // It is in the same batch, which may not have run it.
      else each.member.refusal ??= ABORTED;
    }
    for (const member of held) this.#setHeld(member, false);
    for (const member of held) refuse(member, ABORTED);
  }

  /** As for a request in the parser, the user's present rules apply, and nothing begins behind a dropped command. */
  isRefused(member: BatchMember): boolean {
    const { store } = this.#session;
    const { presence } = store.account;
    const { entry, args } = member;
    member.refusal ??= presence.hasDropped
      ? errorTextOf(presence.drop())
      : refusalOf(store.access, entry.command!, args, store.database);
    return member.refusal !== undefined;
  }

  /** @param runner undefined runs the command exactly as if it had never been held. */
  begin(member: BatchMember, runner: Runner | undefined): void {
    if (this.isRefused(member)) refuse(member, member.refusal!);
    else member.entry.invocation.begin(member.args, runner);
  }

  #setHeld(member: BatchMember, isHeld: boolean): void {
    member.isHeld = isHeld;
    this.#heldCount += isHeld ? 1 : -1;
    if (!isHeld) this.#ready.delete(member);
  }

  #startReady(): void {
    const { service } = this.#session.host;
    for (const first of this.#ready) {
      if ((service.isFull || service.isOverloaded) && !this.#takeTurn(first)) break;
      this.#ready.delete(first);
      this.#start(first);
    }
    this.#isScheduled = false;
  }

  /** Like a request in the parser, a batch on a busy node waits rather than be refused: for the connection's running commands, or else in the line for admission. */
  #takeTurn({ entry }: BatchMember): boolean {
    if (this.#replies.running > this.#heldCount) return false;
    const { admission } = this.#session.host.service;
    if (admission.admits(entry.command!.kind, 0, this.#onTurn)) return true;
    admission.join(entry.command!.kind, 0, this.#onTurn);
    return false;
  }

  #start(first: BatchMember): void {
    const { host, faults } = this.#session;
    const { members: batch, committer } = first.rule.select(heldFrom(first));
    for (const member of batch) {
      this.#setHeld(member, false);
      member.entry.startMs = host.clock.monotonicMs();
    }
    if (batch.length === 1) this.begin(first, undefined);
    else if (batch.length > 1) committer.commit(batch).catch(faults.onFault);
  }
}

/** The window after a batch in which only `count` commands succeeded. Beginning all the others again each time would take quadratic time. */
export function windowAfter(count: number): number {
  return Math.max(1, 2 * count);
}

export function requestBytesOf({ startOffset, endOffset, queued }: PipelineEntry): number {
  return endOffset - startOffset + (queued?.input.bytes ?? 0);
}

/** Ends a command that has had no effect. EXEC has its own form of such errors. */
export function refuse({ entry: { command, invocation }, args }: BatchMember, error: string): void {
  if (command!.abort === undefined) invocation.fail(error);
  else command!.abort(invocation, args, error);
}

function heldFrom(first: BatchMember): BatchMember[] {
  const members: BatchMember[] = [];
  let next: BatchMember | undefined = first;
  for (; next?.isHeld === true && members.length < first.window; next = first.rule.next(next.entry)?.member)
    members.push(next);
  return members;
}

function isSameAt(index: number, a: RequestArguments, b: RequestArguments): boolean {
  const length = a.length(index);
  if (b.count <= index || b.length(index) !== length) return false;
  const aStart = a.start(index);
  const bStart = b.start(index);
  // Keys tend to differ at their ends.
  for (let i = length - 1; i >= 0; i--) if (a.bytes[aStart + i] !== b.bytes[bStart + i]) return false;
  return true;
}
