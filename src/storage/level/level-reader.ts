/**
 * Reads a LevelDB store for its migration. This is the only file that imports classic-level, and only when a store is opened,
 * because it is an optional, native module. `../FORMAT.md` lists the LevelDB behaviour that it depends on.
 */
import { definite, type KvError, messageOf } from '../../base/errors.ts';
import { type Directory, inUseError } from '../../ports/directory.ts';
import type { EngineEntry, EngineRange } from '../../ports/storage-engine.ts';
import { SYNCED_KEY } from '../keyspace.ts';
import type { MigrationSource, SourceIterator } from './engine-migration.ts';
import { checkFsyncMarker } from './level-fsync-marker.ts';

type Db = Awaited<ReturnType<typeof openDb>>;

/** classic-level ends a read early after this many bytes, and by default after 16 KiB. */
const READ_AHEAD_BYTES = 256 * 1024;
/** LevelDB does not report a record truncated at the end of the log, as after kill −9. It was never acknowledged. */
const DROPPED = /: dropping \d+ bytes; Corruption/;

export class LevelReader implements MigrationSource {
  /** Acknowledged writes of any age may be missing. Every later open reports that too, until a node has run on the store. */
  readonly hasDroppedWrites: boolean;
  readonly #db: Db;

  private constructor(db: Db, hasDroppedWrites: boolean) {
    this.#db = db;
    this.hasDroppedWrites = hasDroppedWrites;
  }

  /**
   * Takes LevelDB's lock. LevelDB turns its log into a table at every open, but no entry changes.
   * @param readText reads a small text file, or returns undefined.
   * @throws KvError `STORAGE_FAILED`
   */
  static async open(
    directory: Directory,
    readText: (path: string) => string | undefined,
  ): Promise<LevelReader> {
    const { path } = directory;
    const db = await openDb(path);
    try {
      // LevelDB reports dropped parts of a log only in these files. The previous process may have died before it recorded its report.
      const isReported = ['LOG', 'LOG.old'].some((file) => DROPPED.test(readText(`${path}/${file}`) ?? ''));
      return new LevelReader(db, await checkFsyncMarker(directory, db.getSync(SYNCED_KEY), isReported));
    } catch (error) {
      await db.close();
      throw cannotOpen(path, error);
    }
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#db.getSync(key);
    } catch (error) {
      const problem = `cannot read the LevelDB data in ${this.#db.location}: ${messageOf(error)}`;
      throw definite('STORAGE_FAILED', `${problem}${adviceFor(error)}`, error);
    }
  }

  iterate({ from, to }: EngineRange): SourceIterator {
    const bounds = to === undefined ? { gte: from } : { gte: from, lt: to };
    const iterator = this.#db.iterator({ ...bounds, highWaterMarkBytes: READ_AHEAD_BYTES });
    return {
      async next(count) {
        const entries: EngineEntry[] = [];
        while (entries.length < count) {
          const more = await iterator.nextv(count - entries.length);
          if (more.length === 0) break;
          entries.push(...more);
        }
        return entries;
      },
      close: () => iterator.close(),
    };
  }

  close(): Promise<void> {
    return this.#db.close();
  }
}

async function openDb(path: string) {
  const { ClassicLevel } = await import('classic-level').catch((error: unknown) => {
    const problem = `${path} holds LevelDB data, whose conversion needs the optional package classic-level, which does not load`;
    const cause = messageOf(error).trim().split('\n')[0];
    const advice =
      'install Quoral again on this machine with "npm install --include=optional", or start the node with an empty directory and --join';
    throw definite('STORAGE_FAILED', `${problem} (${cause}): ${advice}`, error);
  });
  const db = new ClassicLevel<Uint8Array, Uint8Array>(path, { keyEncoding: 'view', valueEncoding: 'view' });
  await db.open({ createIfMissing: false }).catch((error: Error) => {
    throw cannotOpen(path, error.cause ?? error);
  });
  return db;
}

function cannotOpen(path: string, error: unknown): KvError {
  if (codeOf(error) === 'LEVEL_LOCKED') return inUseError(path);
  return definite('STORAGE_FAILED', `cannot open ${path}: ${messageOf(error)}${adviceFor(error)}`, error);
}

function adviceFor(error: unknown): string {
  return codeOf(error) === 'LEVEL_CORRUPTION' ? '; replace this node, or restore the directory' : '';
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
