/** Defines the `backup` command and its subcommands. */
import { argument, type Command } from '../command-line.ts';
import { type BackupOptions, takeBackup } from '../commands/backup.ts';
import { type ChangesOptions, parseTimeOrPosition, printChanges } from '../commands/backup-changes.ts';
import { listBackups, verifyDirectory } from '../commands/backup-directory.ts';
import { followBackup } from '../commands/backup-follow.ts';
import { verifyBackupFile } from '../commands/backup-verify.ts';
import { parseDurationMs, parseKeepMs } from '../text/duration.ts';
import { isDirectory } from '../transfer/files.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';
import { givenOption } from './migration-options.ts';

/** commander gives these options to `backup` even when they follow a subcommand. */
interface Flags {
  readonly keyFile?: string;
  readonly quiet?: true;
  readonly force?: true;
  readonly follow?: true;
  readonly every?: number;
  readonly keep?: number;
}

const EVERY_MS_DEFAULT = 10_000;
const KEEP_MS_DEFAULT = 14 * 86_400_000;

const HELP = `
If the backup contains a write, it contains every write that was acknowledged before that one began. It includes
expiry times and users. The cluster keeps serving, apart from a short pause of writes at the start.

Examples:
  (umask 077; kvcli secret new > backup.key)
  kvcli backup shop.backup --key-file backup.key
  kvcli backup verify shop.backup --key-file backup.key
  kvcli backup --follow /backups/shop --keep 14d
  kvcli backup changes /backups/shop --since 1h --prefix shop:order:`;

export function addBackupCommand(program: Command, action: ActionMaker): void {
  const backup = program
    .command('backup <file>')
    .description('take a point-in-time backup of the cluster; - writes standard output')
    .option('--key-file <file>', 'encrypt or decrypt with the key in this file')
    .option('--follow', 'back up continuously into a directory; with "changes", keep printing new ones')
    .option(
      '--every <time>',
      'the time between the increments of --follow (default: 10s)',
      argument((text) => parseDurationMs(text, 's', 'The interval')),
    )
    .option('--keep <time>', 'how far back --follow keeps moments (default: 14d)', argument(parseKeepMs))
    .option('--force', 'replace the file even if it has over ten times as many keys as the cluster')
    .option('--quiet', 'do not show progress')
    // Otherwise `backup help` would write a backup named "help".
    .helpCommand(true)
    .addHelpText('after', HELP)
    .action(
      action<Flags>(
        'reads',
        (session, [path], { follow, every = EVERY_MS_DEFAULT, keep = KEEP_MS_DEFAULT }) =>
          follow
            ? followBackup(session, path!, { ...optionsOf(backup, []), everyMs: every, keepMs: keep })
            : takeBackup(session, path!, optionsOf(backup)),
      ),
    );
  backup
    .command('verify <file>')
    .description('check a backup file or directory without contacting a node; - reads standard input')
    .action(
      action('reads', async (session, [path]) => {
        const verify = path !== '-' && (await isDirectory(path!)) ? verifyDirectory : verifyBackupFile;
        return verify(session, path!, optionsOf(backup));
      }),
    );
  backup
    .command('list <directory>')
    .description('show the moments that a continuous backup can restore')
    .action(
      action('reads', (session, [path]) => {
        optionsOf(backup);
        return listBackups(session, path!);
      }),
    );
  backup
    .command('changes <directory>')
    .description('print the changes in a continuous backup as JSON lines; --follow keeps printing new ones')
    .requiredOption(
      '--since <time>',
      'a period such as 30m, a time such as 2027-01-04T09:00:00Z, or the position of an earlier line',
      argument(parseTimeOrPosition),
    )
    .option('--prefix <prefix>', 'only the keys with this prefix')
    .action(
      action<ChangesOptions>('reads', (session, [path], options) => {
        const { keyFile } = optionsOf(backup, ['every', 'keep']);
        return printChanges(session, path!, {
          ...options,
          keyFile,
          follow: backup.opts<Flags>().follow === true,
        });
      }),
    );
}

/** @throws UsageError if one of the `foreign` options is given. */
function optionsOf(
  backup: Command,
  foreign: readonly (keyof Flags)[] = ['follow', 'every', 'keep'],
): BackupOptions {
  const flags = backup.opts<Flags>();
  const given = givenOption(flags, foreign);
  if (given !== undefined) throw new UsageError(`${given} applies only to "kvcli backup --follow DIRECTORY"`);
  return { keyFile: flags.keyFile, quiet: flags.quiet === true, force: flags.force === true };
}
