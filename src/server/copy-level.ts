/** Copies a LevelDB store into a log engine, and logs the progress. An interrupted copy resumes at the next start. */
import { join } from 'node:path';
import { definite } from '../base/errors.js';
import { removeAll } from '../os/data-directory.js';
import { readText } from '../os/text-file.js';
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';
import { beginMigration, migrateEngine, migrationSource } from '../storage/level/engine-migration.js';
import { LevelEngine } from '../storage/level/level-engine.js';
import type { LogEngine } from '../storage/log/log-engine.js';
import { lockedDirectory } from './locked-directory.js';

const PROGRESS_MS = 2000;

export interface CopyOptions {
  /** The LevelDB directory. */
  readonly path: string;
  readonly copyPath: string;
  /** Creates the target engine. Called again if a partial copy is discarded. */
  readonly makeEngine: () => LogEngine;
  readonly clock: Clock;
  readonly log: Log;
}

export async function copyLevel({ path, copyPath, makeEngine, clock, log }: CopyOptions): Promise<void> {
  // CURRENT names the manifest, which changes at every open. So it shows whether the store was opened since the copy
  // began.
  const source = (): string => {
    const current = readText(join(path, 'CURRENT'));
    if (current !== undefined) return current;
    const message = `cannot read the file CURRENT in ${path}: restore the directory, or replace this node`;
    throw definite('STORAGE_FAILED', message);
  };
  const unopened = source();
  let to = makeEngine();
  await to.open();
  const begun = migrationSource(to);
  if (begun !== unopened) {
    await to.close();
    await removeAll(copyPath);
    to = makeEngine();
    await to.open();
  }
  const from = new LevelEngine({ path, readText, directory: lockedDirectory(path) });
  try {
    // Closing the engine would clear its report of dropped writes before any node has acted on it, so store the report
    // again.
    if (to.hasDroppedWrites) await to.recordDropped(to.droppedSlots);
    await from.open();
    if (from.hasDroppedWrites) await to.recordDropped();
    await beginMigration(to, source());
    log.info('migrating data to the log engine; if interrupted, the migration resumes at the next start');
    const { onProgress, done } = progress(clock, log);
    await migrateEngine({ from, to, onProgress, onUnreadable: (slot) => to.recordDropped([slot]) });
    done();
  } finally {
    await from.close();
    await to.close();
  }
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
