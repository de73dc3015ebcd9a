/**
 * Runs held commands (`held-commands.ts`) as a group (`src/docs/groups.md`). The command behind the group's prefix runs alone, and the rest is
 * held again. A connection whose groups keep ending early makes them smaller, and then does without them for a while.
 */
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { Executed } from '../../../service/execution/executor.ts';
import type { Group } from '../../../service/groups/group.ts';
import { PromiseResponder } from '../../../service/session.ts';
import type { CommandContext, Session } from '../execution/command-context.ts';
import type { KeyWrites } from '../execution/key-writes.ts';
import { OperationRunner } from '../execution/operation-runner.ts';
import { type HeldCommands, windowAfter } from './held-commands.ts';
import type { BatchMember, Committer, PipelineEntry } from './pipeline-entry.ts';
import { PIPELINE_DEPTH_MAX } from './pipeline-rule.ts';

/** A group that ends early after fewer commands is a *miss*. */
const USEFUL_PREFIX_MIN = 4;
const WINDOW_MIN = 16;
/** After this many misses in a row, a batch does without a group. Each further miss doubles the number of such batches. */
const MISSES_MAX = 2;
const SKIPS_MAX = 32;

export class GroupBatches implements Committer {
  /** The most commands in the next group. Keys behind its prefix are held in vain, and end the groups of other connections. */
  window = PIPELINE_DEPTH_MAX;
  readonly #session: Session;
  readonly #held: HeldCommands;
  #runner: GroupRunner | undefined;
  #misses = 0;
  #skips = 0;

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#held = held;
  }

  /** Whether the next batch should be a group if it can. Call it once for each batch. */
  takeTurn(): boolean {
    if (this.#skips === 0) return this.#session.store.canGroup;
    this.#skips--;
    return false;
  }

  async commit(batch: readonly BatchMember[]): Promise<void> {
    this.#runner ??= new GroupRunner(this.#session);
    const runner = this.#runner;
    const { group } = runner;
    // A command that adds no item has failed already, for example on a syntax error, unless the group has declined it.
    const added: BatchMember[] = [];
    let count = 0;
    for (const member of batch) {
      runner.entry = member.entry;
      runner.isDeclined = false;
      this.#held.begin(member, runner);
      if (runner.isDeclined) break;
      if (group.size > added.length) added.push(member);
      count++;
    }
    const onEnd = (taken: number) => this.#onEnd(taken, added.slice(taken).concat(batch.slice(count)));
    if (added.length === 0) onEnd(0);
    else group.run(onEnd);
  }

  #onEnd(taken: number, rest: readonly BatchMember[]): void {
    const isCut = rest.length > 0;
    this.window = Math.min(
      PIPELINE_DEPTH_MAX,
      isCut ? Math.max(WINDOW_MIN, windowAfter(taken)) : 2 * this.window,
    );
    this.#misses = isCut && taken < USEFUL_PREFIX_MIN ? this.#misses + 1 : 0;
    if (this.#misses >= MISSES_MAX) this.#skips = Math.min(SKIPS_MAX, 2 ** (this.#misses - MISSES_MAX));
    else if (isCut) rest[0]!.window = 1;
    this.#held.holdAgain(rest);
  }
}

/** Whether a group is likely to take the command. */
export function mayGroup({ command, hasKey }: PipelineEntry): boolean {
  return hasKey && !command!.needsView;
}

/** Adds the action of a command to the group. If the group declines it, the command stops without a reply, and later begins anew. */
class GroupRunner extends OperationRunner {
  readonly group: Group;
  /** That of the command which is beginning. */
  entry!: PipelineEntry;
  isDeclined = false;

  constructor(session: Session) {
    super(session);
    this.group = session.store.newGroup();
  }

  override get(): void {
    this.isDeclined = !this.group.get(this.entry.key, this.entry.runner);
  }

  override put(
    _context: CommandContext,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
  ): void {
    const { key, runner } = this.entry;
    this.isDeclined = value === undefined || !this.group.put(key, value, start, length, expiryMs, runner);
  }

  /** DEL, UNLINK or MSET with one key. */
  override writeKeys(context: CommandContext, { writes, replyOf }: KeyWrites): void {
    const { value } = writes[0]!;
    const responder = new PromiseResponder(this.entry.terms, (error) => context.failWith(error));
    responder.onWritten = (_token, _time, _node, existed) => context.reply(replyOf(Number(existed)));
    const { key } = this.entry;
    this.isDeclined = !(value === undefined
      ? this.group.delete(key, responder)
      : this.group.put(key, value, 0, value.length, 0, responder));
  }

  protected override execute<O extends Operation>(
    context: CommandContext,
    _key: Uint8Array,
    operation: O,
  ): Promise<Executed<ResultOf<O>>> {
    const executing = this.group.execute(this.entry.key, operation, context.callContext());
    this.isDeclined = executing === undefined;
    return executing ?? new Promise(() => {});
  }
}
