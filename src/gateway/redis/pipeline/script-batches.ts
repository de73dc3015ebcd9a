/**
 * Runs the consecutive writing scripts of one connection as batches. A batch is one transaction (`execution/command-list.ts`).
 *
 * While all commands in flight are scripts of this queue, the next script is *held* at its end instead of waiting in the parser. It begins
 * when all before it have ended, or together with them. No other command starts until every held script has ended.
 *
 * A script with one declared key is held only behind one with the same key, because a long run of others is faster in parallel.
 */
import { equalBytes } from '../../../base/bytes.js';
import { KvError } from '../../../base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX, TRANSACTION_KEYS_MAX } from '../../../base/limits.js';
import type { RequestArguments, RequestParser } from '../../../wire/resp/request-parser.js';
import { refusalOf } from '../catalog/authorization.js';
import { ABORTED, CLOSED, errorTextOf } from '../errors.js';
import { type BufferedReply, replyOfBuffered } from '../execution/buffered-exchange.js';
import type { Session } from '../execution/command-context.js';
import { PIPELINED_BYTES_MAX, runList } from '../execution/command-list.js';
import { listProgram } from '../execution/list-program.js';
import { transactCounted } from '../execution/operation-runner.js';
import type { Prepared } from '../execution/preparation.js';
import { REQUEST_BYTES_MAX, requestBytesOf } from './pipeline-batches.js';
import type { PipelineEntry } from './pipeline-entry.js';
import type { Decision, PipelineOrder } from './pipeline-order.js';
import { PIPELINE_DEPTH_MAX } from './pipeline-rule.js';

/** Leaves room for undeclared keys. */
const DECLARED_KEYS_MAX = TRANSACTION_KEYS_MAX / 4;

interface HeldScript {
  readonly entry: PipelineEntry;
  readonly args: RequestArguments;
  /** The most scripts in a batch that begins with this one. */
  window: number;
  prepared?: Prepared | 'pending';
  /** Set once the user may no longer run it, or the connection has closed. */
  refusal?: string | undefined;
}

export class ScriptBatches {
  /** The scripts of the queue that have not ended, in order. */
  readonly entries: PipelineEntry[] = [];
  /** The size of the held scripts' requests, until they end. */
  bytes = 0;
  readonly #session: Session;
  readonly #parser: RequestParser;
  readonly #order: PipelineOrder<PipelineEntry>;
  /** The last of {@link entries}, which have not begun. */
  readonly #waiting: HeldScript[] = [];
  /** The first of {@link entries}, if it began without being held. */
  #unheld: PipelineEntry | undefined;
  #isScheduled = false;

  constructor(session: Session, parser: RequestParser, order: PipelineOrder<PipelineEntry>) {
    this.#session = session;
    this.#parser = parser;
    this.#order = order;
  }

  /** Takes the place of {@link PipelineOrder.admit} while the queue is not empty. */
  admit(entry: PipelineEntry): Decision {
    const last = this.entries.at(-1)!;
    const isWanted =
      entry.command!.batching === 'script' &&
      this.#order.running === this.entries.length &&
      (!entry.hasKey || (last.hasKey && last.hasKeyOf(entry))) &&
      this.#hasRoomFor(entry);
    if (isWanted) return this.#order.admitBehindAll(entry);
    return this.bytes > 0 ? 'wait' : this.#order.admit(entry);
  }

  /** Takes over an admitted script in place of `begin`. */
  add(entry: PipelineEntry, args: RequestArguments, decision: Decision): void {
    const isFirst = this.#order.running === 1;
    if (decision === 'follow' || (isFirst && this.#shouldLead(entry, args))) {
      entry.retainKey();
      this.entries.push(entry);
      this.bytes += requestBytesOf(entry);
      this.#waiting.push({ entry, args: args.clone(), window: PIPELINE_DEPTH_MAX });
      return this.#schedule();
    }
    if (isFirst) {
      this.entries.push(entry);
      this.#unheld = entry;
    }
    entry.invocation.begin(args);
  }

  onEnd(entry: PipelineEntry): void {
    const index = this.entries.indexOf(entry);
    if (index < 0) return;
    this.entries.splice(index, 1);
    if (entry === this.#unheld) this.#unheld = undefined;
    else this.bytes -= requestBytesOf(entry);
    this.#schedule();
  }

  /** A command in flight can still take effect at any time, so the scripts behind it must never run. */
  abortWaiting(): void {
    if (this.bytes === 0) return;
    this.#order.endRun();
    for (const { entry } of this.#waiting.splice(0)) entry.invocation.fail(ABORTED);
  }

  /** Whether a request that may join the script has arrived. */
  #shouldLead(entry: PipelineEntry, args: RequestArguments): boolean {
    if (entry.endOffset >= entry.receivedOffset || !this.#hasRoomFor(entry)) return false;
    if (!entry.hasKey) return true;
    const { first } = entry.command!.keys!;
    return this.#parser.isFollowedBy(
      1,
      (next) => next.count > first && equalBytes(next.view(first), args.view(first)),
    );
  }

  #hasRoomFor(entry: PipelineEntry): boolean {
    return this.bytes + requestBytesOf(entry) <= REQUEST_BYTES_MAX;
  }

  #mayStart(): boolean {
    return this.#waiting.length > 0 && this.#waiting.length === this.entries.length;
  }

