/**
 * Copies a LevelDB store into a log engine, and logs the progress. An interrupted copy resumes at the next start.
 * After a refusal, the release that wrote the store can still run on it.
 */
import { join } from 'node:path';
import { definite } from '../base/errors.ts';
import { exists, removeAll } from '../os/data-directory.ts';
import { SystemDisk } from '../os/disk-space.ts';
import { FileDirectory } from '../os/file-directory.ts';
import { readText } from '../os/text-file.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import {
  beginMigration,
  type MigrationSource,
  migrateEngine,
  sizeOf,
  sourceFingerprint,
} from '../storage/level/engine-migration.ts';
import { LevelReader } from '../storage/level/level-reader.ts';
import { requireRoom } from '../storage/level/migration-room.ts';
import type { LogEngine } from '../storage/log/log-engine.ts';

const PROGRESS_MS = 2000;

export interface CopyOptions {
  /** The LevelDB directory. */
  readonly path: string;
  readonly copyPath: string;
  /** Creates the target engine. Called again if a partial copy is discarded. */
  readonly makeEngine: () => LogEngine;
  /** The memory in which the node must index the keys. */
  readonly memoryBytes: number;
  /** Rejects if the node would refuse to start on this store. */
  readonly check: (store: MigrationSource) => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
}

export async function copyLevel(options: CopyOptions): Promise<void> {
  const { path, copyPath, makeEngine, memoryBytes, check, clock, log } = options;
  const unopened = fingerprint(path);
  const from = await LevelReader.open(new FileDirectory(path), readText);
  let to = makeEngine();
  try {
    await check(from);
    const hasCopy = await exists(copyPath);
    if (hasCopy) await to.open();
    if (!hasCopy || sourceFingerprint(to) !== unopened) {
      await to.close();
      await removeAll(copyPath);
      log.info('found LevelDB data; counting its keys before the migration to the log engine');
      requireRoom(path, await sizeOf(from), { memoryBytes, disk: await new SystemDisk(path).measure() });
      to = makeEngine();
      await to.open();
    }
    // Closing the engine would clear its report of dropped writes before any node has acted on it, so store the report
    // again.
    if (to.hasDroppedWrites) await to.recordDropped(to.droppedSlots);
    if (from.hasDroppedWrites) await to.recordDropped();
    await beginMigration(to, fingerprint(path));
    log.info('migrating data to the log engine; if interrupted, the migration resumes at the next start');
    const { onProgress, done } = progress(clock, log);
    await migrateEngine({ from, to, onProgress, onUnreadable: (slot) => to.recordDropped([slot]) });
    // The copy can take long, and a member may have started meanwhile.
    await check(from);
    done();
  } finally {
    await from.close();
    await to.close();
  }
}

/** CURRENT names the manifest, which changes at every open. So it shows whether the store was opened since the copy began. */
function fingerprint(path: string): string {
  const current = readText(join(path, 'CURRENT'));
  if (current !== undefined) return current;
  const message = `cannot read the file CURRENT in ${path}: restore the directory, or replace this node`;
  throw definite('STORAGE_FAILED', message);
}

function progress(
  clock: Clock,
  log: Log,
): { onProgress: (entries: number, share: number) => void; done: () => void } {
  const startedMs = clock.monotonicMs();
  let loggedMs = startedMs;
  let copied = 0;
  const onProgress = (entries: number, share: number): void => {
    copied = entries;
    if (clock.monotonicMs() - loggedMs < PROGRESS_MS) return;
    loggedMs = clock.monotonicMs();
    log.info('migrating data to the log engine', { entries, percent: Math.floor(share * 100) });
  };
  const done = (): void =>
    log.info('migration to the log engine complete', {
      entries: copied,
      ms: Math.round(clock.monotonicMs() - startedMs),
    });
  return { onProgress, done };
}
