/** SLOWLOG: the most recent slow commands. */

import { userKey } from '../../../base/databases.js';
import type { SlowEntry } from '../../../service/slow-log.js';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { integerAt } from '../arguments.js';
import type { Command } from '../catalog/command.js';
import { type CommandContext, OK } from '../execution/command-context.js';
import { helpCommand } from './help.js';

const COUNT_DEFAULT = 10;
const ALL = -1;

export const SLOW_LOG_COMMANDS: readonly Command[] = [
  {
    name: 'slowlog',
    arity: -2,
    flags: [],
    group: 'server',
    summary: 'Reads and clears the slow log of this node.',
    since: '2.2.12',
    complexity: 'depends on the subcommand',
    order: 'immediate',
    begin: () => {},
    subcommands: [
      subcommand({
        name: 'get',
        arity: -2,
        summary: 'Returns the newest entries: id, time, microseconds, command, client address and name.',
        complexity: 'O(N) where N is the number of entries',
        arguments: [{ name: 'count', type: 'integer', optional: true }],
        begin: get,
      }),
      subcommand({
        name: 'len',
        arity: 2,
        summary: 'Returns the number of entries in the slow log.',
        complexity: 'O(1)',
        begin: (context) =>
          context.reply((reply) => reply.integer(context.session.store.slowCommands().length)),
      }),
      subcommand({
        name: 'reset',
        arity: 2,
        summary: 'Clears the slow log.',
        complexity: 'O(N) where N is the number of entries',
        begin: (context) => {
          context.audit();
          context.host.service.slowLog.clear();
          context.reply(OK);
        },
      }),
      helpCommand('slowlog', 'server', '6.2.0', [
        ['GET [<count>]', `Return the newest entries (default: ${COUNT_DEFAULT}; -1 for all).`],
        ['LEN', 'Return the number of entries.'],
        ['RESET', 'Clear the slow log.'],
      ]),
    ],
  },
];

function subcommand(
  parts: Pick<Command, 'name' | 'arity' | 'summary' | 'complexity' | 'begin'> & Partial<Command>,
): Command {
  return {
    flags: ['admin', 'loading', 'stale'],
    group: 'server',
    since: '2.2.12',
    order: 'immediate',
    ...parts,
  };
}

function get(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3)
    return context.fail("ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.");
  const count = args.count === 3 ? integerAt(args, 2) : COUNT_DEFAULT;
  if (count === undefined || count < ALL) {
    return context.fail('ERR count should be greater than or equal to -1');
  }
  const entries = context.session.store.slowCommands().slice(0, count === ALL ? undefined : count);
  context.reply((reply) => {
    reply.array(entries.length);
    for (const entry of entries) replyEntry(reply, entry);
  });
}

function replyEntry(reply: ReplyWriter, entry: SlowEntry): void {
  const { id, wallMs, elapsedMs, command, address, clientName } = entry;
  const key = entry.key && userKey(entry.key);
  const nameParts = command.split('|');
  reply.array(6);
  reply.integer(id);
  reply.integer(Math.floor(wallMs / 1000));
  reply.integer(Math.round(elapsedMs * 1000));
  reply.array(nameParts.length + (key === undefined ? 0 : 1));
  for (const part of nameParts) reply.text(part);
  if (key !== undefined) reply.bulk(key, 0, key.length);
  reply.text(address);
  reply.text(clientName);
}
