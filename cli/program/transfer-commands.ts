/** Defines the `import` and `export` commands. */

import { argument, type Command, integerParser, Option } from '../command-line.js';
import { exportRecords } from '../commands/export.js';
import { importRecords } from '../commands/import.js';
import { importRedis } from '../commands/import-redis.js';
import type { ExitCode, Session } from '../session.js';
import { parseDurationMs } from '../text/duration.js';
import { EXPORT_FORMATS, type ExportFormat } from '../transfer/export-format.js';
import { FORMATS, type Format } from '../transfer/input/read-items.js';
import { columnsOf, type GivenColumns } from '../transfer/input/table.js';
import { type LeasePolicy, parseLeasePolicy } from '../transfer/leases.js';
import { isRedisUrl } from '../transfer/redis/url.js';
import { UsageError } from '../usage-error.js';
import type { ActionMaker } from './action.js';

export function addTransferCommands(program: Command, action: ActionMaker): void {
  program
    .command('import <source>')
    .description(
      'import a JSON or CSV file (- reads standard input), or a running Redis from its redis:// URL',
    )
    .addOption(new Option('--format <format>', 'input format (default: detected)').choices(FORMATS))
    .option(
      '--columns <names>',
      'column names for a file without a header row, such as key,value or key;value',
      columnsOf,
    )
    .option('--no-quotes', 'treat quotes in a CSV or TSV file as ordinary text')
    .option('--encoding <name>', 'character encoding of non-Unicode input, such as windows-1252')
    .option(
      '--leases <choice>',
      'etcd: skip, permanent, or a TTL for leased keys',
      argument(parseLeasePolicy),
    )
    .option('--concurrency <n>', 'maximum number of records in flight', integerParser(1, 1000), 256)
    .option('--attempts <n>', 'maximum attempts per record', integerParser(1, 100), 5)
    .option('--strict', 'stop at the first line that cannot be stored')
    .option('--rejects <file>', 'save the lines that were not stored to this file')
    .option('--force', 'overwrite the rejects file if it exists')
    .option('--quiet', 'do not show progress')
    .option('--dry-run', 'Redis: write nothing, and list the keys that cannot be copied')
    .option(
      '--verify',
      'Redis: write nothing, and list the keys that differ between the source and the cluster',
    )
    .option(
      '--ttl-tolerance <time>',
      'Redis: the difference in TTL that --verify accepts (default: 5s)',
      argument((text) => parseDurationMs(text, 's', 'The tolerance')),
    )
    .option('--shard', 'Redis: the source is one node of a Redis Cluster; copy its keys only')
    .option(
      '--source-password-file <file>',
      'Redis: file with its password (default: use $QUORAL_SOURCE_PASSWORD)',
    )
    .option('--source-tls-ca <file>', 'Redis: certificate authorities to trust; implies TLS')
    .option('--source-tls-cert <file>', 'Redis: client certificate; implies TLS')
    .option('--source-tls-key <file>', 'Redis: private key of the client certificate')
    .addHelpText('after', IMPORT_HELP)
    .action(
      action<ImportFlags>(
        ({ dryRun, verify }) => (dryRun || verify ? 'reads' : 'writes'),
        (session, [source], flags) =>
          (isRedisUrl(source!) ? runRedisImport : runImport)(session, source!, flags),
      ),
    );
  program
    .command('export [file]')
    .description('export all records as text, not as a backup; a .gz file is compressed')
    .addOption(
      new Option('--format <format>', 'output format (default: from the file extension, or jsonl)').choices(
        EXPORT_FORMATS,
      ),
    )
    .option('--prefix <prefix>', 'export only the keys with this prefix')
    .option('--attempts <n>', 'maximum attempts per page of records', integerParser(1, 100), 10)
    .option('--quiet', 'do not show progress')
    .action(
      action<{ prefix?: string; quiet?: true; format?: ExportFormat; attempts: number }>(
        'reads',
        (session, [file], { prefix, quiet, format, attempts }) =>
          exportRecords(session, file ?? '-', { prefix, quiet: quiet ?? false, format, attempts }),
      ),
    );
}

