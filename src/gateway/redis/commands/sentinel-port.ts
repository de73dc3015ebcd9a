/** The commands of the sentinel port. None reaches a key, a published message or another client, so every user may run them all. */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { compileCommands } from '../catalog/compile.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { CLIENT_COMMANDS } from './client.ts';
import { CONNECTION_COMMANDS } from './connection.ts';
import { type Field, identityFields, sectionText } from './info.ts';
import { INTROSPECTION_COMMAND } from './introspection.ts';
import { PUBSUB_COMMANDS } from './pubsub.ts';
import { SENTINEL_COMMANDS, topologyOf } from './sentinel.ts';
import { SERVER_COMMANDS } from './server.ts';

export const SENTINEL_PORT_COMMANDS = compileCommands(
  [
    ...named(CONNECTION_COMMANDS, 'ping echo hello auth quit reset'),
    ...named(CLIENT_COMMANDS, 'client').map((client) => ({
      ...client,
      subcommands: named(client.subcommands!, 'id getname setname setinfo info'),
    })),
    ...named(PUBSUB_COMMANDS, 'subscribe unsubscribe psubscribe punsubscribe'),
    ...named(SENTINEL_COMMANDS, 'sentinel'),
    ...named(SENTINEL_COMMANDS, 'role').map((command) => ({
      ...command,
      summary: 'Returns sentinel, and the master name.',
      begin: role,
    })),
    ...named(SERVER_COMMANDS, 'info').map((command) => ({ ...command, begin: info })),
    INTROSPECTION_COMMAND,
  ].map(forAllUsers),
);

function named(commands: readonly Command[], names: string): Command[] {
  return commands.filter(({ name }) => names.split(' ').includes(name));
}

function forAllUsers(command: Command): Command {
  return {
    ...command,
    isForAllUsers: true,
    topics: undefined,
    subcommands: command.subcommands?.map(forAllUsers),
  };
}

function role(context: CommandContext): void {
  context.reply((reply) => reply.value(['sentinel', [context.host.sentinelName]]));
}

function info(context: CommandContext, args: RequestArguments): void {
  const { host, session } = context;
  const names = Array.from({ length: args.count - 1 }, (_, i) => args.text(i + 1).toLowerCase());
  const isAll = names.length === 0 || names.some((name) => ['default', 'all', 'everything'].includes(name));
  const sections = {
    Server: identityFields(host, 'sentinel', session.sentinelAddress!),
    Sentinel: sentinelFields(context),
  };
  const texts = Object.entries(sections)
    .filter(([title]) => isAll || names.includes(title.toLowerCase()))
    .map(([title, fields]) => sectionText(title, fields));
  context.reply((reply) => reply.verbatim(texts.join('\r\n')));
}

function sentinelFields(context: CommandContext): Field[] {
  const topology = topologyOf(context);
  if (topology === undefined) return [['sentinel_masters', 0]];
  const { serviceName, master, replicas, sentinels } = topology;
  const counts = `slaves=${replicas.length},sentinels=${sentinels.length + 1}`;
  return [
    ['sentinel_masters', 1],
    ['sentinel_tilt', 0],
    ['master0', `name=${serviceName},status=ok,address=${master.address},${counts}`],
  ];
}
