/** SLOWLOG: the most recent slow commands. */

import { userKey } from '../../../base/databases.ts';
import type { SlowEntry } from '../../../features/load/slow-log.ts';
import { DEFAULT_PRINCIPAL } from '../../../service/access/principal.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt } from '../arguments.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';
import { containerCommand, helpCommand } from './container.ts';

const COUNT_DEFAULT = 10;
const ALL = -1;

export const SLOW_LOG_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'slowlog',
    group: 'server',
    summary: 'Reads and clears the slow log of this node.',
    since: '2.2.12',
    shared: { flags: ['admin', 'loading', 'stale'] },
    subcommands: [
      {
        name: 'get',
        syntax: '[count]',
        summary: 'Returns the newest entries: id, time, microseconds, command, client address and name.',
        complexity: 'O(N) where N is the number of entries',
        begin: get,
      },
      {
        name: 'len',
        summary: 'Returns the number of entries in the slow log.',
        begin: (context) =>
          context.reply((reply) =>
            reply.integer(context.host.load.slowCommands(context.session.store).length),
          ),
      },
      {
        name: 'reset',
        summary: 'Clears the slow log.',
        complexity: 'O(N) where N is the number of entries',
        begin: (context) => {
          context.audit();
          context.host.load.clients.slowLog.clear();
          context.reply(OK);
        },
      },
      helpCommand('slowlog', '6.2.0', [
        ['GET [<count>]', `Return the newest entries (default: ${COUNT_DEFAULT}; -1 for all).`],
        ['LEN', 'Return the number of entries.'],
        ['RESET', 'Clear the slow log.'],
      ]),
    ],
  }),
];

function get(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3)
    return context.fail("ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.");
  const count = args.count === 3 ? integerAt(args, 2) : COUNT_DEFAULT;
  if (count === undefined || count < ALL) {
    return context.fail('ERR count should be greater than or equal to -1');
  }
  const entries = context.host.load
    .slowCommands(context.session.store)
    .slice(0, count === ALL ? undefined : count);
  context.reply((reply) => {
    reply.array(entries.length);
    for (const entry of entries) replyEntry(reply, entry);
  });
}

function replyEntry(reply: ReplyWriter, entry: SlowEntry): void {
  const { id, wallMs, elapsedMs, command, script, address, clientName, user } = entry;
  const key = entry.key && userKey(entry.key);
  const nameParts = command.split('|').concat(script ?? []);
  // Clients expect exactly six fields, so the user follows the arguments.
  const notes = user === DEFAULT_PRINCIPAL.name ? [] : [`(user ${user})`];
  reply.array(6);
  reply.integer(id);
  reply.integer(Math.floor(wallMs / 1000));
  reply.integer(Math.round(elapsedMs * 1000));
  reply.array(nameParts.length + (key === undefined ? 0 : 1) + notes.length);
  for (const part of nameParts) reply.text(part);
  if (key !== undefined) reply.bulk(key, 0, key.length);
  for (const note of notes) reply.text(note);
  reply.text(address);
  reply.text(clientName);
}
