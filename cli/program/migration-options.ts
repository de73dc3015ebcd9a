/** The options that `import` and `export` take for a Redis URL. */
import { latin1 } from '../../src/base/bytes.ts';
import { argument, type Command } from '../command-line.ts';
import { type MigrateOptions, migrate } from '../commands/migrate.ts';
import type { ExitCode, Session } from '../session.ts';
import { decodeArgument } from '../text/byte-encoding.ts';
import { parseDurationMs } from '../text/duration.ts';
import type { Role } from '../transfer/redis/pipeline.ts';
import { UsageError } from '../usage-error.ts';

type AccessFlag = `${Role}${'PasswordFile' | 'TlsCa' | 'TlsCert' | 'TlsKey'}`;

/** Those of a file import too. */
export interface RunFlags {
  readonly concurrency?: number;
  readonly attempts: number;
  readonly strict?: true;
  readonly rejects?: string;
  readonly force?: true;
  readonly quiet?: true;
}

export interface MigrationFlags extends RunFlags, Readonly<Partial<Record<AccessFlag, string>>> {
  readonly dryRun?: true;
  readonly verify?: true;
  readonly follow?: true;
  readonly finishFile?: string;
  readonly finishTimeout?: number;
  readonly ttlTolerance?: number;
  readonly shard?: true;
  readonly dropFieldTtls?: true;
  readonly replace?: true;
  readonly prefix?: string;
}

export const CONCURRENCY_DEFAULT = 256;
const TTL_TOLERANCE_MS_DEFAULT = 5000;
const FINISH_TIMEOUT_MS_DEFAULT = 60_000;

/** Those of {@link MIGRATION_FLAGS} that need a running Redis. */
export const SERVER_FLAGS: readonly (keyof MigrationFlags)[] = [
  'follow',
  'finishFile',
  'finishTimeout',
  'replace',
  ...(['source', 'target'] as const).flatMap((role) =>
    (['PasswordFile', 'TlsCa', 'TlsCert', 'TlsKey'] as const).map((name) => `${role}${name}` as const),
  ),
];

/** The flags that {@link addMigrationOptions} adds. */
export const MIGRATION_FLAGS: readonly (keyof MigrationFlags)[] = [
  'dryRun',
  'verify',
  ...SERVER_FLAGS,
  'ttlTolerance',
  'shard',
  'dropFieldTtls',
];

/** @param role of Redis. */
export function addMigrationOptions(command: Command, role: Role): Command {
  command
    .option('--dry-run', 'Redis: write nothing, and list what cannot be copied or will not work')
    .option('--verify', 'Redis: write nothing, and list the keys that differ between Redis and the cluster')
    .option('--follow', 'Redis: keep copying what changes, until you type "finish"')
    .option('--finish-file <file>', 'Redis: finish --follow when this file appears, instead')
    .option(
      '--finish-timeout <time>',
      'Redis: how long --follow keeps trying to finish while keys change or a side is down (default: 60s)',
      argument((text) => parseDurationMs(text, 's', 'The timeout')),
    )
    .option(
      '--ttl-tolerance <time>',
      'Redis: the difference in TTL that --verify and --follow accept (default: 5s)',
      argument((text) => parseDurationMs(text, 's', 'The tolerance')),
    );
  if (role === 'target') command.option('--replace', 'Redis: overwrite keys that it has with another value');
  else command.option('--shard', 'Redis: the source is one node of a Redis Cluster; copy its keys only');
  command.option(
    '--drop-field-ttls',
    'Redis: copy hashes without the TTLs of their fields; those fields then never expire',
  );
  const variable = `$QUORAL_${role.toUpperCase()}_PASSWORD`;
  return command
    .option(`--${role}-password-file <file>`, `Redis: file with its password (default: use ${variable})`)
    .option(`--${role}-tls-ca <file>`, 'Redis: certificate authorities to trust; implies TLS')
    .option(`--${role}-tls-cert <file>`, 'Redis: client certificate; implies TLS')
    .option(`--${role}-tls-key <file>`, 'Redis: private key of the client certificate');
}

/** The first of these options that is given, as it is typed. */
export function givenOption<Flags>(
  flags: Flags,
  names: readonly (keyof Flags & string)[],
): string | undefined {
  const name = names.find((each) => flags[each] !== undefined);
  return name && `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function runMigration(
  session: Session,
  url: string,
  role: Role,
  flags: MigrationFlags,
): Promise<ExitCode> {
  return migrate(session, url, migrationOptionsOf(session, role, flags));
}

export function migrationOptionsOf(session: Session, role: Role, flags: MigrationFlags): MigrateOptions {
  checkCombination(flags);
  const {
    concurrency = CONCURRENCY_DEFAULT,
    attempts,
    strict = false,
    force = false,
    quiet = false,
    rejects,
  } = flags;
  return {
    role,
    mode: flags.dryRun ? 'dry-run' : flags.verify ? 'verify' : 'copy',
    follows: flags.follow === true,
    finishFile: flags.finishFile,
    finishTimeoutMs: flags.finishTimeout ?? FINISH_TIMEOUT_MS_DEFAULT,
    isShard: flags.shard === true,
    dropsFieldTtls: flags.dropFieldTtls === true,
    replaces: flags.replace === true,
    prefix:
      flags.prefix === undefined ? '' : latin1(decodeArgument(flags.prefix, session.settings.keys, 'prefix')),
    ttlToleranceMs: flags.ttlTolerance ?? TTL_TOLERANCE_MS_DEFAULT,
    passwordFile: flags[`${role}PasswordFile`],
    tls: { tlsCa: flags[`${role}TlsCa`], tlsCert: flags[`${role}TlsCert`], tlsKey: flags[`${role}TlsKey`] },
    concurrency,
    attempts,
    strict,
    force,
    quiet,
    rejects,
  };
}

function checkCombination(flags: MigrationFlags): void {
  const withVerify = flags.verify && givenOption(flags, ['dryRun', 'follow']);
  if (withVerify) throw new UsageError(`${withVerify} and --verify are mutually exclusive`);
  if (flags.ttlTolerance !== undefined && !flags.verify && !flags.follow)
    throw new UsageError('--ttl-tolerance needs --verify or --follow');
  const ofFollow = givenOption(flags, ['finishFile', 'finishTimeout']);
  if (ofFollow !== undefined && !flags.follow) throw new UsageError(`${ofFollow} needs --follow`);
}
