/**
 * Chooses how the leading held commands of a `strict` connection run. Every choice keeps their order, so it affects only the cost.
 *
 * - Commands on the same key are a sequence (`key-batches.ts`), which costs what one atomic operation does.
 * - Commands on one key each are a group (`group-batches.ts`), which costs little more than running them in parallel.
 * - Others share a transaction (`transaction-batches.ts`), if they would wait for more fsyncs otherwise.
 * - Reads that begin with one such as DUMP share a read-only transaction.
 * - Otherwise the first runs alone.
 */
import type { Session } from '../execution/command-context.ts';
import { GroupBatches, mayGroup } from './group-batches.ts';
import type { HeldCommands } from './held-commands.ts';
import { isOnOneKey } from './held-exec.ts';
import { KeyBatches, SETS_MIN } from './key-batches.ts';
import type { Batch, BatchMember, PipelineEntry } from './pipeline-entry.ts';
import { TransactionBatches } from './transaction-batches.ts';

/** The serial fsyncs of a transaction with new keys (`src/docs/transactions.md`). */
const TRANSACTION_FSYNCS = 4;
/** For this many commands, a transaction takes about as much more CPU time than groups as an fsync lasts. */
const COMMANDS_PER_FSYNC = 8;
/** A run of this length gets the batch that suits it, whatever follows. */
const LONG_RUN_MIN = 32;

export class StrictBatches {
  readonly #session: Session;
  readonly #sequences: KeyBatches;
  readonly #groups: GroupBatches;
  readonly #transactions: TransactionBatches;

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#sequences = new KeyBatches(session, held);
    this.#groups = new GroupBatches(session, held);
    this.#transactions = new TransactionBatches(session, held);
  }

  select(held: readonly BatchMember[]): Batch {
    const sharing = this.#sharing(held);
    const run = upToLastWrite(sharing);
    if (run.length === 1 && isViewRead(run[0]!.entry)) {
      const reads = this.#small(leading(sharing, (entry) => entry.role === 'read' || isViewRead(entry)));
      if (reads.length > 1) return this.#transactions.select(reads);
    }
    const isLong = ({ length }: readonly BatchMember[]) => length >= Math.min(run.length, LONG_RUN_MIN);
    const sequence = sequenceIn(sharing);
    const onFirstKey = {
      members: sequence.length > 0 ? sequence : held.slice(0, 1),
      committer: this.#sequences,
    };
    if (isLong(onFirstKey.members)) return onFirstKey;
    const hasGroups = this.#groups.takeTurn();
    const group = hasGroups ? leading(run, mayGroup) : [];
    const fsyncsMax = TRANSACTION_FSYNCS + (hasGroups ? run.length / COMMANDS_PER_FSYNC : 0);
    if (!isLong(group) && fsyncsOf(run, hasGroups) > fsyncsMax) {
      const small = this.#small(run);
      return small.length > 1 ? this.#transactions.select(small) : onFirstKey;
    }
    if (group.length <= onFirstKey.members.length) return onFirstKey;
    return { members: upToLastWrite(group.slice(0, this.#groups.window)), committer: this.#groups };
  }

  /** A transaction copies or writes each value several times, which for a large one costs more than running alone. */
  #small(run: readonly BatchMember[]): readonly BatchMember[] {
    return leading(run, ({ hasKey, key }) => !hasKey || !this.#session.store.hasLargeRecord(key));
  }

  /** The leading commands whose quorums a batch satisfies. It always uses a majority, which a plain write with a small W must not need. */
  #sharing(held: readonly BatchMember[]): readonly BatchMember[] {
    const { host, store } = this.#session;
    const isEnough = host.service.mayBatch(store);
    const isNeeded = host.service.writesToMajority(store);
    if (isEnough && isNeeded) return held;
    return leading(held, (entry) => entry.command!.needsView || (isEnough && !isPlainWrite(entry)));
  }
}

/** The leading commands on one key, if a sequence of them pays. */
function sequenceIn(run: readonly BatchMember[]): readonly BatchMember[] {
  const first = run[0]?.entry;
  const onKey = leading(run, (entry) => entry.hasKey && !entry.command!.needsView && entry.hasKeyOf(first!));
  const setCount = onKey.filter(({ entry }) => isPlainWrite(entry)).length;
  return setCount >= SETS_MIN || onKey.some(({ entry }) => isAtomic(entry)) ? onKey : [];
}

/** Whether a command on one key is an atomic operation when it runs alone. */
function isAtomic(entry: PipelineEntry): boolean {
  return entry.command!.kind !== 'get' && !isPlainWrite(entry);
}

/** A read of one key that is a transaction when it runs alone, such as DUMP. */
function isViewRead({ command }: PipelineEntry): boolean {
  return command!.needsView && command!.kind === 'get' && command!.keys?.last === 1;
}

function isPlainWrite({ command, role }: PipelineEntry): boolean {
  return command!.kind === 'set' && role === 'keyed';
}

/** Reads behind the last write are cheaper outside a batch. The first command stays in any case. */
function upToLastWrite(run: readonly BatchMember[]): readonly BatchMember[] {
  const end = Math.max(1, run.findLastIndex(({ entry }) => entry.command!.kind !== 'get') + 1);
  return end < run.length ? run.slice(0, end) : run;
}

/** About how many fsyncs the commands wait for without a shared transaction. */
function fsyncsOf(run: readonly BatchMember[], hasGroups: boolean): number {
  let count = 0;
  let isGroupCounted = false;
  for (const { entry } of run) {
    const { kind, order, needsView } = entry.command!;
    const isGrouped = hasGroups && mayGroup(entry);
    isGroupCounted &&= isGrouped;
    if (kind === 'get' || order === 'publish' || isGroupCounted) continue;
    isGroupCounted = isGrouped;
    if (entry.queued !== undefined && isOnOneKey(entry.queued)) count += 2;
    else count += needsView || !entry.hasKey ? TRANSACTION_FSYNCS : isAtomic(entry) ? 2 : 1;
  }
  return count;
}

function leading(
  members: readonly BatchMember[],
  matches: (entry: PipelineEntry) => boolean,
): readonly BatchMember[] {
  const end = members.findIndex(({ entry }) => !matches(entry));
  return end < 0 ? members : members.slice(0, end);
}
