/**
 * The Redis Cluster commands of the main port. All fail with the error of a Redis server that has cluster support disabled, so clients
 * treat the node as a standalone server that serves every key. `cluster-port.ts` has the working ones.
 */

import type { Command, CommandContext } from '../execution/command-context.ts';

const REFUSED = 'ERR This instance has cluster support disabled';
const refuse = (context: CommandContext): void => context.fail(REFUSED);

export const CLUSTER_COMMANDS: readonly Command[] = [
  {
    name: 'cluster',
    arity: -2,
    flags: [],
    group: 'cluster',
    summary: 'Redis Cluster commands. Not supported, because every node serves every key.',
    since: '3.0.0',
    begin: refuse,
    subcommands: [
      refused('info', 2, '3.0.0'),
      refused('nodes', 2, '3.0.0'),
      refused('slots', 2, '3.0.0'),
      refused('shards', 2, '7.0.0'),
      refused('links', 2, '7.0.0'),
      refused('myid', 2, '3.0.0'),
      refused('myshardid', 2, '7.2.0'),
      refused('keyslot', 3, '3.0.0'),
      refused('countkeysinslot', 3, '3.0.0'),
      refused('getkeysinslot', 4, '3.0.0'),
      refused('help', 2, '5.0.0'),
    ],
  },
  { ...refused('asking', 1, '3.0.0'), flags: ['fast'], categories: ['connection'] },
];

function refused(name: string, arity: number, since: string): Command {
  return {
    name,
    arity,
    flags: ['loading', 'stale'],
    group: 'cluster',
    summary: 'A Redis Cluster command. Always returns an error.',
    since,
    begin: refuse,
  };
}
