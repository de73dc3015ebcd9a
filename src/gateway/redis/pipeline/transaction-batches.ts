/**
 * Runs held commands (`held-commands.ts`) as one transaction (`execution/command-list.ts`). Each keeps its own reply and limits, and the
 * transaction may end after any of them.
 */
import { REQUEST_TIMEOUT_MS_MAX, TRANSACTION_KEYS_MAX } from '../../../base/limits.ts';
import { keyIndexes, type ScriptCall } from '../catalog/command.ts';
import { type BufferedReply, replyOfBuffered } from '../execution/buffered-exchange.ts';
import type { Session } from '../execution/command-context.ts';
import { PIPELINED_BYTES_MAX, runList } from '../execution/command-list.ts';
import { transactCounted } from '../execution/counted-transaction.ts';
import { listProgram } from '../execution/list-program.ts';
import type { Prepared } from '../execution/preparation.ts';
import { isDropped, isRefusal } from '../execution/refusal.ts';
import { type HeldCommands, requestBytesOf, windowAfter } from './held-commands.ts';
import type { Batch, BatchMember, Committer } from './pipeline-entry.ts';

/** Leaves room for undeclared keys. */
const DECLARED_KEYS_MAX = TRANSACTION_KEYS_MAX / 4;

export class TransactionBatches implements Committer {
  readonly #session: Session;
  readonly #held: HeldCommands;
  readonly #prepared = new WeakMap<BatchMember, Prepared | 'pending'>();

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#held = held;
  }

  select(held: readonly BatchMember[]): Batch {
    let count = 0;
    let keyCount = 0;
    let bytes = 0;
    for (const member of held) {
      const keys = this.#held.isRefused(member) ? undefined : this.#keysOf(member);
      if (keys === 'pending') return { members: held.slice(0, count), committer: this };
      if (keys === undefined) break;
      keyCount += keys.length;
      bytes += requestBytesOf(member.entry);
      if (keyCount > DECLARED_KEYS_MAX || bytes > PIPELINED_BYTES_MAX) break;
      count++;
    }
    return { members: held.slice(0, Math.max(1, count)), committer: this };
  }

  async commit(batch: readonly BatchMember[]): Promise<void> {
    let replies: readonly BufferedReply[] = [];
    let window: number;
    try {
      replies = await this.#transact(batch);
      // After a short batch, the next locks fewer keys in vain.
      window = windowAfter(replies.length);
    } catch (error) {
      if (!isRefusal(this.#session, error)) {
        const failed = isDropped(this.#session, error) ? batch.slice(0, 1) : batch;
        this.#held.holdAgain(batch.slice(failed.length));
        for (const { entry } of failed) entry.invocation.failWith(error);
        return;
      }
      // A refusal may be due to any one command, so each runs again alone. Halves find one that is too large sooner, but would repeat a long script.
      const mayHalve = error.code === 'TOO_LARGE' && this.#scriptIn(batch) === undefined;
      window = mayHalve ? batch.length >> 1 : 1;
    }
    const rest = batch.slice(replies.length);
    for (const member of rest) member.window = window;
    this.#held.holdAgain(rest);
    for (const [i, reply] of replies.entries()) batch[i]!.entry.invocation.reply(replyOfBuffered(reply));
  }

  /** The declared keys. @returns undefined if the command must run alone, and `pending` while its script is being fetched or compiled. */
  #keysOf(member: BatchMember): readonly Uint8Array[] | 'pending' | undefined {
    const { entry, args } = member;
    if (entry.command!.prepare === undefined)
      return keyIndexes(entry.command!, args).map((i) => args.view(i));
    const prepared = this.#prepare(member);
    return prepared === 'pending' ? prepared : prepared.writableKeys;
  }

  #prepare(script: BatchMember): Prepared | 'pending' {
    const { entry, args } = script;
    const command = entry.command!;
    const prepared = this.#prepared.get(script) ?? command.prepare!(entry.invocation, args);
    if (typeof prepared === 'function') {
      this.#prepared.set(script, prepared);
      entry.command = { ...command, begin: prepared };
      return prepared;
    }
    if (prepared === 'pending') return prepared;
    this.#prepared.set(script, 'pending');
    prepared
      .then((rest) => {
        this.#prepared.set(script, rest);
        this.#held.offer(entry);
      })
      .catch(this.#session.faults.onFault);
    return 'pending';
  }

  #scriptIn(batch: readonly BatchMember[]): ScriptCall | undefined {
    const first = batch.find((member) => this.#prepared.has(member));
    return first && (this.#prepared.get(first) as Prepared).script;
  }

  async #transact(batch: readonly BatchMember[]): Promise<readonly BufferedReply[]> {
    const session = this.#session;
    const context = batch[0]!.entry.invocation.callContext();
    const { database } = context;
    const commands = batch.map(({ entry, args }) => ({ command: entry.command!, args, database }));
    const list = { commands, isPipelined: true };
    const replies = await transactCounted(
      session,
      {
        keys: batch.flatMap((member) => this.#keysOf(member) as readonly Uint8Array[]),
        timeoutMs: REQUEST_TIMEOUT_MS_MAX,
        script: this.#scriptIn(batch),
        staysSmall: true,
        publishes: commands.some(({ command }) => command.order === 'publish'),
        program: listProgram(session, list, database),
        run: (view) => runList(session, view, list),
      },
      context,
    );
    return replies!;
  }
}
