/**
 * The LevelDB storage engine. This is the only file that imports classic-level, and only when a store is opened,
 * because it is a native module. `FORMAT.md` lists the LevelDB behaviour that it depends on.
 *
 * After a failed write, LevelDB's acknowledgements cannot be trusted until it has been closed and reopened, which the
 * group committer does. Each `open` creates a new handle, so no state of a failed handle survives.
 */
import type {
  ChainedBatch,
  ChainedBatchWriteOptions,
  ClassicLevel,
  Iterator as LevelIterator,
} from 'classic-level';
import { definite, indefinite, type KvError, messageOf } from '../../base/errors.js';
import type { Directory } from '../../ports/directory.js';
import type {
  DiskRoom,
  EngineBatch,
  EngineCallback,
  EngineEntry,
  EngineIterator,
  EngineScan,
  StorageEngine,
} from '../../ports/storage-engine.js';
import { FileWatch } from '../file-watch.js';
import { pageRange, SYNCED_KEY } from '../keyspace.js';
import { LevelCompactor } from './level-compactor.js';
import { LevelFsyncMarker } from './level-fsync-marker.js';

type Db = ClassicLevel<Uint8Array, Uint8Array>;

export interface LevelEngineOptions {
  /** The directory, created if it is missing. Only one process can open it at a time. */
  readonly path: string;
  /**
   * Size of LevelDB's cache of uncompressed blocks, in bytes. Default: 64 MiB. A larger cache helps widely spread
   * reads.
   */
  readonly cacheBytes?: number;
  /**
   * Size at which the log is flushed to a table, in bytes. Default: 8 MiB. Larger buffers stall the event loop during
   * compaction.
   */
  readonly writeBufferBytes?: number;
  /** Size of a table, in bytes. Default: 4 MiB. Larger tables mean fewer files and longer compactions. */
  readonly fileBytesMax?: number;
  /**
   * Reads a small text file, or returns undefined. LevelDB reports dropped parts of a corrupt log only in its `LOG`
   * file.
   */
  readonly readText?: (path: string) => string | undefined;
  /** The same directory as `path`, for the fsync marker. Without it, the loss of a log's tail goes undetected. */
  readonly directory?: Directory;
}

const MIB = 1024 * 1024;
/** The view encoding passes Uint8Arrays and Buffers through, whereas the buffer encoding wraps each Uint8Array. */
const VIEWS = { keyEncoding: 'view', valueEncoding: 'view' } as const;
/** classic-level ends a read early after this many bytes (16 KiB by default), to keep event-loop turns short. */
const READ_AHEAD_BYTES = 256 * 1024;
/** LevelDB does not report a record truncated at the end of the log, as after kill −9. It was never acknowledged. */
const DROPPED = /: dropping \d+ bytes; Corruption/;
const CORRUPTION = 'LEVEL_CORRUPTION';
/** A table with a corrupt block can never be compacted, and LevelDB then refuses all writes. */
const MIGRATE_ADVICE =
  'a table is corrupt: restart this node with --storage log to migrate the readable data and recover the rest from other replicas';
const SYNC: ChainedBatchWriteOptions = Object.freeze({ sync: true });
/** Records and pages have a lower first key byte than hints and metadata. */
const DATA_END = pageRange().to[0]!;
/** LevelDB creates and removes its logs and tables by itself, so only these files are watched, and the fsync marker. */
const WATCHED = ['CURRENT', 'LOCK'];
const EMPTY = new Uint8Array(0);
const NO_SYNC: ChainedBatchWriteOptions = Object.freeze({ sync: false });

export class LevelEngine implements StorageEngine {
  readonly #options: LevelEngineOptions;
  readonly #directory: FileWatch | undefined;
  /** Someone has removed or replaced a file of the open store. */
  #fileProblem: Error | undefined;
  #db: Db | undefined;
  #fsyncMarker: LevelFsyncMarker | undefined;
  hasDroppedWrites = false;
  #wasOpen = false;
  /** A write has succeeded since the last open, so the caller has seen that open's report. */
  #hasWritten = false;
  /** Resolves when every batch that was written so far has completed or failed. */
  #writes: Promise<unknown> = Promise.resolve();
  readonly #compactor = new LevelCompactor(async (from, to) => this.#db?.compactRange(from, to));

