/**
 * Refuses kvcli's options among the arguments of a Redis command, where they would be data: `unlink k --db 3` would delete three
 * keys of database 0. kvcli's own commands take options anywhere, so the mistake is easy to make.
 */
import { Command, type Option } from '../command-line.ts';
import { mayHoldSecret } from '../secret-words.ts';
import { shellWord } from '../text/shell-word.ts';
import { UsageError } from '../usage-error.ts';
import { addGlobalOptions } from './global-options.ts';
import { VERBATIM_COMMAND } from './normalize-args.ts';

/** An option as it was typed, with its value. */
interface TypedOption {
  readonly flag: string;
  readonly words: readonly string[];
}

const OPTION_START = /^-[-a-z]/;
const NUMBER = /^\d+$/;
const ADDRESS = /:(\d+$|\/\/)/;

/**
 * @param words a Redis command that was typed without `redis`, if any.
 * @throws UsageError at its first option, or at a `--` that was meant to end the options.
 */
export function refuseMisplacedOptions(program: Command, words: readonly string[] = []): void {
  const [name, ...args] = words;
  if (!args.some((word) => OPTION_START.test(word))) return;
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
  const refusal = (flag: string, advice: string) =>
    new UsageError(`${flag} after a Redis command would be sent as data`, { advice });

  for (const [i, word] of args.entries()) {
    const next = args[i + 1];
    if (word === '--' && next !== undefined) throw refusal(word, `to leave it out, put it first: ${literal}`);
    for (const option of options) {
      const typed = typedAs(option, word, next);
      if (typed !== undefined) throw refusal(typed.flag, `${adviceOn(typed)}; for data, use ${literal}`);
    }
  }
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
