/**
 * The time from a start or a reopen of the storage until its next failure (`storage.ts`).
 *
 * A task that spans an `await` takes the generation when it begins. What it has read or queued so far may be lost once that has ended,
 * even if the storage works again. So from then on, every method here throws KvError `STORAGE_FAILED`, and a later tick begins the task again.
 */
import { assert, definite, messageOf } from '../base/errors.ts';
import type { EngineCallback, EngineReader, EngineScan, NamelessEntry } from '../ports/storage-engine.ts';
import { type ChunkHandler, type ChunkSize, type ChunksRead, readChunks } from './chunks.ts';
import type { GroupCommitter } from './commit/group-committer.ts';
import { SYNC_KEY } from './keyspace.ts';

const EMPTY = new Uint8Array(0);

export class Generation {
  readonly #engine: EngineReader;
  readonly #committer: GroupCommitter;
  readonly #isCurrent: () => boolean;

  constructor(engine: EngineReader, committer: GroupCommitter, isCurrent: () => boolean) {
    this.#engine = engine;
    this.#committer = committer;
    this.#isCurrent = isCurrent;
  }

  get hasEnded(): boolean {
    return !this.#isCurrent();
  }

  /** Call it before acting on what the task has found, with no `await` in between. */
  require(): void {
    if (this.hasEnded) throw definite('STORAGE_FAILED', 'storage has failed on this replica');
  }

  /** The result of the work, if this generation has lasted until its end. */
  async guard<Result>(work: Promise<Result>): Promise<Result> {
    const result = await work;
    this.require();
    return result;
  }

  /** Resolves when everything that was queued in this generation so far is in the log. */
  async committed(): Promise<void> {
    await this.#committer.whenCommitted();
    this.require();
  }

  /** Like {@link committed}, and fsynced regardless of the policy. */
  synced(): Promise<void> {
    return this.putDurable(SYNC_KEY, EMPTY).catch((error: unknown) => {
      throw definite('STORAGE_FAILED', messageOf(error), error);
    });
  }

  /**
   * Reads a snapshot of the range in bounded chunks. The snapshot includes everything that is queued now.
   * @param size lets a series of scans remember how large the records are.
   */
  async scan(range: EngineScan, onChunk: ChunkHandler, size?: ChunkSize): Promise<ChunksRead> {
    await this.committed();
    return this.scanLogged(range, onChunk, size);
  }

  /**
   * Like {@link scan}, without what is still queued. On a node that takes writes, a wait for that lasts an fsync or two, so a task that
   * reads slot by slot uses this.
   */
  async scanLogged(range: EngineScan, onChunk: ChunkHandler, size?: ChunkSize): Promise<ChunksRead> {
    this.require();
    return this.guard(
      readChunks(
        this.#engine.iterate(range),
        (entries, work) => {
          this.require();
          return onChunk(entries, work);
        },
        size,
      ),
    );
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.require();
    this.#committer.put(key, value);
  }

  delete(key: Uint8Array): void {
    this.require();
    this.#committer.delete(key);
  }

  /** Resolves when the entry is fsynced. */
  putDurable(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#durably((done) => this.#committer.putDurable(key, value, done));
  }

  deleteDurable(key: Uint8Array): Promise<void> {
    return this.#durably((done) => this.#committer.deleteDurable(key, done));
  }

  /** Queues the removal of entries whose keys are unreadable. */
  removeNameless(entries: readonly NamelessEntry[]): void {
    this.require();
    assert(!entries.some(({ isRecord }) => isRecord), 'only the record store changes records');
    this.#committer.removeNameless(entries);
  }

  #durably(write: (done: EngineCallback) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.require();
      write((error) => (error === undefined ? resolve() : reject(error)));
    });
  }
}
