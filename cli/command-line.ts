/**
 * Command-line parsing; the only file that imports commander. Parsing never exits the process or prints an error: the
 * caller decides how to report it.
 */
import { readFileSync } from 'node:fs';
import { Argument, Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { UsageError } from './usage-error.ts';

export { Argument, Command, Option };

/** The value of an unknown option may be a password, however the option is spelled. `-a` takes one in redis-cli. */
const UNKNOWN_VALUE = /('-a|=).+(?=')/s;
/** commander lists the arguments if there are too many, and one may be a password. */
const GIVEN_ARGUMENTS = /(?<=but got \d+): .*/s;

/** A program whose help goes to `write` and whose errors are thrown. */
export function createProgram(name: string, description: string, write: (text: string) => void): Command {
  return new Command(name)
    .description(description)
    .helpOption('--help', 'show this help')
    .helpCommand('help [command]', 'show help for a command')
    .configureHelp({ showGlobalOptions: true })
    .configureOutput({ writeOut: write, writeErr: write, outputError: () => {} })
    .showSuggestionAfterError(true)
    .exitOverride();
}

/**
 * Interprets an error thrown by the parser: `shown` if help or the version was printed, a UsageError for bad arguments,
 * undefined for any other error.
 * @param help the command that prints help, for the error's advice.
 */
export function asUsageError(error: unknown, help: string): UsageError | 'shown' | undefined {
  if (!(error instanceof CommanderError)) return undefined;
  if (error.exitCode === 0) return 'shown';
  // A command group was given without a subcommand. commander has already printed its help.
  if (error.code === 'commander.help')
    return new UsageError('missing subcommand', { advice: `see "${help}"` });
  // commander's own messages: "error: unknown command 'gte'\n(Did you mean get?)".
  const message = withoutSecrets(error)
    .replace(/^error: /, '')
    .replace(/\s*\n\s*/g, ' ')
    .replace(/\.$/, '');
  const advice =
    error.code === 'commander.unknownOption' ? '; put -- before arguments that start with a dash' : '';
  return new UsageError(message, { advice: `see "${help}"${advice}` });
}

function withoutSecrets({ code, message }: CommanderError): string {
  if (code === 'commander.unknownOption') return message.replace(UNKNOWN_VALUE, '$1***');
  return code === 'commander.excessArguments' ? message.replace(GIVEN_ARGUMENTS, '') : message;
}

/** Wraps an option parser so that commander reports its errors, prefixed with the option's name. */
export function argument<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (error instanceof UsageError) throw new InvalidArgumentError(error.message);
      throw error;
    }
  };
}

/** A parser for an integer option. @throws UsageError */
export function integerParser(min: number, max: number): (text: string) => number {
  return argument((text) => {
    const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (number >= min && number <= max) return number;
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
    throw new UsageError(`Expected an integer ${range}.`);
  });
}

export function packageVersion(): string {
  try {
    const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
    return String((JSON.parse(text) as { version?: unknown }).version);
  } catch {
    return 'unknown';
  }
}
