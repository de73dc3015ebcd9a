/** Defines the `tls` command. */
import type { Command } from '../command-line.ts';
import { initTls } from '../commands/tls.ts';
import type { ActionMaker } from './action.ts';

const HELP = `
All nodes share the one certificate. The authority's key is not kept, so list every host that may get a node.`;

export function addTlsCommand(program: Command, action: ActionMaker): void {
  program
    .command('tls')
    .description('create TLS certificates for a trial')
    .command('init')
    .description('write ca.pem, node.pem and node-key.pem; never overwrites a file')
    .argument('<directory>', 'where to write the files; created if missing')
    .requiredOption('--hosts <a,b>', 'the host names and IP addresses at which the nodes are reached')
    .addHelpText('after', HELP)
    .action(action('reads', initTls));
}
