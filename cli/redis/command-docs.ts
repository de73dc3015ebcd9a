/**
 * Completion and syntax hints from the server's table of Redis commands. The table imports much of the server, so it is
 * loaded lazily to keep the other kvcli commands fast to start.
 */
import type { KnownCommand } from '../../src/gateway/redis/catalog/command.ts';
import type { WordTree } from '../prompt/completer.ts';
import { syntaxOf } from './syntax.ts';

export async function redisCommands(): Promise<readonly KnownCommand[]> {
  const { COMMANDS } = await import('../../src/gateway/redis/commands/all.ts');
  return COMMANDS.commands;
}

/** The upper-case names of all commands, each with its subcommands. */
export function namesTree(commands: readonly KnownCommand[]): WordTree {
  const entries = commands.map(
    ({ name, subcommands = [] }) => [name.toUpperCase(), namesTree(subcommands)] as const,
  );
  return new Map(entries);
}

const LINE_CHARACTERS = 78;

/** The names of all commands, sorted and wrapped into lines. */
export function namesText(commands: readonly KnownCommand[]): string {
  const lines: string[] = [];
  for (const name of commands.map((command) => command.name.toUpperCase()).sort()) {
    const longer = `${lines.at(-1) ?? ''} ${name}`;
    if (lines.length > 0 && longer.length <= LINE_CHARACTERS) lines[lines.length - 1] = longer;
    else lines.push(`  ${name}`);
  }
  return lines.join('\n');
}

export interface CommandHint {
  readonly syntax: string;
  readonly summary: string;
}

/** The hint for the command or subcommand that `words` start with. Undefined for an unknown command. */
export function hintOf(words: readonly string[], commands: readonly KnownCommand[]): CommandHint | undefined {
  const container = named(commands, words[0]);
  if (container === undefined) return undefined;
  const subcommand = named(container.subcommands ?? [], words[1]);
  if (subcommand === undefined) return { syntax: syntaxOf(container), summary: container.summary };
  return { syntax: syntaxOf(subcommand, container), summary: subcommand.summary };
}

function named(commands: readonly KnownCommand[], word: string | undefined): KnownCommand | undefined {
  return commands.find(({ name }) => name === word?.toLowerCase());
}
