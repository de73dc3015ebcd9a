/**
 * Runs held commands (`held-commands.ts`) as one transaction (`execution/command-list.ts`). Each keeps its own reply and limits, and the
 * transaction may end after any of them.
 *
 * An EXEC (`held-exec.ts`) adds all its commands, and the transaction never ends among those. One with watched keys can only be the first,
 * because the transaction checks its watches before any of its writes.
 */
import { isHeldError, KvError } from '../../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX, TRANSACTION_KEYS_MAX } from '../../../base/limits.ts';
import type { Watch } from '../../../ops/sequence.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { refusalOf } from '../catalog/authorization.ts';
import { keyIndexes } from '../catalog/command.ts';
import { areAllRead } from '../clients/transaction.ts';
import { CHANGED } from '../commands/exec.ts';
import { errorTextOf } from '../errors.ts';
import { type BufferedReply, replyOfBuffered } from '../execution/buffered-exchange.ts';
import type { RunnableCommand, Session } from '../execution/command-context.ts';
import { type ListedCommand, PIPELINED_BYTES_MAX, runList } from '../execution/command-list.ts';
import { transactCounted } from '../execution/counted-transaction.ts';
import { listProgram } from '../execution/list-program.ts';
import type { Prepared } from '../execution/preparation.ts';
import { isDropped, isRefusal } from '../execution/refusal.ts';
import type { Reply } from '../replies.ts';
import { type HeldCommands, refuse, requestBytesOf, windowAfter } from './held-commands.ts';
import type { Batch, BatchMember, Committer, PipelineEntry } from './pipeline-entry.ts';

/** Leaves room for undeclared keys. */
const DECLARED_KEYS_MAX = TRANSACTION_KEYS_MAX / 4;

/** One command on the view: a request, or a part of an EXEC. */
interface Step {
  readonly command: RunnableCommand;
  readonly args: RequestArguments;
}

