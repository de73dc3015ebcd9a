/**
 * Finds kvcli's options among the arguments of a Redis command, where they are data: `unlink k --db 3` deletes three keys
 * of database 0. kvcli's own commands take options anywhere, so the mistake is easy to make.
 */
import { Command, type Option } from '../command-line.js';
import { mayHoldSecret } from '../secret-words.js';
import { shellWord } from '../text/shell-word.js';
import { addGlobalOptions } from './global-options.js';
import { VERBATIM_COMMAND } from './normalize-args.js';

export interface MisplacedOption {
  readonly problem: string;
  readonly advice: string;
  /** The word is `--`. It marks the later words as literal, which they are, but it is sent too. */
  readonly isSeparator: boolean;
}

/** An option as it was typed, with its value. */
interface TypedOption {
  readonly flag: string;
  readonly words: readonly string[];
}

const OPTION_START = /^-[-a-z]/;
const NUMBER = /^\d+$/;
const ADDRESS = /:(\d+$|\/\/)/;

/** The first misplaced option of a Redis command that was typed without `redis`. */
export function misplacedOption(program: Command, words: readonly string[]): MisplacedOption | undefined {
  const [name, ...args] = words;
  if (!args.some((word) => OPTION_START.test(word))) return undefined;
  // The prompt lacks the options that select a connection, but they are mistakes there too.
  const shell = new Command();
  addGlobalOptions(shell, 'shell');
  const has = ({ options }: Command, flag: string) =>
    options.some((o) => o.long === flag || o.short === flag);
  const commandOf = (wanted: string) => program.commands.find((command) => command.name() === wanted)!;
  const [redis, set] = [commandOf(VERBATIM_COMMAND), commandOf('set')];
  const options = [shell, redis, set].flatMap((command) => command.options);
  const kvcli = has(program, '--host') ? 'kvcli ' : '';
  const literal = `"${kvcli}-- ${name} …"`;

  const adviceOn = ({ flag, words: typed }: TypedOption): string => {
    const option =
      mayHoldSecret(words) && typed.join() !== flag ? `${flag} …` : typed.map(shellWord).join(' ');
    if (flag === '--help') return `for help, use "${kvcli}${VERBATIM_COMMAND} --help ${name}"`;
    if (has(redis, flag)) return `for the option, use "${kvcli}${VERBATIM_COMMAND} ${option} ${name} …"`;
    if (has(program, flag)) return `for the option, use "${kvcli}${option} ${name} …"`;
    if (has(shell, flag)) return `for the option, leave the prompt and use "kvcli ${option} ${name} …"`;
    return `Redis's ${name} has no such option`;
  };
  const found = (flag: string, advice: string) => ({
    problem: `${flag} after a Redis command is sent as data`,
    advice,
    isSeparator: flag === '--',
  });

  for (const [i, word] of args.entries()) {
    const next = args[i + 1];
    if (word === '--' && next !== undefined) return found(word, `to leave it out, put it first: ${literal}`);
    for (const option of options) {
      const typed = typedAs(option, word, next);
      if (typed !== undefined) return found(typed.flag, `${adviceOn(typed)}; for data, use ${literal}`);
    }
  }
  return undefined;
}

/** A short option counts only with a plausible value, because `-r` may be data, and `-hset` is an ACL rule. */
function typedAs({ long, short, required }: Option, word: string, next?: string): TypedOption | undefined {
  const withNext = required && next !== undefined ? [word, next] : [word];
  if (word === long) return { flag: long, words: withNext };
  if (long !== undefined && required && word.startsWith(`${long}=`)) return { flag: long, words: [word] };
  if (short === undefined || !word.startsWith(short)) return undefined;
  const isHost = long === '--host';
  if (word !== short)
    return (isHost ? ADDRESS : NUMBER).test(word.slice(short.length))
      ? { flag: short, words: [word] }
      : undefined;
  return next !== undefined && (isHost || NUMBER.test(next)) ? { flag: short, words: withNext } : undefined;
}
