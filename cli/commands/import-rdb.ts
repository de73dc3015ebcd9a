/** `kvcli import dump.rdb`: checks the whole file, and then migrates from it as from a running Redis. */
import { COLLECTION_BYTES_MAX_DEFAULT } from '../../src/base/limits.ts';
import { redisCliOptions } from '../hosts.ts';
import { startProgress } from '../output/progress.ts';
import { writeWarning } from '../output/warning.ts';
import { type ExitCode, nextTurn, type Session } from '../session.ts';
import { hiddenKeys, hiddenKeysWarning } from '../transfer/cluster-view.ts';
import { unsupportedFormatError } from '../transfer/input/read-items.ts';
import { AOF } from '../transfer/input/shape.ts';
import type { Findings } from '../transfer/migration/findings.ts';
import { Migration, workOf } from '../transfer/migration/migration.ts';
import { noClusterWarning, type OpenCluster, openCluster } from '../transfer/migration/open-sides.ts';
import type { Outcome } from '../transfer/migration/report.ts';
import type { Scope } from '../transfer/migration/store.ts';
import { AofBase, type Contents, inspect } from '../transfer/rdb/inspect.ts';
import { transferLibraries } from '../transfer/rdb/libraries.ts';
import { RdbFile, type RdbInput } from '../transfer/rdb/rdb-file.ts';
import { RdbStore } from '../transfer/rdb/rdb-store.ts';
import { UsageError } from '../usage-error.ts';
import { type MigrateOptions, runAndReport } from './migrate.ts';

export interface RdbOptions extends MigrateOptions {
  /** The only database of the file to import. */
  readonly sourceDb: number | undefined;
}

export async function importRdb(session: Session, input: RdbInput, options: RdbOptions): Promise<ExitCode> {
  const startedMs = session.clock.monotonicMs();
  // A pipe can be read only once, so an unreachable cluster should fail first.
  if (options.mode !== 'dry-run') await session.client();
  return runAndReport(session, options, async (findings) => {
    const file = await RdbFile.open(session, input);
    try {
      const contents = await check(session, file, options);
      const scope = scopeOf(session, contents, options);
      let resent = 0;
      const retries = { attempts: options.attempts, onRetry: () => resent++ };
      const opened = await openCluster(session, { ...options, scope, retries });
      const parts = { ...opened, file, contents, scope, findings };
      const outcome = await transfer(session, parts, options).finally(opened.close);
      return { ...outcome, resent, elapsedMs: session.clock.monotonicMs() - startedMs };
    } finally {
      file.close();
    }
  });
}

async function check(session: Session, file: RdbFile, { quiet }: RdbOptions): Promise<Contents> {
  const progress = startProgress({ ...session, label: 'check', totalBytes: 2 * file.source().length, quiet });
  try {
    return await inspect(file, (doneBytes, keys) => {
      progress.update(doneBytes, keys);
      return nextTurn(session);
    });
  } catch (error) {
    if (!(error instanceof AofBase)) throw error;
    throw unsupportedFormatError(AOF, { path: file.name, redisServer: redisCliOptions(session.hosts[0]!) });
  } finally {
    progress.stop();
  }
}

/** A selected database of the cluster receives one database of the file, never a merger of several. */
function scopeOf({ db }: Session, { keyCounts }: Contents, { sourceDb }: RdbOptions): Scope {
  const databases = [...keyCounts.keys()];
  if (sourceDb !== undefined && !keyCounts.has(sourceDb))
    throw new UsageError(
      `the file has no key in database ${sourceDb}; it has keys in ${databases.join(', ') || 'none'}`,
    );
  if (sourceDb !== undefined || db === undefined) return { database: sourceDb, prefix: '' };
  if (databases.length <= 1) return { database: databases[0] ?? db, prefix: '' };
  throw new UsageError(
    `database ${db} of the cluster is selected, but the file has the databases ${databases.join(', ')}`,
    {
      advice: 'copy one of them into it with --source-db, or select none to copy all',
    },
  );
}

interface Parts extends OpenCluster {
  readonly file: RdbFile;
  readonly contents: Contents;
  readonly scope: Scope;
  readonly findings: Findings;
}

async function transfer(
  session: Session,
  parts: Parts,
  options: RdbOptions,
): Promise<Omit<Outcome, 'resent' | 'elapsedMs'>> {
  const [{ contents, scope, findings, hasCluster }, { mode, isShard, attempts, quiet }] = [parts, options];
  const view = { database: session.db ?? scope.database, prefix: new Uint8Array(), attempts };
  const hidden = mode === 'verify' && !isShard ? await hiddenKeys(session, view) : undefined;
  const warnings = [...contents.warnings];
  if (hidden !== undefined) warnings.push(hiddenKeysWarning({ ...hidden, failsCopy: false }));
  if (!hasCluster) warnings.push(noClusterWarning(session));
  if (!session.settings.json) for (const warning of warnings) writeWarning(session, warning);
  const sides = sidesOf(session, parts, options);
  const label = mode === 'copy' ? 'import' : mode;
  const progress = startProgress({ ...session, label, totalBytes: workOf(sides, options), quiet });
  const tally = new Migration(
    { session, sides, progress, findings, warn: (warning) => warnings.push(warning) },
    { ...options, willFollow: false, listsExtraKeys: false },
  );
  await tally.run().finally(() => progress.stop());
  const libraries =
    tally.stopped === undefined
      ? await transferLibraries(session, contents.libraries, { mode, findings })
      : 0;
  const filtered = hidden !== undefined;
  return {
    mode,
    role: 'source',
    tally,
    libraries,
    compatibility: undefined,
    findings,
    warnings,
    filtered,
    evicted: 0,
  };
}

function sidesOf(session: Session, parts: Parts, { dropsFieldTtls }: RdbOptions) {
  const { file, contents, scope, cluster, limits, close } = parts;
  const counts = [...contents.keyCounts].filter(([database]) => database === (scope.database ?? database));
  const source = new RdbStore(session, file, {
    scope,
    keyCount: counts.reduce((sum, [, count]) => sum + count, 0),
    clock: cluster.clock,
    collectionBytesMax: limits.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT,
    dropsFieldTtls,
  });
  const precision = { hasStreamCounters: true, hasDeliveryTimes: true };
  return { source, target: cluster, precision, clocksMs: () => [cluster.clock.nowMs], close };
}