export class TransactionBatches implements Committer {
  readonly #session: Session;
  readonly #held: HeldCommands;
  /** By the arguments of each script. */
  readonly #prepared = new WeakMap<RequestArguments, Prepared | 'pending'>();

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#held = held;
  }

  select(held: readonly BatchMember[]): Batch {
    let count = 0;
    let keyCount = 0;
    let bytes = 0;
    for (const member of held) {
      const keys = this.#mayShare(member, count === 0) ? this.#keysOf(member) : undefined;
      if (keys === 'pending') return { members: held.slice(0, count), committer: this };
      if (keys === undefined) break;
      keyCount += keys.length + (member.entry.queued?.watched.size ?? 0);
      bytes += requestBytesOf(member.entry);
      if (keyCount > DECLARED_KEYS_MAX || bytes > PIPELINED_BYTES_MAX) break;
      count++;
    }
    return { members: held.slice(0, Math.max(1, count)), committer: this };
  }

  async commit(batch: readonly BatchMember[]): Promise<void> {
    let replies: readonly Reply[] = [];
    let window: number;
    try {
      const buffered = await this.#transact(batch);
      replies = buffered === undefined ? [CHANGED] : repliesOf(batch, buffered);
      // After a short batch, the next locks fewer keys in vain.
      window = buffered === undefined ? batch[0]!.window : windowAfter(replies.length);
    } catch (error) {
      // It has met a key that stays locked, which some of its commands may not need.
      const hasGivenWay = error instanceof KvError && error.definite && isHeldError(error);
      if (!hasGivenWay && !isRefusal(this.#session, error)) return this.#fail(batch, error);
      // A refusal may be due to any one command, so each runs again alone. Halves find one that is too large sooner, but would repeat a long script.
      const hasScript = batch.flatMap(stepsOf).some(({ args }) => this.#prepared.has(args));
      window = (error as KvError).code === 'TOO_LARGE' && !hasScript ? batch.length >> 1 : 1;
    }
    const rest = batch.slice(replies.length);
    for (const member of rest) member.window = window;
    this.#held.holdAgain(rest);
    for (const [i, reply] of replies.entries()) batch[i]!.entry.invocation.reply(reply);
  }

  #fail(batch: readonly BatchMember[], error: unknown): void {
    const failed = isDropped(this.#session, error) ? batch.slice(0, 1) : batch;
    this.#held.holdAgain(batch.slice(failed.length));
    for (const member of failed) {
      if (error instanceof KvError && error.definite) refuse(member, errorTextOf(error));
      else member.entry.invocation.failWith(error);
    }
  }

  #mayShare(member: BatchMember, isFirst: boolean): boolean {
    if (this.#held.isRefused(member)) return false;
    const { queued } = member.entry;
    if (queued === undefined) return true;
    const { access, database } = this.#session.store;
    if (queued.watched.size > 0 && !(isFirst && areAllRead(queued.watched))) return false;
    return queued.commands.every(
      ({ command, args }) => refusalOf(access, command, args, database, true) === undefined,
    );
  }

  /** The declared keys. @returns undefined if the request must run alone, and `pending` while a script is being fetched or compiled. */
  #keysOf(member: BatchMember): readonly Uint8Array[] | 'pending' | undefined {
    const keys: Uint8Array[] = [];
    for (const step of stepsOf(member)) {
      const { command, args } = step;
      const prepared = command.prepare === undefined ? undefined : this.#prepare(member.entry, step);
      if (prepared === 'pending') return prepared;
      const own = prepared ? prepared.writableKeys : keyIndexes(command, args).map((i) => args.view(i));
      if (own === undefined) return undefined;
      for (const key of own) keys.push(key);
    }
    return keys;
  }

  #prepare(entry: PipelineEntry, { command, args }: Step): Prepared | 'pending' {
    const prepared = this.#prepared.get(args) ?? command.prepare!(entry.invocation, args);
    if (typeof prepared === 'function') {
      this.#prepared.set(args, prepared);
      if (entry.queued === undefined) entry.command = { ...command, begin: prepared };
      return prepared;
    }
    if (prepared === 'pending') return prepared;
    this.#prepared.set(args, 'pending');
    prepared
      .then((rest) => {
        this.#prepared.set(args, rest);
        this.#held.offer(entry);
      })
      .catch(this.#session.faults.onFault);
    return 'pending';
  }

  #listed({ entry, args }: BatchMember, database: number): ListedCommand[] {
    const queued = entry.queued?.commands;
    if (queued === undefined) return [{ command: entry.command!, args, database }];
    return queued.map(({ command, args }, i) => {
      const begin = this.#prepared.get(args) as Prepared | undefined;
      const inExec = i === queued.length - 1 ? 'last' : 'inner';
      return { command: begin === undefined ? command : { ...command, begin }, args, database, inExec };
    });
  }

  /** @returns undefined if a watched key has changed. */
  #transact(batch: readonly BatchMember[]): Promise<readonly BufferedReply[] | undefined> {
    const session = this.#session;
    const { invocation, queued } = batch[0]!.entry;
    const context = invocation.callContext();
    const { database } = context;
    const commands = batch.flatMap((member) => this.#listed(member, database));
    const list = { commands, isPipelined: true };
    return transactCounted(
      session,
      {
        keys: batch.flatMap((member) => this.#keysOf(member) as readonly Uint8Array[]),
        watched: queued?.watched as ReadonlyMap<string, Watch> | undefined,
        timeoutMs: REQUEST_TIMEOUT_MS_MAX,
        script: commands.map(({ command }) => (command.begin as Prepared).script).find(Boolean),
        isReadOnly: batch.every(({ entry }) => entry.queued === undefined && entry.command!.kind === 'get'),
        staysSmall: true,
        publishes: commands.some(({ command }) => command.order === 'publish'),
        program: listProgram(session, list, database),
        run: (view) => runList(session, view, list),
      },
      context,
    );
  }
}

function stepsOf({ entry, args }: BatchMember): readonly Step[] {
  return entry.queued?.commands ?? [{ command: entry.command!, args }];
}

/** For the requests that have run. */
function repliesOf(batch: readonly BatchMember[], buffered: readonly BufferedReply[]): Reply[] {
  const replies: Reply[] = [];
  for (let at = 0; at < buffered.length;) {
    const count = batch[replies.length]!.entry.queued?.commands.length;
    replies.push(
      count === undefined ? replyOfBuffered(buffered[at]!) : arrayOf(buffered.slice(at, at + count)),
    );
    at += count ?? 1;
  }
  return replies;
}

function arrayOf(replies: readonly BufferedReply[]): Reply {
  return (writer) => {
    writer.array(replies.length);
    for (const { bytes } of replies) writer.ownedRaw(bytes);
  };
}
