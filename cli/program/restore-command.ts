/** Defines the `restore` command. */
import { argument, type Command, integerParser, Option } from '../command-line.ts';
import { abandon, type RestoreOptions, restoreBackup } from '../commands/restore.ts';
import { parseDurationMs } from '../text/duration.ts';
import { parseTime } from '../transfer/given-time.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';

const RETRY_FOR_MS_DEFAULT = 120_000;

export function addRestoreCommand(program: Command, action: ActionMaker): void {
  program
    .command('restore [file]')
    .description('restore a backup file or directory into the cluster; - reads standard input')
    .option('--key-file <file>', 'the key of an encrypted backup')
    .option(
      '--at <time>',
      'of a directory: the last moment before this time, such as 30m or 2027-01-04T09:00:00Z (default: the latest)',
      argument(parseTime),
    )
    .option('--prefix <prefix>', 'restore only the keys with this prefix, and nothing else')
    .addOption(
      new Option(
        '--missing-only',
        'add only the keys that are absent; safe while applications run',
      ).conflicts(['overwrite']),
    )
    .option('--into <prefix>', 'put this prefix before each key, to restore beside the live keys')
    .option('--dry-run', 'say what would be added, replaced and skipped, and change nothing')
    .addOption(
      new Option('--abandon', 'end an unfinished restore, and keep the keys that it wrote').conflicts([
        'at',
        'prefix',
        'into',
        'missingOnly',
        'overwrite',
        'dryRun',
      ]),
    )
    .option('--overwrite', 'restore into a cluster that is not empty, replacing the keys that the backup has')
    .option('--no-users', 'do not restore users')
    .option('--no-functions', 'do not restore function libraries')
    .option('--no-settings', 'do not restore the settings of CONFIG SET')
    .option(
      '--min-token <n>',
      'also keep new fencing tokens above this one',
      integerParser(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--reset-tokens', 'allow new fencing tokens to be below those of the old cluster')
    .option('--concurrency <n>', 'maximum number of requests in flight', integerParser(1, 256), 8)
    .addOption(
      new Option('--retry-for <duration>', 'how long to retry a request that keeps failing')
        .argParser(argument((text) => parseDurationMs(text, 's', 'The duration')))
        .default(RETRY_FOR_MS_DEFAULT, '2m'),
    )
    .option('--quiet', 'do not show progress')
    .addHelpText('after', HELP)
    // A refusal changes no key, and the command reports later failures itself.
    .action(
      action<RestoreOptions>('reads', async (session, [file], options) => {
        if (options.abandon && file !== undefined) throw new UsageError('--abandon takes no file');
        if (options.abandon) return abandon(session, options);
        if (file === undefined) throw new UsageError('specify the backup to restore');
        return restoreBackup(session, file, options);
      }),
    );
}

const HELP = `
The whole file is verified before anything is written. The cluster must be empty, or have no keys with the prefix,
unless --missing-only or --overwrite is given. No restore deletes a key, or changes an existing user. During a restore
into an empty cluster, other clients get LOADING. With --prefix, --into or --missing-only, only keys are restored.

If a restore is interrupted, run the same command again, on any machine: it resumes. With --overwrite, it starts over.
For a directory, add the --at that the first run printed.`;
