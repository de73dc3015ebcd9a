/**
 * COMMAND: describes the supported commands, for feature detection and interactive hints. The table is passed as a
 * function, because it contains these commands too.
 */

import { Glob } from '../../../base/glob.js';
import { spend } from '../../../base/work-meter.js';
import { CATEGORIES, type Category } from '../../../service/access/permission.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { keywordAt } from '../arguments.js';
import { categoriesOf } from '../catalog/acl-categories.js';
import {
  type Command,
  type CommandFlag,
  fullName,
  keyIndexes,
  lastKeyIndex,
  takesArguments,
} from '../catalog/command.js';
import { replyDocs, replyInfo } from '../catalog/command-replies.js';
import { SYNTAX_ERROR } from '../errors.js';
import type { CommandContext } from '../execution/command-context.js';
import { helpCommand } from './help.js';

const DESCRIPTION_STEPS = 600;
const FLAGS: readonly CommandFlag[] = ['loading', 'stale'];
/** The argument index at which the command given to COMMAND GETKEYS starts. */
const INNER = 2;

/** A command and, for a subcommand, its container. */
interface Entry {
  readonly command: Command;
  readonly container?: Command;
  readonly name: string;
}

/** @param table returns all commands, including these. */
export function introspectionCommands(table: () => readonly Command[]): readonly Command[] {
  return [
    {
      name: 'command',
      arity: -1,
      flags: FLAGS,
      group: 'server',
      summary: 'Returns the arity, flags and key positions of all commands.',
      since: '2.8.13',
      complexity: 'O(N) where N is the number of commands',
      order: 'immediate',
      begin: (context) => replyAll(context, table()),
      subcommands: [
        subcommand({
          name: 'count',
          arity: 2,
          summary: 'Returns the number of commands.',
          since: '2.8.13',
          begin: (context) => context.reply((reply) => reply.integer(table().length)),
        }),
        subcommand({
          name: 'info',
          arity: -2,
          summary: 'Returns the arity, flags and key positions of the named commands, or of all.',
          since: '2.8.13',
          arguments: [{ name: 'command-name', type: 'string', optional: true, multiple: true }],
          begin: (context, args) => info(context, args, table()),
        }),
        subcommand({
          name: 'docs',
          arity: -2,
          summary: 'Returns the documentation of the named commands, or of all.',
          since: '7.0.0',
          arguments: [{ name: 'command-name', type: 'string', optional: true, multiple: true }],
          begin: (context, args) => docs(context, args, table()),
        }),
        subcommand({
          name: 'list',
          arity: -2,
          summary: 'Lists command names, optionally filtered by category or pattern.',
          since: '7.0.0',
          arguments: [
            {
              name: 'filterby',
              type: 'oneof',
              token: 'FILTERBY',
              optional: true,
              arguments: [
                { name: 'module-name', type: 'string', token: 'MODULE' },
                { name: 'category', type: 'string', token: 'ACLCAT' },
                { name: 'pattern', type: 'pattern', token: 'PATTERN' },
              ],
            },
          ],
          begin: (context, args) => list(context, args, table()),
        }),
        subcommand({
          name: 'getkeys',
          arity: -4,
          summary: 'Extracts the keys from a command and its arguments.',
          since: '2.8.13',
          arguments: [
            { name: 'command', type: 'string' },
            { name: 'arg', type: 'string', optional: true, multiple: true },
          ],
          begin: (context, args) => getKeys(context, args, table()),
        }),
        helpCommand('command', 'server', '5.0.0', [
          ['(no subcommand)', 'Return details of all commands.'],
          ['COUNT', 'Return the number of commands.'],
          ['INFO [<name> ...]', 'Return the arity, flags and key positions of commands.'],
          ['DOCS [<name> ...]', 'Return the summary and arguments of commands.'],
          ['LIST [FILTERBY (MODULE <name>|ACLCAT <category>|PATTERN <pattern>)]', 'List command names.'],
          ['GETKEYS <command> <arg> [<arg> ...]', 'Extract the keys from a command and its arguments.'],
        ]),
      ],
    },
  ];
}

function subcommand(
  parts: Pick<Command, 'name' | 'arity' | 'summary' | 'since' | 'begin'> & Partial<Command>,
): Command {
  return {
    flags: FLAGS,
    group: 'server',
    complexity: 'O(N) where N is the number of commands',
    order: 'immediate',
    ...parts,
  };
}

