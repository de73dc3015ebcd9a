/** COMMAND: describes the supported commands, for feature detection and interactive hints. */

import { Glob } from '../../../base/glob.ts';
import { spend } from '../../../base/work-meter.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import {
  type CommandFlag,
  type KnownCommand,
  keyIndexes,
  lastKeyIndex,
  takesArguments,
} from '../catalog/command.ts';
import { replyDocs, replyInfo } from '../catalog/command-replies.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { CommandContext } from '../execution/command-context.ts';
import { containerCommand, helpCommand } from './container.ts';

const DESCRIPTION_STEPS = 600;
const FLAGS: readonly CommandFlag[] = ['loading', 'stale'];
/** The argument index at which the command given to COMMAND GETKEYS starts. */
const INNER = 2;

export const INTROSPECTION_COMMAND = containerCommand({
  name: 'command',
  arity: -1,
  categories: ['connection'],
  flags: FLAGS,
  group: 'server',
  summary: 'Returns the arity, flags and key positions of all commands.',
  since: '2.8.13',
  complexity: 'O(N) where N is the number of commands',
  begin: info,
  shared: { flags: FLAGS, complexity: 'O(N) where N is the number of commands' },
  subcommands: [
    {
      name: 'count',
      summary: 'Returns the number of commands.',
      begin: (context) => context.reply((reply) => reply.integer(context.session.commands.commands.length)),
    },
    {
      name: 'info',
      syntax: '[command-name ...]',
      summary: 'Returns the arity, flags and key positions of the named commands, or of all.',
      begin: info,
    },
    {
      name: 'docs',
      syntax: '[command-name ...]',
      summary: 'Returns the documentation of the named commands, or of all.',
      since: '7.0.0',
      begin: docs,
    },
    {
      name: 'list',
      syntax: '[FILTERBY <filterby: MODULE module-name | ACLCAT category | PATTERN pattern>]',
      summary: 'Lists command names, optionally filtered by category or pattern.',
      since: '7.0.0',
      begin: list,
    },
    {
      name: 'getkeys',
      syntax: 'command [arg ...]',
      arity: -4,
      summary: 'Extracts the keys from a command and its arguments.',
      begin: getKeys,
    },
    helpCommand('command', '5.0.0', [
      ['(no subcommand)', 'Return details of all commands.'],
      ['COUNT', 'Return the number of commands.'],
      ['INFO [<name> ...]', 'Return the arity, flags and key positions of commands.'],
      ['DOCS [<name> ...]', 'Return the summary and arguments of commands.'],
      ['LIST [FILTERBY (MODULE <name>|ACLCAT <category>|PATTERN <pattern>)]', 'List command names.'],
      ['GETKEYS <command> <arg> [<arg> ...]', 'Extract the keys from a command and its arguments.'],
    ]),
  ],
});

function info(context: CommandContext, args: RequestArguments): void {
  const entries = namedFrom(context, args);
  context.reply((reply) => {
    reply.array(entries.length);
    for (const entry of entries) {
      if (entry === undefined) reply.nil();
      else replyInfo(reply, entry);
    }
  });
}

function docs(context: CommandContext, args: RequestArguments): void {
  const entries = namedFrom(context, args).filter((entry) => entry !== undefined);
  context.reply((reply) => {
    reply.map(entries.length);
    for (const command of entries) {
      reply.text(command.fullName);
      replyDocs(reply, command);
    }
  });
}

function list(context: CommandContext, args: RequestArguments): void {
  const matches = args.count === 2 ? () => true : listFilter(args);
  if (matches === undefined) return context.fail(SYNTAX_ERROR);
  const names = allEntries(context)
    .filter(matches)
    .map(({ fullName }) => fullName);
  context.reply((reply) => reply.value(names));
}

/** Returns undefined for a syntax error. */
function listFilter(args: RequestArguments): ((command: KnownCommand) => boolean) | undefined {
  if (args.count !== 5 || keywordAt(args, 2) !== 'FILTERBY') return undefined;
  switch (keywordAt(args, 3)) {
    case 'MODULE':
      return () => false;
    case 'ACLCAT': {
      const category = args.text(4).toLowerCase();
      return ({ permission }) => permission.categories.some((each) => each === category);
    }
    case 'PATTERN': {
      const glob = new Glob(Buffer.from(args.text(4).toLowerCase(), 'latin1'));
      return ({ fullName }) => glob.matches(Buffer.from(fullName));
    }
    default:
      return undefined;
  }
}

function getKeys(context: CommandContext, args: RequestArguments): void {
  const command = context.session.commands.resolve(args, INNER);
  if (command === undefined) return context.fail('ERR Invalid command specified');
  if (command.keys === undefined) return context.fail('ERR The command has no key arguments');
  const count = args.count - INNER;
  if (!takesArguments(command, count)) {
    return context.fail('ERR Invalid number of arguments specified for command');
  }
  const keys = keyIndexes(command, args, INNER).map((index) => args.copy(index));
  // Only a script may have a `numkeys` of 0.
  if (
    command.group !== 'scripting' &&
    (keys.length === 0 || lastKeyIndex(command.keys, args, INNER) - INNER === command.keys.countAt)
  )
    return context.fail('ERR Invalid arguments specified for command');
  context.reply((reply) => reply.value(keys));
}

/** The commands that the arguments name, possibly as `container|name`, or else all. An unknown name yields undefined. */
function namedFrom(context: CommandContext, args: RequestArguments): readonly (KnownCommand | undefined)[] {
  if (args.count <= 2) return context.session.commands.commands;
  context.host.service.work.runNow(() => spend(args.count * DESCRIPTION_STEPS));
  const byName = new Map(allEntries(context).map((command) => [command.fullName, command]));
  return Array.from({ length: args.count - 2 }, (_, i) => byName.get(args.text(2 + i).toLowerCase()));
}

/** Every command, each followed by its subcommands. */
function allEntries({ session }: CommandContext): KnownCommand[] {
  return session.commands.commands.flatMap((command) => [command, ...(command.subcommands ?? [])]);
}
