/**
 * Removes the intents and records of other transactions. A request waits while the coordinator is undecided, and then releases
 * its own key. The sweeper finishes the rest, unless some node is at work on it.
 */

import { copyOfRange, latin1, latin1Bytes } from '../base/bytes.ts';
import { allOf, PARALLEL } from '../base/key-window.ts';
import { RecencyMap } from '../base/recency-map.ts';
import { provisionalBytes } from '../ops/key-view.ts';
import type { Clock } from '../ports/clock.ts';
import { crashOnAssertion } from '../ports/fatal-assertion.ts';
import { MAINTENANCE_TERMS } from '../scheduling/request-terms.ts';
import type { Running } from './contention/running.ts';
import { heldBytesOf } from './pages/sizes.ts';
import type { CommittedWrites } from './protocol/committed-writes.ts';
import { ID_BYTES, type TransactionId } from './protocol/intent.ts';
import { type Holder, holderOf, SLOW_BYTES, type Steps } from './protocol/steps.ts';
import { isRecordKey, type Writes } from './protocol/transaction-record.ts';
import { ValueWindow } from './value-window.ts';

/** An outcome is kept until it has been unused for this long. */
const OUTCOME_MS = 1000;

/** A request's node finishes a transaction with no more writes than this. Several nodes may do so at once. */
const FEW_WRITES_MAX = 16;

/** The large values in the steps for which no request waits. */
const WINDOW_BYTES = 4 * 1024 * 1024;
const UNFINISHED_MAX = 256;

interface Outcome {
  readonly writes: Promise<CommittedWrites>;
  /** The first tick after its last use (monotonic). */
  idleSinceMs: number | undefined;
}

export class Resolver {
  readonly steps: Steps;
  readonly #clock: Clock;
  readonly #running: Running;
  readonly #onResolved: () => void;
  /** By transaction and key, so that all requests on a key share the work. */
  readonly #clearing = new Map<string, Promise<void>>();
  /** By transaction. An outcome is final, and a record can be large, so it is read once for all keys. */
  readonly #outcomes = new Map<string, Outcome>();
  /** By transaction, how many of its first writes an unfinished cleanup has released. The next one continues there. */
  readonly #unfinished = new RecencyMap<string, number>();
  /** Dropped when it is idle, because it remembers the keys of its steps. */
  #window: ValueWindow | undefined;
  #windowSteps = 0;

  /** @param onResolved called for each intent that this node removes for another transaction. */
  constructor(clock: Clock, steps: Steps, running: Running, onResolved: () => void) {
    this.#clock = clock;
    this.steps = steps;
    this.#running = running;
    this.#onResolved = onResolved;
  }

