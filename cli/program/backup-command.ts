/** Defines the `backup` command and its `verify` subcommand. */
import type { Command } from '../command-line.ts';
import { type BackupOptions, takeBackup } from '../commands/backup.ts';
import { verifyBackupFile } from '../commands/backup-verify.ts';
import type { ActionMaker } from './action.ts';

const HELP = `
If the backup contains a write, it contains every write that was acknowledged before that one began. It includes
expiry times and users. The cluster keeps serving, apart from a short pause of writes at the start.

Examples:
  (umask 077; kvcli secret new > backup.key)
  kvcli backup shop.backup --key-file backup.key
  kvcli backup verify shop.backup --key-file backup.key`;

export function addBackupCommand(program: Command, action: ActionMaker): void {
  const backup = program
    .command('backup <file>')
    .description('take a point-in-time backup of the cluster; - writes standard output')
    .option('--key-file <file>', 'encrypt or decrypt with the key in this file')
    .option('--quiet', 'do not show progress')
    // Otherwise `backup help` would write a backup named "help".
    .helpCommand(true)
    .addHelpText('after', HELP)
    .action(action('reads', (session, [file]) => takeBackup(session, file!, optionsOf(backup))));
  backup
    .command('verify <file>')
    .description('check a backup file without contacting a node; - reads standard input')
    .action(action('reads', (session, [file]) => verifyBackupFile(session, file!, optionsOf(backup))));
}

/** commander gives these options to `backup` even when they follow `verify`. */
function optionsOf(backup: Command): BackupOptions {
  const { keyFile, quiet = false } = backup.opts<{ keyFile?: string; quiet?: true }>();
  return { keyFile, quiet };
}