  /** A batch starts in a microtask, so that the other requests that have arrived can join it first. */
  #schedule(): void {
    if (this.#isScheduled || !this.#mayStart()) return;
    this.#isScheduled = true;
    Promise.resolve()
      .then(() => this.#start())
      .catch(this.#session.faults.onFault);
  }

  async #start(): Promise<void> {
    this.#isScheduled = false;
    if (!this.#mayStart()) return;
    const { count, keys } = this.#nextBatch();
    if (this.#waiting[0]!.prepared === 'pending') return;
    const batch = this.#waiting.splice(0, Math.max(1, count));
    const startMs = this.#session.host.clock.monotonicMs();
    for (const { entry } of batch) entry.startMs = startMs;
    if (count > 1) return this.#commit(batch, keys);
    const { entry, args, refusal } = batch[0]!;
    if (refusal === undefined) entry.invocation.begin(args);
    else entry.invocation.fail(refusal);
  }

  /** How many of the waiting scripts can run together, and their keys. */
  #nextBatch(): { count: number; keys: Uint8Array[] } {
    const keys: Uint8Array[] = [];
    let count = 0;
    let bytes = 0;
    for (const script of this.#waiting.slice(0, this.#waiting[0]!.window)) {
      const own = this.#prepare(script)?.writableKeys;
      bytes += requestBytesOf(script.entry);
      if (own === undefined || keys.length + own.length > DECLARED_KEYS_MAX || bytes > PIPELINED_BYTES_MAX)
        break;
      keys.push(...own);
      count++;
    }
    return { count, keys };
  }

  /** @returns undefined if the script is refused, or is still being fetched or compiled. */
  #prepare(script: HeldScript): Prepared | undefined {
    const { store, outbox, faults } = this.#session;
    const { entry, args } = script;
    const command = entry.command!;
    script.refusal ??= outbox.isOpen ? refusalOf(store.access, command, args, store.database) : CLOSED;
    if (script.refusal !== undefined) return undefined;
    if (script.prepared === undefined) {
      const prepared = command.prepare!(entry.invocation, args);
      script.prepared = typeof prepared === 'function' ? prepared : 'pending';
      if (typeof prepared !== 'function')
        prepared
          .then((rest) => {
            script.prepared = rest;
            this.#schedule();
          })
          .catch(faults.onFault);
    }
    if (script.prepared === 'pending') return undefined;
    entry.command = { ...command, begin: script.prepared };
    return script.prepared;
  }

  async #commit(batch: readonly HeldScript[], keys: readonly Uint8Array[]): Promise<void> {
    let replies: readonly BufferedReply[] = [];
    try {
      replies = await this.#transact(batch, keys);
    } catch (error) {
      if (!(error instanceof KvError && error.definite)) {
        for (const { entry } of batch) entry.invocation.fail(errorTextOf(error));
        return;
      }
    }
    const rest = batch.slice(replies.length);
    // A definite error may be due to any one script, so each runs again alone. After a short batch, the next locks fewer keys in vain.
    for (const script of rest) script.window = Math.max(1, 2 * replies.length);
    this.#waiting.unshift(...rest);
    for (const [i, reply] of replies.entries()) batch[i]!.entry.invocation.reply(replyOfBuffered(reply));
    this.#schedule();
  }

  async #transact(
    batch: readonly HeldScript[],
    keys: readonly Uint8Array[],
  ): Promise<readonly BufferedReply[]> {
    const session = this.#session;
    const { database } = session.store;
    const commands = batch.map(({ entry, args }) => ({ command: entry.command!, args, database }));
    const list = { commands, isPipelined: true };
    session.store.replyIndex = batch[0]!.entry.replyIndex;
    const replies = await transactCounted(session, {
      keys,
      timeoutMs: REQUEST_TIMEOUT_MS_MAX,
      program: listProgram(session, list),
      run: (view) => runList(session, view, list),
    });
    return replies!;
  }
}
