/**
 * The rule for held commands (`held-commands.ts`) on one key. Their line is the key's chain in `pipeline-order.ts`. A batch is one atomic
 * operation (`execution/key-sequence.ts`), so its commands share a consensus round and a record. `strict-batches.ts` uses the same batches.
 */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Session } from '../execution/command-context.ts';
import { KeySequence } from '../execution/key-sequence.ts';
import { OperationRunner } from '../execution/operation-runner.ts';
import { isDropped, isRefusal } from '../execution/refusal.ts';
import { type HeldCommands, windowAfter } from './held-commands.ts';
import type { Batch, BatchMember, BatchRule, Committer, PipelineEntry } from './pipeline-entry.ts';
import { mayBeBatched } from './pipeline-rule.ts';

/** A batch ends before its results exceed this. The largest value fits. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;
/** A batch competes with the key's plain writes from other connections, so it replaces only a run of at least this many. */
export const SETS_MIN = 7;

export class KeyBatches implements BatchRule, Committer {
  readonly #session: Session;
  readonly #held: HeldCommands;

  constructor(session: Session, held: HeldCommands) {
    this.#session = session;
    this.#held = held;
  }

  /** Whether a command that could start now should be held instead, because the next request has arrived and names its key. */
  shouldLead(entry: PipelineEntry, args: RequestArguments): boolean {
    if (entry.command!.batching !== 'leads' || entry.endOffset >= entry.receivedOffset) return false;
    return mayBeBatched(entry.role) && this.#held.isFollowedOnKey(args, 1) && this.#mayHold(entry);
  }

  /** Whether a command should be held behind `last`, which is the last of its key's chain. */
  shouldFollow(entry: PipelineEntry, last: PipelineEntry): boolean {
    const { batching } = entry.command!;
    const isWanted =
      batching === 'joins'
        ? last.member?.isHeld === true || this.#beginsRunOfSets(entry)
        : batching === 'leads';
    return isWanted && this.#mayHold(entry);
  }

  /** Plain writes to one key wait for a round trip and an fsync each. Those with a small W stay plain, because a batch needs a majority. */
  #beginsRunOfSets(entry: PipelineEntry): boolean {
    const { host, store } = this.#session;
    if (entry.command!.kind !== 'set' || !this.#held.isRepeatedOnKey(entry, SETS_MIN - 1)) return false;
    return host.service.writesToMajority(store);
  }

  isFirst(entry: PipelineEntry): boolean {
    return entry.earlierOnKey === undefined;
  }

  next(entry: PipelineEntry): PipelineEntry | undefined {
    return entry.laterOnKey;
  }

  select(held: readonly BatchMember[]): Batch {
    return { members: held, committer: this };
  }

  async commit(batch: readonly BatchMember[]): Promise<void> {
    const sequence = new KeySequence();
    const members = this.#collect(batch, sequence);
    if (members.length === 0) return;
    const { key, invocation } = members[0]!.entry;
    const target = { store: this.#session.store, key: key.key(), context: invocation.callContext() };
    let answered = 0;
    let window = 1;
    try {
      answered = await sequence.commitLeading(target, ANSWER_BYTES_MAX);
      window = windowAfter(answered);
    } catch (error) {
      answered = failuresOf(this.#session, error, members.length);
      sequence.failLeading(answered, error);
    }
    if (answered === members.length) return;
    members[answered]!.window = window;
    this.#held.holdAgain(members.slice(answered));
  }

  /** @returns the commands that have added a step. The others have failed already, for example on a syntax error. */
  #collect(batch: readonly BatchMember[], sequence: KeySequence): BatchMember[] {
    const runner = new OperationRunner(this.#session, sequence);
    return batch.filter((member) => {
      const before = sequence.length;
      this.#held.begin(member, runner);
      return sequence.length > before;
    });
  }

  #mayHold(entry: PipelineEntry): boolean {
    const { host, store } = this.#session;
    return this.#held.hasRoomFor(entry) && host.service.mayBatch(store);
  }
}

/**
 * How many commands of a failed batch get its error. A refusal may be due to any one of them, so the first runs again alone,
 * unless it has used up its time.
 */
function failuresOf(session: Session, error: unknown, count: number): number {
  if (isDropped(session, error)) return 1;
  if (!isRefusal(session, error)) return count;
  return error.code === 'QUORUM_TIMEOUT' ? 1 : 0;
}
