/**
 * Batches the cache misses that cannot be read at once. They wait until the turn ends, are loaded from the engine together
 * off the main thread, and then proceed like any other read.
 *
 * Reads of large records have their own queue, which is served in bounded steps. A burst of them thus cannot fill the memory, and
 * small records do not wait behind it. Each coordinator has a bounded share of that queue, and a read that has ended is not loaded.
 */
import type { Clock } from '../../ports/clock.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import type { RecordStore, StoredKey } from '../../storage/records/record-store.ts';

const SMALL_BYTES_MAX = 64 * 1024;
/** A step takes no further read once it has this size. Each read of one key counts, because each copies the record. */
const STEP_BYTES = 4 * 1024 * 1024;

/** Twice the most that a coordinator asks for while it knows the sizes. */
const READER_BYTES_MAX = 64 * 1024 * 1024;

export interface ColdRead {
  /** The coordinator whose share the read takes; undefined if it must not be refused. */
  readonly reader: object | undefined;
  isAwaited(): boolean;
  /** The key has been loaded, successfully or not. */
  onLoaded(key: KeyRef): void;
  onDropped(): void;
}

type ColdStore = Pick<RecordStore, 'warm' | 'diskBytesOf'>;

interface Waiting extends StoredKey {
  readonly read: ColdRead;
  readonly bytes: number;
}

export class ColdReads {
  readonly #clock: Clock;
  readonly #store: ColdStore;
  readonly #small: Waiting[] = [];
  /** Begins with the reads of the running step. */
  readonly #large: Waiting[] = [];
  readonly #bytesByReader = new WeakMap<object, number>();

  constructor(clock: Clock, store: ColdStore) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Loads the key's record into the cache. The key is copied. */
  add(key: KeyRef, read: ColdRead): void {
    const bytes = this.#store.diskBytesOf(key.hashHi, key.bytes, key.start, key.length);
    const waiting = { key: new Uint8Array(key.key()), hashHi: key.hashHi, hashLo: key.hashLo, read, bytes };
    if (bytes > SMALL_BYTES_MAX) {
      if (this.#charge(read, 0) >= READER_BYTES_MAX) return read.onDropped();
      this.#charge(read, bytes);
      if (this.#large.push(waiting) === 1) this.#clock.defer(() => void this.#runStep());
    } else if (this.#small.push(waiting) === 1)
      this.#clock.defer(() => void this.#serve(this.#small.splice(0)));
  }

  /** Loads those of the keys whose records are small, in steps. */
  async loadSmall(keys: readonly KeyRef[]): Promise<void> {
    let [step, stepBytes]: [StoredKey[], number] = [[], 0];
    for (const key of keys) {
      const bytes = this.#store.diskBytesOf(key.hashHi, key.bytes, key.start, key.length);
      if (bytes > SMALL_BYTES_MAX) continue;
      step.push({ key: key.key(), hashHi: key.hashHi, hashLo: key.hashLo });
      stepBytes += bytes;
      if (stepBytes < STEP_BYTES) continue;
      await this.#store.warm(step);
      [step, stepBytes] = [[], 0];
    }
    await this.#store.warm(step);
  }

  async #runStep(): Promise<void> {
    let [count, bytes] = [0, 0];
    const batch: Waiting[] = [];
    for (; count < this.#large.length && bytes < STEP_BYTES; count++) {
      const waiting = this.#large[count]!;
      if (waiting.read.isAwaited()) {
        batch.push(waiting);
        bytes += waiting.bytes;
      } else waiting.read.onDropped();
    }
    await this.#serve(batch);
    for (const done of this.#large.splice(0, count)) this.#charge(done.read, -done.bytes);
    if (this.#large.length > 0) this.#clock.defer(() => void this.#runStep());
  }

  /** @returns the bytes that the read's coordinator has in the queue. */
  #charge({ reader }: ColdRead, bytes: number): number {
    if (reader === undefined) return 0;
    const total = (this.#bytesByReader.get(reader) ?? 0) + bytes;
    this.#bytesByReader.set(reader, total);
    return total;
  }

  async #serve(batch: readonly Waiting[]): Promise<void> {
    // If loading a key failed, its read looks it up again and reports the error.
    await this.#store.warm(batch);
    const ref = new KeyRef();
    for (const { key, hashHi, hashLo, read } of batch) {
      ref.set(key, 0, key.length, hashHi, hashLo);
      read.onLoaded(ref);
    }
  }
}
