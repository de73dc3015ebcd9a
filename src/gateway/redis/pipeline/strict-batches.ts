/**
 * Chooses how the leading held commands of a `strict` connection run. Every choice keeps their order, so it affects only the cost.
 *
 * - Commands on one key are a sequence (`key-batches.ts`), which costs what one atomic operation does.
 * - Others share a transaction (`transaction-batches.ts`), if they would wait for more fsyncs one by one.
 * - Otherwise the first runs alone.
 */
import type { Session } from '../execution/command-context.ts';
import type { HeldCommands } from './held-commands.ts';
import { KeyBatches, SETS_MIN } from './key-batches.ts';
import type { Batch, BatchMember, PipelineEntry } from './pipeline-entry.ts';
import { TransactionBatches } from './transaction-batches.ts';

/** The serial fsyncs of a transaction with new keys (`src/docs/transactions.md`). */
const TRANSACTION_FSYNCS = 4;
/** A shorter run on one key does not split a batch with other keys. */
const LONG_SEQUENCE_MIN = 32;

export class StrictBatches {
  readonly #session: Session;
  readonly #sequences: KeyBatches;
  readonly #transactions: TransactionBatches;

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#sequences = new KeyBatches(session, held);
    this.#transactions = new TransactionBatches(session, held);
  }

  select(held: readonly BatchMember[]): Batch {
    const run = this.#sharing(held);
    const sequence = sequenceIn(run);
    const isLong = sequence.length >= Math.min(run.length, LONG_SEQUENCE_MIN);
    if (!isLong && fsyncsOf(run) > TRANSACTION_FSYNCS) {
      // Reads behind the last write need no locks.
      const end = run.findLastIndex(({ entry }) => entry.command!.kind !== 'get') + 1;
      return this.#transactions.select(run.slice(0, end));
    }
    return { members: sequence.length > 0 ? sequence : held.slice(0, 1), committer: this.#sequences };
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

function isPlainWrite({ command, role }: PipelineEntry): boolean {
  return command!.kind === 'set' && role === 'keyed';
}

/** About how many fsyncs the commands wait for if they run one by one. */
function fsyncsOf(run: readonly BatchMember[]): number {
  let count = 0;
  for (const { entry } of run) {
    const { kind, order, needsView } = entry.command!;
    if (kind === 'get' || order === 'publish') continue;
    count += needsView || !entry.hasKey ? TRANSACTION_FSYNCS : isAtomic(entry) ? 2 : 1;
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