  constructor(options: LevelEngineOptions) {
    this.#options = options;
    this.#directory = options.directory && new FileWatch(options.directory, (name) => name !== 'CURRENT');
  }

  async open(): Promise<void> {
    if (this.#db !== undefined) return;
    const { path, cacheBytes = 64 * MIB, writeBufferBytes = 8 * MIB, fileBytesMax = 4 * MIB } = this.#options;
    const tuning = { cacheSize: cacheBytes, writeBufferSize: writeBufferBytes, maxFileSize: fileBytesMax };
    const Level = await loadLevel(path);
    const db: Db = new Level<Uint8Array, Uint8Array>(path, { ...VIEWS, ...tuning });
    try {
      // On a reopen, a directory that has disappeared must not be recreated as an empty store.
      await db.open({ createIfMissing: !this.#wasOpen });
    } catch (error) {
      throw definite('STORAGE_FAILED', openMessage(path, error), error);
    }
    try {
      this.#directory?.reset();
      this.#fileProblem = undefined;
      await this.#directory?.begin(WATCHED);
      this.#fsyncMarker = await this.#openFsyncMarker(db);
    } catch (error) {
      await db.close();
      throw definite('STORAGE_FAILED', openMessage(path, error), error);
    }
    this.#db = db;
    this.#wasOpen = true;
    // Also check the previous open's report: that process may have died before it recorded the loss.
    const reports = ['LOG', 'LOG.old'].map((file) => this.#options.readText?.(`${path}/${file}`) ?? '');
    if (this.#hasWritten) this.hasDroppedWrites = false;
    this.#hasWritten = false;
    this.hasDroppedWrites ||=
      this.#fsyncMarker?.hasLoss === true || reports.some((text) => DROPPED.test(text));
  }

  async close(): Promise<void> {
    const db = this.#db;
    this.#db = undefined;
    await this.#writes;
    try {
      await db?.close();
    } catch (error) {
      this.#db = db;
      throw this.#failed('cannot close', error);
    }
    this.#fsyncMarker?.close();
    this.#fsyncMarker = undefined;
  }

  async hasItsFiles(): Promise<boolean> {
    const problem = await this.#directory?.check();
    this.#fileProblem ??= problem;
    return problem === undefined;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    const db = this.#opened();
    try {
      return db.getSync(key);
    } catch (error) {
      throw this.#failed('cannot read from', error);
    }
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const db = this.#opened();
    try {
      return await db.getMany(keys as Uint8Array[]);
    } catch (error) {
      throw this.#failed('cannot read from', error);
    }
  }

  /** A chained batch, which copies bytes into LevelDB's format at `put`, for a tenth of the cost of an array batch. */
  batch(): EngineBatch {
    const batch = this.#opened().batch();
    const marker = this.#fsyncMarker;
    const onChange = (key: Uint8Array): void => {
      if (key[0]! < DATA_END) this.#compactor.hasChanges = true;
    };
    return {
      put: (key, value) => {
        onChange(key);
        batch.put(key, value);
      },
      delete: (key) => {
        onChange(key);
        batch.del(key);
      },
      write: (sync, done) =>
        this.#enqueue(
          () => (this.#fileProblem ? Promise.reject(this.#fileProblem) : writeBatch(batch, sync, marker)),
          done,
        ),
      abandon: () => void batch.close(),
    };
  }

  /** Runs one write at a time. classic-level hands each to the thread pool, where a later one can overtake it. */
  #enqueue(write: () => Promise<void>, done: EngineCallback): void {
    const outcome = this.#writes.then(write).then(
      () => {
        this.#hasWritten = true;
        return undefined;
      },
      (error: unknown) => writeError(this.#options.path, error),
    );
    this.#writes = outcome;
    void outcome.then(done);
  }

  onRoom(room: DiskRoom | undefined): void {
    this.#compactor.room = room;
  }

  reclaim(nowMs: number): void {
    this.#compactor.onTick(nowMs);
  }

  iterate(range: EngineScan): EngineIterator {
    const bounds = range.to === undefined ? { gte: range.from } : { gte: range.from, lt: range.to };
    const values = range.isKeysOnly !== true;
    const iterator = this.#opened().iterator({ ...bounds, values, highWaterMarkBytes: READ_AHEAD_BYTES });
    return new LevelRangeIterator(iterator, (error) => this.#failed('cannot read from', error));
  }

  async #openFsyncMarker(db: Db): Promise<LevelFsyncMarker | undefined> {
    const directory = this.#directory;
    return directory === undefined ? undefined : LevelFsyncMarker.open(directory, db.getSync(SYNCED_KEY));
  }

  #opened(): Db {
    if (this.#db !== undefined) return this.#db;
    throw definite('STORAGE_FAILED', `the data in ${this.#options.path} is not open`);
  }

  #failed(action: string, error: unknown): KvError {
    return definite(
      'STORAGE_FAILED',
      `${action} the data in ${this.#options.path}: ${messageOf(error)}`,
      error,
    );
  }
}

async function writeBatch(
  batch: ChainedBatch<Db, Uint8Array, Uint8Array>,
  sync: boolean,
  marker: LevelFsyncMarker | undefined,
): Promise<void> {
  if (!sync) return batch.write(NO_SYNC);
  marker?.count(batch);
  await batch.write(SYNC);
  await marker?.confirm();
}

/** The error is indeterminate: only reopening shows whether the batch reached the log. */
function writeError(path: string, error: unknown): KvError {
  const advice = codeOf(error) === CORRUPTION ? `; ${MIGRATE_ADVICE}` : '';
  return indefinite(
    'STORAGE_FAILED',
    `cannot write to the data in ${path}: ${messageOf(error)}${advice}`,
    error,
  );
}

class LevelRangeIterator implements EngineIterator {
  readonly #iterator: LevelIterator<Db, Uint8Array, Uint8Array>;
  readonly #failed: (error: unknown) => KvError;

  constructor(iterator: LevelIterator<Db, Uint8Array, Uint8Array>, failed: (error: unknown) => KvError) {
    this.#iterator = iterator;
    this.#failed = failed;
  }

  async next(count: number): Promise<EngineEntry[]> {
    const entries: EngineEntry[] = [];
    try {
      while (entries.length < count) {
        const more = await this.#iterator.nextv(count - entries.length);
        if (more.length === 0) break;
        for (const entry of more) entries.push(entry[1] === undefined ? [entry[0], EMPTY] : entry);
      }
    } catch (error) {
      throw this.#failed(error);
    }
    return entries;
  }

  skipTo(key: Uint8Array): void {
    this.#iterator.seek(key);
  }

  async close(): Promise<void> {
    await this.#iterator.close();
  }
}

async function loadLevel(path: string): Promise<typeof ClassicLevel> {
  try {
    return (await import('classic-level')).ClassicLevel;
  } catch (error) {
    const problem = `it needs the package classic-level, which does not load (${messageOf(error).trim().split('\n')[0]})`;
    throw definite(
      'STORAGE_FAILED',
      `cannot open ${path}: ${problem}; install Quoral again on this machine`,
      error,
    );
  }
}

export function inUseMessage(path: string): string {
  return `cannot open ${path}: another process has it open; stop that node, or use a different data directory`;
}

function openMessage(path: string, error: unknown): string {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  if (codeOf(cause) === 'LEVEL_LOCKED') return inUseMessage(path);
  const advice = codeOf(cause) === CORRUPTION ? '; replace this node, or restore the directory' : '';
  return `cannot open ${path}: ${messageOf(cause)}${advice}`;
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
