/** Removes the intents and records of other transactions: waits for a live coordinator, and finishes the work of a dead one. */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { allOf } from '../base/key-window.js';
import { provisionalBytes } from '../ops/key-view.js';
import type { CommittedWrites } from './committed-writes.js';
import type { Running } from './contention/running.js';
import type { TransactionId } from './intent.js';
import { type Holder, holderOf, type Steps } from './steps.js';
import { decodeTransactionRecord, isRecordKey, type Writes } from './transaction-record.js';

export class Resolver {
  readonly steps: Steps;
  readonly #running: Running;
  readonly #onResolved: () => void;
  /** By transaction and key, so that all requests on a key share the work. */
  readonly #clearing = new Map<string, Promise<void>>();
  /** By transaction, while this node finishes it. A record can be large, so it is read once. */
  readonly #finishing = new Map<string, Finishing>();

  /** @param onResolved called for each intent that this node removes for another transaction. */
  constructor(steps: Steps, running: Running, onResolved: () => void) {
    this.steps = steps;
    this.#running = running;
    this.#onResolved = onResolved;
  }

  /**
   * Waits for the transaction that holds the key, and resolves its intent if its coordinator will not. The caller must
   * read the key again afterwards.
   * @throws KvError
   */
  clear(key: Uint8Array, holder: Holder): Promise<void> {
    const name = latin1(holder.id) + latin1(key);
    let clearing = this.#clearing.get(name);
    if (clearing === undefined) {
      clearing = this.#clear(key, holder).finally(() => this.#clearing.delete(name));
      this.#clearing.set(name, clearing);
    }
    return clearing;
  }

  /** Clears the intent, or finishes the transaction record, that a key holds. @throws KvError */
  async sweep(key: Uint8Array): Promise<void> {
    const { registers } = this.steps;
    if (!isRecordKey(key)) {
      const holder = await registers.read(key, holderOf);
      return holder === undefined ? undefined : this.clear(key, holder);
    }
    const id = await registers.read(
      key,
      (found) => found.value && decodeTransactionRecord(provisionalBytes(found)).id,
    );
    if (id !== undefined && !(await this.#running.isRunningAnywhere(id))) await this.#finish(id).done;
  }

  /** The committed writes of a transaction. One that is still pending is aborted first. */
  async outcomeOf(id: TransactionId): Promise<CommittedWrites> {
    const record = await this.steps.readRecord(id);
    return this.steps.writesOf(record?.state === 'pending' ? await this.steps.abort(id) : record);
  }

  /** Releases the keys that a transaction has written, and then deletes its record. */
  async cleanUp(id: TransactionId, writes: CommittedWrites): Promise<void> {
    for await (const batch of writes.batches())
      await allOf([...batch.keys()], (name) => this.#release(latin1Bytes(name), id, batch));
    await this.steps.deleteRecord(id);
  }

  async #clear(key: Uint8Array, holder: Holder): Promise<void> {
    if (await this.#running.awaitEnd(holder)) return;
    // Usually the transaction has just ended.
    if (!(await this.steps.isLocked(key, holder.id))) return;
    const writes = await this.#finish(holder.id).writes;
    await this.#release(key, holder.id, await writes.lookUp(key));
  }

  #finish(id: TransactionId): Finishing {
    const name = latin1(id);
    let finishing = this.#finishing.get(name);
    if (finishing === undefined) {
      const writes = this.outcomeOf(id);
      const done = writes.then((each) => this.cleanUp(id, each)).finally(() => this.#finishing.delete(name));
      // Only the sweeper waits for this, and tries again.
      done.catch(() => {});
      finishing = { writes, done };
      this.#finishing.set(name, finishing);
    }
    return finishing;
  }

  async #release(key: Uint8Array, id: TransactionId, writes: Writes): Promise<void> {
    if (await this.steps.release(key, id, writes)) this.#onResolved();
  }
}

interface Finishing {
  readonly writes: Promise<CommittedWrites>;
  readonly done: Promise<void>;
}
