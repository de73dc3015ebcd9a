/** Derives the completion grammar from kvcli's command definitions, for the prompt and for shells. */
import { LOG_LEVELS } from '../../src/ports/log.ts';
import type { Command } from '../command-line.ts';
import { subcommandNames } from '../program/change-commands.ts';
import { VERBATIM_COMMAND } from '../program/normalize-args.ts';
import { USER_SUBCOMMANDS } from '../program/user-commands.ts';
import type { Grammar, WordTree } from './completer.ts';
import { completePath } from './path-completion.ts';

/** The commands that the prompt handles itself. */
export const PROMPT_COMMANDS = ['exit', 'quit', 'clear'];

/** @param redisNames the command names to complete after `redis`. */
export function grammarOf(
  program: Command,
  redisNames: WordTree,
  otherCommands: readonly string[] = [],
): Grammar {
  const commands = new Map(program.commands.map((command) => [command.name(), flagsOf(command)]));
  for (const name of ['help', ...otherCommands]) commands.set(name, []);
  const levels: WordTree = new Map(LOG_LEVELS.map((level) => [level, new Map()]));
  const words = new Map([
    ['log-level', levels],
    ...subcommandNames(),
    ['user', USER_SUBCOMMANDS],
    [VERBATIM_COMMAND, redisNames],
  ]);
  const verbatim = new Set([VERBATIM_COMMAND]);
  const takeFiles = program.commands.filter(({ registeredArguments: [first] }) =>
    ['file', 'source'].includes(first?.name() ?? ''),
  );
  const files = { commands: new Set(takeFiles.map((command) => command.name())), like: completePath };
  return { commands, words, verbatim, files, globalOptions: [...flagsOf(program), '--help'] };
}

function flagsOf(command: Command): string[] {
  const shown = command.options.filter((option) => !option.hidden);
  return shown.map((option) => option.long ?? option.short ?? '');
}
