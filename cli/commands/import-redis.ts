/** `kvcli import redis://…`: connects to the source and the cluster, runs a {@link Migration}, and reports its outcome. */

import { toBytes } from '../../src/base/bytes.js';
import { KvError } from '../../src/base/errors.js';
import { readPassword, resolveTls, type TlsFlags } from '../access.js';
import { OutputClosed } from '../output/output.js';
import { startProgress } from '../output/progress.js';
import { writeWarning } from '../output/warning.js';
import { ABSENT, DONE, type ExitCode, FAILED, type Session } from '../session.js';
import { AtomicFile } from '../transfer/files.js';
import { Findings } from '../transfer/migration/findings.js';
import { Migration, type MigrationOptions } from '../transfer/migration/migration.js';
import { report } from '../transfer/migration/report.js';
import { RedisServer } from '../transfer/redis/server.js';
import type { Login } from '../transfer/redis/survey.js';
import { DEFAULT_LIMITS, Target } from '../transfer/redis/target.js';
import { parseRedisUrl, type RedisUrl } from '../transfer/redis/url.js';
import { UsageError } from '../usage-error.js';
import { checkRejects, type RejectsOptions } from './import.js';

export interface RedisImportOptions extends Omit<MigrationOptions, 'database'>, RejectsOptions {
  readonly passwordFile: string | undefined;
  readonly tls: TlsFlags;
  readonly quiet: boolean;
}

export async function importRedis(
  session: Session,
  text: string,
  options: RedisImportOptions,
): Promise<ExitCode> {
  const url = parseRedisUrl(text);
  if (session.db !== undefined && url.database === undefined)
    throw new UsageError(
      `database ${session.db} of the cluster is selected, but the source's URL names none`,
      {
        advice: `copy one database into it with redis://HOST/${session.db}, or select none to copy all`,
      },
    );
  await checkRejects(options);
  const source = await openSource(session, url, options);
  let rejects: AtomicFile | undefined;
  try {
    rejects = options.rejects === undefined ? undefined : await AtomicFile.create(options.rejects);
    const exitCode = await migrate(session, source, new Findings(rejects), {
      ...options,
      database: url.database,
    });
    await rejects?.commit();
    return exitCode;
  } finally {
    source.close();
    await rejects?.discard();
  }
}

async function openSource(
  session: Session,
  url: RedisUrl,
  options: RedisImportOptions,
): Promise<RedisServer> {
  const { clock, signal, env } = session;
  const tls = await resolveTls(options.tls, url.isTls, '--source-tls');
  const fromFile = options.passwordFile === undefined ? undefined : await readPassword(options.passwordFile);
  return RedisServer.open({
    address: url.address,
    database: url.database,
    isShard: options.isShard,
    login: loginOf(url, fromFile, env.QUORAL_SOURCE_PASSWORD || undefined),
    isTls: tls !== undefined,
    network: session.network(tls),
    clock,
    signal,
  });
}

/** A single word before the `@` is the user if a password comes from elsewhere, and otherwise the password, as in redis-cli. */
function loginOf({ credentials }: RedisUrl, fromFile?: string, fromVariable?: string): Login | undefined {
  const isLonePassword = credentials.length === 1 && (fromFile ?? fromVariable) === undefined;
  const [user, inUrl] = (isLonePassword ? [undefined, ...credentials] : credentials).map((word) =>
    word?.length ? word : undefined,
  );
  const password = fromFile ?? inUrl ?? fromVariable;
  if (password === undefined && user === undefined) return undefined;
  // A user with the rule `nopass` accepts any password.
  return { username: user, password: toBytes(password ?? '') };
}

async function migrate(
  session: Session,
  source: RedisServer,
  findings: Findings,
  options: RedisImportOptions & MigrationOptions,
): Promise<ExitCode> {
  const { output, clock, settings } = session;
  const { mode, quiet } = options;
  const startedMs = clock.monotonicMs();
  const warnings: string[] = [];
  const warn = (warning: string) => {
    warnings.push(warning);
    if (!settings.json) writeWarning(session, warning);
  };
  source.survey.warnings.forEach(warn);
  const limits = await session
    .client()
    .then((client) => client.storeLimits())
    .catch((error: unknown) => {
      if (mode !== 'dry-run' || !(error instanceof KvError) || error.code !== 'CONNECT_FAILED') throw error;
      warn(`cannot connect to the cluster at ${session.hosts.join(', ')}, so the default limits apply`);
      return DEFAULT_LIMITS;
    });
  const total = source.survey.databases.reduce((sum, { keys }) => sum + (keys ?? Number.NaN), 0);
  const progress = startProgress({ output, clock, label: mode, totalBytes: total || undefined, quiet });
  const target = new Target(session, limits);
  const migration = new Migration({ session, source, target, findings, progress }, options);
  await migration.run().finally(() => progress.stop());
  source.condition.warnings().forEach(warn);
  const { evicted } = source.condition;
  const exitCode = exitCodeOf(migration, findings, options);
  const outcome = {
    mode,
    migration,
    findings,
    warnings,
    evicted,
    elapsedMs: clock.monotonicMs() - startedMs,
  };
  // A reader that stops early, such as `head`, must not turn a failure into a success.
  await report(session, outcome).catch((error: unknown) => {
    if (!(error instanceof OutputClosed)) throw error;
  });
  return exitCode;
}

function exitCodeOf(
  { stopped }: Migration,
  { total, counts }: Findings,
  { mode }: MigrationOptions,
): ExitCode {
  if (stopped !== undefined || counts.has('source') || counts.has('cluster')) return FAILED;
  if (total === 0) return DONE;
  return mode === 'import' ? FAILED : ABSENT;
}
