/**
 * Commits writes to Redis in transactions. A guarded write needs WATCH, of which a connection has one at a time, so the writes
 * that arrive during a transaction share the next one.
 */
import { Semaphore } from '../../../src/base/semaphore.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { KeyProblem } from '../migration/findings.ts';
import { redisProblem } from '../migration/key-refused.ts';
import type { Guard, StoreKey } from '../migration/store.ts';
import { type Command, errorOf, itemsIn } from './pipeline.ts';
import type { RedisServer } from './server.ts';
import type { WriteFence } from './write-fence.ts';

export interface Write {
  readonly key: StoreKey;
  readonly guard: Guard | undefined;
  readonly bytes: number;
  /** Is called just before they are sent, so that a TTL is current. */
  readonly commands: () => readonly Command[];
}

interface Queued extends Write {
  readonly resolve: (outcome: 'written' | 'refused') => void;
  readonly reject: (error: unknown) => void;
  conflicts: number;
}

/** Redis serves no other client during a transaction. */
const BATCH_BYTES_MAX = 512 * 1024;
const CONFLICTS_MAX = 10;
const EXCLUSIVE = Number.MAX_SAFE_INTEGER;

export class WriteBatches {
  readonly #server: RedisServer;
  readonly #fence: WriteFence;
  readonly #clock: Clock;
  /** Any EXEC ends the connection's WATCH, so a batch excludes all other transactions. */
  readonly #transactions = new Semaphore(EXCLUSIVE);
  #queue: Queued[] = [];
  #isRunning = false;

  constructor(server: RedisServer, clock: Clock, fence: WriteFence) {
    this.#fence = fence;
    this.#server = server;
    this.#clock = clock;
  }

  /** At most one write of a key may be in flight. @throws KeyProblem; UsageError if the connection has failed. */
  add({ key, guard, bytes, commands }: Write): Promise<'written' | 'refused'> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ key, guard, bytes, commands, resolve, reject, conflicts: 0 });
      if (this.#isRunning) return;
      this.#isRunning = true;
      this.#clock.defer(() => void this.#drain());
    });
  }

  /** Runs a transaction between the batches, and resolves with its results. @throws KeyProblem if Redis refuses it. */
  runUnwatched(database: number, commands: readonly Command[]): Promise<readonly Reply[]> {
    return this.#transactions.run(1, async () => {
      // A batch whose second WATCH was refused has left its first, which the first EXEC ends.
      return (await this.#transact(database, commands)) ?? (await this.#transact(database, commands))!;
    });
  }

  async #drain(): Promise<void> {
    while (this.#queue.length > 0) {
      const batch = this.#takeBatch();
      await this.#transactions
        .run(EXCLUSIVE, () => this.#commit(batch))
        .catch((error: unknown) => {
          for (const { reject } of batch) reject(error);
        });
    }
    this.#isRunning = false;
  }

  #takeBatch(): Queued[] {
    const { database } = this.#queue[0]!.key;
    const bytesMax = Math.min(BATCH_BYTES_MAX, this.#server.condition.windowBytes);
    const [batch, others]: [Queued[], Queued[]] = [[], []];
    let bytes = 0;
    for (const write of this.#queue) {
      const fits = write.key.database === database && (batch.length === 0 || bytes + write.bytes <= bytesMax);
      (fits ? batch : others).push(write);
      if (fits) bytes += write.bytes;
    }
    this.#queue = others;
    return batch;
  }

  /** One key can fail a whole transaction, so a batch that fails is tried again in halves. */
  async #commit(batch: readonly Queued[]): Promise<void> {
    const { database } = batch[0]!.key;
    let remaining = batch;
    try {
      await this.#fence.watch(database);
      remaining = await this.#watchAndAsk(database, batch);
      if (await this.#execute(database, remaining)) return;
      if (remaining.length === 1 && ++remaining[0]!.conflicts === CONFLICTS_MAX)
        return remaining[0]!.resolve('refused');
    } catch (error) {
      if (!(error instanceof KeyProblem)) throw error;
      if (remaining.length === 1) return remaining[0]!.reject(error);
    }
    const middle = Math.ceil(remaining.length / 2);
    for (const half of [remaining.slice(0, middle), remaining.slice(middle)])
      if (half.length > 0) await this.#commit(half);
  }

  /** Resolves with the writes that may proceed, and ends the others. */
  async #watchAndAsk(database: number, batch: readonly Queued[]): Promise<readonly Queued[]> {
    const names = batch.flatMap(({ key, guard }) => (guard === undefined ? [] : [key.name]));
    if (names.length === 0) return batch;
    requireNoError(await this.#server.send(database, [['WATCH', ...names]]));
    const verdicts = await Promise.allSettled(batch.map(({ guard }) => guard?.() ?? true));
    return batch.filter(({ resolve, reject }, i) => {
      const verdict = verdicts[i]!;
      if (verdict.status === 'rejected') reject(verdict.reason);
      else if (!verdict.value) resolve('refused');
      return verdict.status === 'fulfilled' && verdict.value;
    });
  }

  /** Resolves with false if a watched key has changed. */
  async #execute(database: number, writes: readonly Queued[]): Promise<boolean> {
    const commands = writes.map((write) => write.commands());
    const results = await this.#transact(database, commands.flat()).catch((error: unknown) => {
      if (!(error instanceof KeyProblem)) this.#fence.onLost(database);
      throw error;
    });
    if (results === undefined) return false;
    let at = 0;
    for (const [i, { resolve, reject }] of writes.entries()) {
      const problem = problemIn(results.slice(at, at + commands[i]!.length));
      at += commands[i]!.length;
      if (problem === undefined) resolve('written');
      else reject(problem);
    }
    return true;
  }

  async #transact(database: number, commands: readonly Command[]): Promise<readonly Reply[] | undefined> {
    const replies = await this.#server.transact(database, commands);
    requireNoError(replies);
    return replies.at(-1)?.type === 'nil' ? undefined : itemsIn(replies.at(-1));
  }
}

/** @throws KeyProblem */
export function requireNoError(replies: readonly Reply[]): void {
  const problem = problemIn(replies);
  if (problem !== undefined) throw problem;
}

function problemIn(replies: readonly Reply[]): KeyProblem | undefined {
  const error = errorOf(replies.find(({ type }) => type === 'error'));
  return error === undefined ? undefined : redisProblem('target', 'the target', error);
}
