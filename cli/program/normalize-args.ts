/**
 * Normalizes arguments before parsing. Users of redis-cli type commands in upper case and use commands that only Redis
 * has; both work. A command that exists in both runs as kvcli's own, unless a Redis option follows it.
 */
import type { Command } from '../command-line.ts';
import { redisCommands } from '../redis/command-docs.ts';

/** Everything after this command is sent to the node verbatim. */
export const VERBATIM_COMMAND = 'redis';

/** Rewrites the arguments that commander would otherwise misread. */
export function escapeForParser(program: Command, words: readonly string[]): string[] {
  return withVerbatimArgs(program, withKeyVersionFlag(program, words));
}

/** After `get`, `--version` means the key's version. Rename it so that commander does not print kvcli's version. */
function withKeyVersionFlag(program: Command, words: readonly string[]): string[] {
  const command = operandFrom(program, words, 0);
  if (words[command]?.toLowerCase() !== 'get') return [...words];
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words.map((word, i) => (word === '--version' && i > command && i < end ? '--with-version' : word));
}

/** Inserts `--` before a Redis command, so that its arguments are not parsed as options: `redis -- SET k -r`. */
function withVerbatimArgs(program: Command, words: readonly string[]): string[] {
  const at = operandFrom(program, words, 0);
  const next = words[at] === VERBATIM_COMMAND ? operandFrom(program, words, at + 1) : words.length;
  return next === words.length ? [...words] : [...words.slice(0, next), '--', ...words.slice(next)];
}

/** The index of the first argument from `start` that is not a global option, or `words.length` if there is none. */
function operandFrom(program: Command, words: readonly string[], start: number): number {
  const at = optionsEnd(program, words, start);
  return words[at] === '--' ? words.length : at;
}

/** The index after the global options that begin at `start`. */
function optionsEnd(program: Command, words: readonly string[], start: number): number {
  const withValue = program.options.flatMap(({ required, short, long }) => (required ? [short, long] : []));
  let at = start;
  while (words[at]?.startsWith('-') && words[at] !== '--') at += withValue.includes(words[at]) ? 2 : 1;
  return Math.min(at, words.length);
}

/** The Redis options of commands that kvcli also has, and the number of arguments that precede them. */
const OPTIONS: ReadonlyMap<string, readonly [wordsBefore: number, pattern: RegExp]> = new Map([
  ['set', [2, /^(ex|px|exat|pxat|nx|xx|keepttl|get)$/i]],
  ['scan', [1, /^(match|count|type)$/i]],
  ['expire', [2, /^(nx|xx|gt|lt)$/i]],
]);

export interface NormalizedCommand {
  readonly words: readonly string[];
  /** The Redis command and its arguments, unless `redis` or `--` precedes them. */
  readonly implicitRedis?: readonly string[];
}

/** Lower-cases a kvcli command, or prefixes a Redis command with `redis`. */
export async function normalizeCommand(
  program: Command,
  words: readonly string[],
): Promise<NormalizedCommand> {
  const end = optionsEnd(program, words, 0);
  const isLiteral = words[end] === '--';
  const at = isLiteral ? end + 1 : end;
  const word = words[at];
  if (word === undefined) return { words };
  const before = words.slice(0, at);
  const after = words.slice(at + 1);
  if (word === '?') return { words: [...before, 'help', ...after] };
  const name = word.toLowerCase();
  const isOurs = name === 'help' || program.commands.some((command) => command.name() === name);
  const isRedis = isOurs ? hasRedisOption(name, after) : await isRedisCommand(name);
  if (!isRedis) return { words: [...before, isOurs ? name : word, ...after] };
  const explicit = words.toSpliced(end, 0, VERBATIM_COMMAND);
  return isLiteral ? { words: explicit } : { words: explicit, implicitRedis: words.slice(at) };
}

/** The name of the Redis command in normalized words, in lower case. Undefined for kvcli's own commands. */
export function redisNameIn(program: Command, words: readonly string[]): string | undefined {
  const plain = words.filter((word) => word !== '--');
  const at = optionsEnd(program, plain, 0);
  return plain[at] === VERBATIM_COMMAND
    ? plain[optionsEnd(program, plain, at + 1)]?.toLowerCase()
    : undefined;
}

function hasRedisOption(name: string, args: readonly string[]): boolean {
  const [wordsBefore, pattern] = OPTIONS.get(name) ?? [0, undefined];
  // A dash means standard input, which only kvcli's own command reads.
  return pattern?.test(args[wordsBefore] ?? '') === true && !args.slice(0, wordsBefore).includes('-');
}

async function isRedisCommand(name: string): Promise<boolean> {
  return (await redisCommands()).some((command) => command.name === name);
}
