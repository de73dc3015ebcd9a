/** Defines the `import` and `export` commands. */

import { argument, type Command, integerParser, Option } from '../command-line.ts';
import { exportRecords } from '../commands/export.ts';
import { type ImportInput, importRecords, withInput } from '../commands/import.ts';
import { importRdb } from '../commands/import-rdb.ts';
import { writeWarning } from '../output/warning.ts';
import type { ExitCode, Session } from '../session.ts';
import { EXPORT_FORMATS, type ExportFormat } from '../transfer/export-format.ts';
import { FORMATS, type Format } from '../transfer/input/read-items.ts';
import { columnsOf, type GivenColumns } from '../transfer/input/table.ts';
import { type LeasePolicy, parseLeasePolicy } from '../transfer/leases.ts';
import { isRedisUrl } from '../transfer/redis/url.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';
import {
  addMigrationOptions,
  CONCURRENCY_DEFAULT,
  givenOption,
  MIGRATION_FLAGS,
  type MigrationFlags,
  migrationOptionsOf,
  runMigration,
  SERVER_FLAGS,
} from './migration-options.ts';

export function addTransferCommands(program: Command, action: ActionMaker): void {
  const importing = program
    .command('import <source>')
    .description(
      'import a JSON, CSV or RDB file (- reads standard input), or a running Redis from its redis:// URL',
    )
    .addOption(new Option('--format <format>', 'input format (default: detected)').choices(FORMATS))
    .option(
      '--columns <names>',
      'column names for a file without a header row, such as key,value or key;value',
      columnsOf,
    )
    .option('--key-column <names>', 'store each row or object as JSON, under a key from these columns')
    .option('--view <name>', "with --key-column: write the keys of the client library's view of this name")
    .option('--no-quotes', 'treat quotes in a CSV or TSV file as ordinary text')
    .option('--encoding <name>', 'character encoding of non-Unicode input, such as windows-1252')
    .option(
      '--leases <choice>',
      'etcd: skip, permanent, or a TTL for leased keys',
      argument(parseLeasePolicy),
    )
    .option('--source-db <n>', 'RDB: import only this database of the file', integerParser(0, 2 ** 31))
    .option(
      '--concurrency <n>',
      'maximum number of records in flight',
      integerParser(1, 1000),
      CONCURRENCY_DEFAULT,
    )
    .option('--attempts <n>', 'maximum attempts per record', integerParser(1, 100), 5)
    .option('--strict', 'stop at the first line that cannot be stored')
    .option('--rejects <file>', 'save the lines that were not stored to this file')
    .option('--force', 'overwrite the rejects file if it exists')
    .option('--quiet', 'do not show progress');
  addMigrationOptions(importing, 'source')
    .addHelpText('after', IMPORT_HELP)
    .action(
      action<ImportFlags>(
        ({ dryRun, verify }) => (dryRun || verify ? 'reads' : 'writes'),
        (session, [source], flags) =>
          (isRedisUrl(source!) ? runRedisImport : runImport)(session, source!, flags),
      ),
    );
  const exporting = program
    .command('export [file]')
    .description(
      'export all records as text, not as a backup; a .gz file is compressed, and a redis:// URL is a running Redis',
    )
    .addOption(
      new Option('--format <format>', 'output format (default: from the file extension, or jsonl)').choices(
        EXPORT_FORMATS,
      ),
    )
    .option('--prefix <prefix>', 'export only the keys with this prefix')
    .option('--attempts <n>', 'maximum attempts per page of records', integerParser(1, 100), 10)
    .option('--quiet', 'do not show progress');
  addMigrationOptions(exporting, 'target')
    .option(
      '--concurrency <n>',
      `Redis: maximum number of keys in flight (default: ${CONCURRENCY_DEFAULT})`,
      integerParser(1, 1000),
    )
    .option('--strict', 'Redis: stop at the first key that cannot be stored')
    .option('--rejects <file>', 'Redis: save the names of the keys that were not stored to this file')
    .option('--force', 'Redis: overwrite the rejects file if it exists')
    .addHelpText('after', EXPORT_HELP)
    .action(
      action<ExportFlags>('reads', (session, [file = '-'], flags) =>
        (isRedisUrl(file) ? runRedisExport : runExport)(session, file, flags),
      ),
    );
}

interface ImportFlags extends MigrationFlags {
  readonly concurrency: number;
  readonly format?: Format;
  readonly columns?: GivenColumns;
  readonly keyColumn?: string;
  readonly view?: string;
  readonly encoding?: string;
  readonly leases?: LeasePolicy;
  readonly quotes: boolean;
  readonly sourceDb?: number;
}

interface ExportFlags extends MigrationFlags {
  readonly format?: ExportFormat;
}

const FILE_FLAGS = ['format', 'columns', 'keyColumn', 'view', 'encoding', 'leases'] as const;