interface ImportFlags {
  readonly concurrency: number;
  readonly attempts: number;
  readonly strict?: true;
  readonly rejects?: string;
  readonly force?: true;
  readonly quiet?: true;
  readonly format?: Format;
  readonly columns?: GivenColumns;
  readonly encoding?: string;
  readonly leases?: LeasePolicy;
  readonly quotes: boolean;
  readonly dryRun?: true;
  readonly verify?: true;
  readonly ttlTolerance?: number;
  readonly shard?: true;
  readonly sourcePasswordFile?: string;
  readonly sourceTlsCa?: string;
  readonly sourceTlsCert?: string;
  readonly sourceTlsKey?: string;
}

const TTL_TOLERANCE_MS_DEFAULT = 5000;
const FILE_FLAGS = ['format', 'columns', 'encoding', 'leases'] as const;
const REDIS_FLAGS = [
  'dryRun',
  'verify',
  'ttlTolerance',
  'shard',
  'sourcePasswordFile',
  'sourceTlsCa',
  'sourceTlsCert',
  'sourceTlsKey',
] as const;

/** The first of these options that is given, as it is typed. */
function givenOption(flags: ImportFlags, names: readonly (keyof ImportFlags)[]): string | undefined {
  const name = names.find((each) => flags[each] !== undefined);
  return name && `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function runRedisImport(session: Session, url: string, flags: ImportFlags): Promise<ExitCode> {
  const misplaced = flags.quotes ? givenOption(flags, FILE_FLAGS) : '--no-quotes';
  if (misplaced !== undefined) throw new UsageError(`${misplaced} applies to files, not to a Redis source`);
  if (flags.dryRun && flags.verify) throw new UsageError('--dry-run and --verify are mutually exclusive');
  if (flags.ttlTolerance !== undefined && !flags.verify)
    throw new UsageError('--ttl-tolerance needs --verify');
  const { concurrency, attempts, strict = false, force = false, quiet = false, rejects } = flags;
  return importRedis(session, url, {
    mode: flags.dryRun ? 'dry-run' : flags.verify ? 'verify' : 'import',
    isShard: flags.shard === true,
    ttlToleranceMs: flags.ttlTolerance ?? TTL_TOLERANCE_MS_DEFAULT,
    passwordFile: flags.sourcePasswordFile,
    tls: { tlsCa: flags.sourceTlsCa, tlsCert: flags.sourceTlsCert, tlsKey: flags.sourceTlsKey },
    concurrency,
    attempts,
    strict,
    force,
    quiet,
    rejects,
  });
}

function runImport(session: Session, file: string, flags: ImportFlags): Promise<ExitCode> {
  const misplaced = givenOption(flags, REDIS_FLAGS);
  if (misplaced !== undefined)
    throw new UsageError(`${misplaced} applies to a redis:// source, not to a file`);
  const { strict = false, force = false, quiet = false, rejects, format, columns, encoding } = flags;
  const { concurrency, attempts } = flags;
  const reading = { format, columns, encoding, hasQuotes: flags.quotes, leases: flags.leases };
  return importRecords(session, file, { ...reading, concurrency, attempts, strict, rejects, force, quiet });
}

const IMPORT_HELP = `
The format is detected from the first bytes. gzip and UTF-16 are supported.
  JSON lines   {"key":"…","value":"…"}, with optional "expiresAt" (an ISO date with a time zone, or Unix
               milliseconds); use keyBase64 and valueBase64 for bytes that are not UTF-8; a collection or a key of
               another database also has "type" and "db", as "kvcli export" writes them
  JSON         an array of such records, or an object {"KEY":"VALUE",…}; use --format json if the object has
               a key named "key"
  CSV, TSV     a header row with key, value and optionally expiresAt, in any order; or use --columns
  etcd         the output of "etcdctl get --prefix PREFIX -w json"; a key with a lease fails without --leases

Other columns and fields are ignored with a note, unless they look like an expiry, such as "ttl". Records that have
already expired are skipped.

A failed write is retried, up to --attempts attempts in all, even if it may have happened. The value and expiry time
are absolute, so a repeat is harmless unless another client writes the same key in between. Lines with the same key
are stored in file order.

A line that cannot be stored is reported and skipped, and the exit code is 2.

redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS, copies the strings, collections and
streams of a running Redis or Valkey, with their TTLs, and only reads from it. Each database keeps its number. With a
DATABASE, only that one is copied, and --db may name another to receive it. Every key that is not copied is listed, and
the exit code is 2. --dry-run and --verify exit with 1 if they list a key.`;
