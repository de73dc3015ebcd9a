/** Defines the `secret` command. */
import type { Command } from '../command-line.ts';
import { printNewSecret } from '../commands/secret.ts';
import type { ActionMaker } from './action.ts';

const HELP = `
Give the same files to every node:
  (umask 077; kvcli secret new > cluster.secret; kvcli secret new > password)
  kvd --name n1 --cluster-secret-file cluster.secret --password-file password`;

export function addSecretCommand(program: Command, action: ActionMaker): void {
  program
    .command('secret')
    .description('create a cluster secret or a backup key')
    .command('new')
    .description('print a random secret for kvd --cluster-secret-file or kvcli backup --key-file')
    .addHelpText('after', HELP)
    .action(action('reads', printNewSecret));
}