function givenTextOption(flags: ImportFlags): string | undefined {
  return flags.quotes ? givenOption(flags, FILE_FLAGS) : '--no-quotes';
}

function runRedisImport(session: Session, url: string, flags: ImportFlags): Promise<ExitCode> {
  const misplaced = givenTextOption(flags) ?? givenOption(flags, ['sourceDb']);
  if (misplaced !== undefined) throw new UsageError(`${misplaced} applies to files, not to a Redis source`);
  return runMigration(session, url, 'source', flags);
}

function runRedisExport(session: Session, url: string, flags: ExportFlags): Promise<ExitCode> {
  if (flags.format !== undefined) throw new UsageError('--format applies to files, not to a Redis target');
  return runMigration(session, url, 'target', flags);
}

function runExport(session: Session, file: string, flags: ExportFlags): Promise<ExitCode> {
  const misplaced = givenOption(flags, [...MIGRATION_FLAGS, 'concurrency', 'strict', 'rejects', 'force']);
  if (misplaced !== undefined)
    throw new UsageError(`${misplaced} applies to a redis:// target, not to a file`);
  if (/^[\w.-]+:\d{4,5}$/.test(file))
    writeWarning(
      session,
      `${file} is taken for a file name; to export to a Redis there, use redis://${file}`,
    );
  const { prefix, quiet = false, format, attempts } = flags;
  return exportRecords(session, file, { prefix, quiet, format, attempts });
}

function runImport(session: Session, file: string, flags: ImportFlags): Promise<ExitCode> {
  const misplaced = givenOption(flags, SERVER_FLAGS);
  if (misplaced !== undefined)
    throw new UsageError(`${misplaced} applies to a redis:// source, not to a file`);
  if (flags.view !== undefined && flags.keyColumn === undefined)
    throw new UsageError('--view needs --key-column');
  return withInput(session, file, { rejects: flags.rejects, force: flags.force === true }, (input) =>
    input.isRdb ? runRdbImport(session, input, flags) : runTextImport(session, file, input, flags),
  );
}

function runRdbImport(session: Session, input: ImportInput, flags: ImportFlags): Promise<ExitCode> {
  const misplaced = givenTextOption(flags);
  if (misplaced !== undefined) throw new UsageError(`${misplaced} does not apply to an RDB file`);
  return importRdb(session, input, {
    ...migrationOptionsOf(session, 'source', flags),
    sourceDb: flags.sourceDb,
  });
}

function runTextImport(
  session: Session,
  file: string,
  input: ImportInput,
  flags: ImportFlags,
): Promise<ExitCode> {
  const misplaced = givenOption(flags, [...MIGRATION_FLAGS, 'sourceDb']);
  if (misplaced !== undefined)
    throw new UsageError(`${misplaced} applies to data from Redis, but ${input.name} is not an RDB file`);
  const { strict = false, force = false, quiet = false, rejects, format, columns, encoding } = flags;
  const { concurrency, attempts, keyColumn, view } = flags;
  const reading = {
    format,
    columns,
    keyColumn,
    view,
    encoding,
    hasQuotes: flags.quotes,
    leases: flags.leases,
  };
  return importRecords(session, file, input, {
    ...reading,
    concurrency,
    attempts,
    strict,
    rejects,
    force,
    quiet,
  });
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
  RDB          a dump of Redis 5 to 8 or of Valkey, with its databases, TTLs and functions; it is checked whole
               before anything is stored, and then copied like a running Redis

A "value" that is an object is stored as its JSON. With --key-column id, each CSV row or JSON object is stored whole, as
JSON, and a row whose key is missing or repeated fails. Several columns, such as user,id, are joined with colons. With
--view they are the parts of a key: a JSON number is an integer and text is a string, unless you write id:number or
id:string.

Otherwise, other columns and fields are ignored with a note, unless they look like an expiry, such as "ttl". Records
that have already expired are skipped.

A failed write is retried, up to --attempts attempts in all, even if it may have happened. The value and expiry time
are absolute, so a repeat is harmless unless another client writes the same key in between. Lines with the same key
are stored in file order.

A line that cannot be stored is reported and skipped, and the exit code is 2.

redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS, copies the strings, collections and
streams of a running Redis or Valkey, with their TTLs, and only reads from it. Each database keeps its number. With a
DATABASE, only that one is copied, and --db may name another to receive it. Every key that is not copied is listed, and
the exit code is 2. --dry-run and --verify exit with 1 if they list a key.

--follow copies while the application runs. When it says "ready", stop the writers and type "finish". The exit code is
0 only if both sides then agree. It deletes only values that it has written.`;

const EXPORT_HELP = `
redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS, writes every key to a running Redis or Valkey,
with its TTL, database and consumer groups. A key that has another value there is listed and kept, unless --replace
is given. --dry-run, --verify, --follow and the exit codes are those of "kvcli import".`;