function replyAll(context: CommandContext, commands: readonly Command[]): void {
  context.reply((reply) => {
    reply.array(commands.length);
    for (const command of commands) replyInfo(reply, command);
  });
}

function info(context: CommandContext, args: RequestArguments, commands: readonly Command[]): void {
  if (args.count === 2) return replyAll(context, commands);
  const entries = namedFrom(context, args, commands);
  context.reply((reply) => {
    reply.array(entries.length);
    for (const entry of entries) {
      if (entry === undefined) reply.nil();
      else replyInfo(reply, entry.command, entry.container);
    }
  });
}

function docs(context: CommandContext, args: RequestArguments, commands: readonly Command[]): void {
  const named = args.count === 2 ? topLevel(commands) : namedFrom(context, args, commands);
  const entries = named.filter((entry) => entry !== undefined);
  context.reply((reply) => {
    reply.map(entries.length);
    for (const { command, name } of entries) {
      reply.text(name);
      replyDocs(reply, command);
    }
  });
}

function list(context: CommandContext, args: RequestArguments, commands: readonly Command[]): void {
  const matches = args.count === 2 ? () => true : listFilter(args);
  if (matches === undefined) return context.fail(SYNTAX_ERROR);
  const names = allEntries(commands)
    .filter(matches)
    .map(({ name }) => name);
  context.reply((reply) => reply.value(names));
}

/** Returns undefined for a syntax error. */
function listFilter(args: RequestArguments): ((entry: Entry) => boolean) | undefined {
  if (args.count !== 5 || keywordAt(args, 2) !== 'FILTERBY') return undefined;
  switch (keywordAt(args, 3)) {
    case 'MODULE':
      return () => false;
    case 'ACLCAT': {
      const category = CATEGORIES.find((one) => one === args.text(4).toLowerCase());
      return (entry) => isIn(entry, category);
    }
    case 'PATTERN': {
      const glob = new Glob(Buffer.from(args.text(4).toLowerCase(), 'latin1'));
      return ({ name }) => glob.matches(Buffer.from(name));
    }
    default:
      return undefined;
  }
}

function isIn({ command, container }: Entry, category: Category | undefined): boolean {
  return category !== undefined && categoriesOf(command, container).includes(category);
}

function getKeys(context: CommandContext, args: RequestArguments, commands: readonly Command[]): void {
  const command = innerCommand(args, commands);
  if (command === undefined) return context.fail('ERR Invalid command specified');
  if (command.keys === undefined) return context.fail('ERR The command has no key arguments');
  const count = args.count - INNER;
  if (!takesArguments(command, count)) {
    return context.fail('ERR Invalid number of arguments specified for command');
  }
  // Only a script may have a `numkeys` of 0.
  if (
    command.group !== 'scripting' &&
    lastKeyIndex(command.keys, args, INNER) - INNER === command.keys.countAt
  )
    return context.fail('ERR Invalid arguments specified for command');
  const keys = keyIndexes(command, args, INNER).map((index) => args.copy(index));
  context.reply((reply) => reply.value(keys));
}

function innerCommand(args: RequestArguments, commands: readonly Command[]): Command | undefined {
  const name = args.text(INNER).toLowerCase();
  const command = commands.find((one) => one.name === name);
  if (command?.subcommands === undefined) return command;
  const subcommandName = args.text(INNER + 1).toLowerCase();
  return command.subcommands.find((one) => one.name === subcommandName);
}

/** The commands that the arguments name, possibly as `container|name`. An unknown name yields undefined. */
function namedFrom(
  { host }: CommandContext,
  args: RequestArguments,
  commands: readonly Command[],
): (Entry | undefined)[] {
  host.service.work.runNow(() => spend(args.count * DESCRIPTION_STEPS));
  const byName = new Map(allEntries(commands).map((entry) => [entry.name, entry]));
  const entries: (Entry | undefined)[] = [];
  for (let i = 2; i < args.count; i++) entries.push(byName.get(args.text(i).toLowerCase()));
  return entries;
}

function topLevel(commands: readonly Command[]): Entry[] {
  return commands.map((command) => ({ command, name: command.name }));
}

/** Every command, each followed by its subcommands. */
function allEntries(commands: readonly Command[]): Entry[] {
  return commands.flatMap((container) => [
    { command: container, name: container.name },
    ...(container.subcommands ?? []).map((command) => ({
      command,
      container,
      name: fullName(command, container),
    })),
  ]);
}