  /**
   * Waits for the transaction that holds the key, and resolves its intent unless its coordinator is about to. The caller must
   * read the key again afterwards.
   * @throws KvError
   */
  clear(key: Uint8Array, holder: Holder): Promise<void> {
    const name = latin1(holder.id) + latin1(key);
    let clearing = this.#clearing.get(name);
    if (clearing === undefined) {
      clearing = this.#clear(key, holder).finally(() => this.#clearing.delete(name));
      // Its requests may have stopped waiting.
      clearing.catch((error) => crashOnAssertion(this.#clock, error));
      this.#clearing.set(name, clearing);
    }
    return clearing;
  }

  /**
   * Clears the intent, or finishes the transaction record, that a key holds.
   * @returns `busy` if some node runs or finishes the transaction.
   * @throws KvError
   */
  async sweep(key: Uint8Array): Promise<'busy' | undefined> {
    const isRecord = isRecordKey(key);
    const id = await this.#inWindow(latin1(key), () =>
      this.steps.registers.read(
        key,
        (found) =>
          isRecord ? found.value && copyOfRange(provisionalBytes(found), 0, ID_BYTES) : holderOf(found)?.id,
        { terms: MAINTENANCE_TERMS },
      ),
    );
    if (id === undefined) return undefined;
    if (await this.#running.isRunningAnywhere(id)) return 'busy';
    if (isRecord) await this.#finish(id);
    else await this.#releaseInWindow(latin1(key), id, await this.#writeOf(key, id));
    return undefined;
  }

  onTick(nowMs: number): void {
    if (this.#windowSteps === 0) this.#window = undefined;
    for (const [name, outcome] of this.#outcomes) {
      outcome.idleSinceMs ??= nowMs;
      if (nowMs - outcome.idleSinceMs >= OUTCOME_MS) this.#outcomes.delete(name);
    }
  }

  /** The committed writes of a transaction. One that is still pending is aborted first. */
  async outcomeOf(id: TransactionId): Promise<CommittedWrites> {
    const record = await this.steps.readRecord(id);
    return this.steps.writesOf(record?.state === 'pending' ? await this.steps.abort(id) : record);
  }

  /** Releases the keys that a transaction has written, and then deletes its record. */
  async cleanUp(id: TransactionId, writes: CommittedWrites): Promise<void> {
    const unfinished = this.#unfinished;
    let released = unfinished.get(latin1(id)) ?? 0;
    for await (const batch of writes.batches(released)) {
      await allOf([...batch.keys()], (name) => this.#releaseInWindow(name, id, batch));
      released += batch.size;
      unfinished.set(latin1(id), released);
      if (unfinished.size > UNFINISHED_MAX) unfinished.delete(unfinished.oldest!.key);
    }
    await this.steps.deleteRecord(id);
    unfinished.delete(latin1(id));
  }

  async #clear(key: Uint8Array, holder: Holder): Promise<void> {
    const { id } = holder;
    const isKnown = () => this.#outcomes.has(latin1(id));
    if (!isKnown()) {
      if (await this.#running.awaitEnd(holder)) return;
      // Usually the transaction has just ended.
      if (!(await this.steps.isLocked(key, id))) return;
    }
    if (!isKnown()) {
      const { size = Infinity } = await this.#sharedOutcomeOf(id);
      // If this fails, the sweeper tries again.
      if (size <= FEW_WRITES_MAX) this.#finish(id).catch((error) => crashOnAssertion(this.#clock, error));
    }
    await this.#release(key, id, await this.#writeOf(key, id));
  }

  async #writeOf(key: Uint8Array, id: TransactionId): Promise<Writes> {
    return (await this.#sharedOutcomeOf(id)).lookUp(key);
  }

  /** Other sweepers leave the transaction to this node meanwhile. */
  #finish(id: TransactionId): Promise<void> {
    const done = this.#sharedOutcomeOf(id).then((writes) => this.cleanUp(id, writes));
    this.#running.addReleasing(id, done);
    return done;
  }

  #sharedOutcomeOf(id: TransactionId): Promise<CommittedWrites> {
    const name = latin1(id);
    const known = this.#outcomes.get(name);
    if (known !== undefined) {
      known.idleSinceMs = undefined;
      return known.writes;
    }
    const writes = this.outcomeOf(id);
    this.#outcomes.set(name, { writes, idleSinceMs: undefined });
    writes.catch(() => this.#outcomes.delete(name));
    return writes;
  }

  async #release(key: Uint8Array, id: TransactionId, writes: Writes): Promise<void> {
    const isSlow = (this.steps.registers.storedBytesOf(key) ?? 0) > SLOW_BYTES;
    if (await this.steps.release(key, id, writes, isSlow)) this.#onResolved();
  }

  #releaseInWindow(name: string, id: TransactionId, writes: Writes): Promise<void> {
    const release = () => this.#release(latin1Bytes(name), id, writes);
    return this.#inWindow(name, release, heldBytesOf(writes.get(name)?.value));
  }

  async #inWindow<T>(name: string, step: () => Promise<T>, writtenBytes = 0): Promise<T> {
    this.#window ??= new ValueWindow(this.steps.registers, WINDOW_BYTES, PARALLEL);
    this.#window.measure(name);
    this.#windowSteps++;
    try {
      return await this.#window.run(name, step, writtenBytes);
    } finally {
      this.#windowSteps--;
    }
  }
}
