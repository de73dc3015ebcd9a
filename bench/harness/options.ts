/** Command-line options. One declaration gives an option's parsing, validation, help line and type. */
import { parseArgs } from 'node:util';
import { definite, type KvError, messageOf } from '../../src/base/errors.ts';

/** The text of each option on a command line, by flag; true for a switch. */
export type Arguments = Readonly<Record<string, string | boolean | undefined>>;

export interface Option<T> {
  readonly flag: string;
  /** Names the value in the help. A switch has none. */
  readonly placeholder?: string;
  readonly help: string;
  /** False keeps the value out of the `settings` of a saved result. */
  readonly isSaved?: boolean;
  /** @throws KvError `BAD_REQUEST` that names the flag and its valid values. */
  read(given: Arguments): T;
}

/** Options by their heading in the help, and then by the name of their value. */
export type OptionGroups = Readonly<Record<string, Readonly<Record<string, Option<unknown>>>>>;

/** The intersection of all groups. */
type Flat<G> = { [H in keyof G]: (group: G[H]) => void }[keyof G] extends (all: infer F) => void ? F : never;
type ValueOf<O> = O extends Option<infer T> ? T : never;

export type Values<G> = { readonly [K in keyof Flat<G>]: ValueOf<Flat<G>[K]> };

/** The values that are saved with a result. */
export type Settings<G> = {
  readonly [K in keyof Flat<G> as Flat<G>[K] extends { isSaved: false } ? never : K]: ValueOf<Flat<G>[K]>;
};

/** An option without a default is undefined unless it is given. */
type Default = string | number | undefined;
type WithDefault<T, D> = Option<T | Extract<D, undefined>>;
type Range = readonly [min: number, max: number];

export function usageError(message: string, cause?: unknown): KvError {
  return definite('BAD_REQUEST', message, cause);
}

/** @param usage the flag and its placeholder, such as `duration SECONDS`. The default placeholder is `N`. */
export function option<T, D extends Default>(
  usage: string,
  fallback: D,
  help: string,
  parse: (text: string, flag: string) => T,
): WithDefault<T, D> {
  const [flag = '', placeholder = 'N'] = usage.split(' ');
  const read = (given: Arguments) => {
    const text = given[flag] ?? fallback;
    return text === undefined ? (text as Extract<D, undefined>) : parse(`${text}`, `--${flag}`);
  };
  return { flag, placeholder, help: fallback === undefined ? help : `${help} (${fallback})`, read };
}

export function toggle(flag: string, help: string): Option<boolean> {
  return { flag, help, read: (given) => given[flag] === true };
}

export function optionalText(usage: string, help: string): Option<string | undefined> {
  return option(usage, undefined, help, String);
}

export function integer<D extends Default>(usage: string, fallback: D, range: Range, help: string) {
  return option(usage, fallback, help, (text, flag) => parseInteger(text, flag, range));
}

/** Separated by commas. */
export function integers(usage: string, fallback: string, range: Range, help: string) {
  return option(usage, fallback, help, (list, flag) =>
    list.split(',').map((text) => parseInteger(text, flag, range)),
  );
}

function parseInteger(text: string, flag: string, [min, max]: Range): number {
  const value = Number(text);
  if (text.trim() !== '' && Number.isInteger(value) && value >= min && value <= max) return value;
  throw usageError(`${flag} must be an integer from ${min} to ${max}, not "${text}"`);
}

export function decimal<D extends Default>(
  usage: string,
  fallback: D,
  [min, max]: readonly [min: number, max?: number],
  help: string,
) {
  return option(usage, fallback, help, (text, flag) => {
    const value = Number(text);
    if (text.trim() !== '' && Number.isFinite(value) && value >= min && value <= (max ?? value)) return value;
    const range = max === undefined ? `of at least ${min}` : `from ${min} to ${max}`;
    throw usageError(`${flag} must be a number ${range}, not "${text}"`);
  });
}

export function oneOf<const T extends string, D extends Default>(
  usage: string,
  fallback: D,
  choices: readonly T[],
  help: string,
) {
  return option(usage, fallback, help, (text, flag): T => {
    const choice = choices.find((candidate) => candidate === text);
    if (choice !== undefined) return choice;
    throw usageError(`${flag} must be one of ${choices.join(', ')}, not "${text}"`);
  });
}

/** Converts an option's value. `given` lets the conversion read other options. */
export function mapped<T, U>(source: Option<T>, convert: (value: T, given: Arguments) => U): Option<U> {
  return { ...source, read: (given) => convert(source.read(given), given) };
}

export function unsaved<T>(source: Option<T>): Option<T> & { readonly isSaved: false } {
  return { ...source, isSaved: false };
}

/** @throws KvError `BAD_REQUEST` for an unknown or invalid option. */
export function parseOptions<G extends OptionGroups>(groups: G, args: readonly string[]) {
  const options = Object.values(groups).flatMap((group) => Object.entries(group));
  const given = splitArguments(
    options.map(([, spec]) => spec),
    args,
  );
  const entries = options.map(([name, spec]) => [name, spec.read(given)] as const);
  const saved = entries.filter((_, i) => options[i]![1].isSaved !== false);
  return {
    given,
    values: Object.fromEntries(entries) as Values<G>,
    settings: Object.fromEntries(saved) as Settings<G>,
  };
}

function splitArguments(specs: readonly Option<unknown>[], args: readonly string[]): Arguments {
  const types = specs.map(
    ({ flag, placeholder }) => [flag, { type: placeholder ? 'string' : 'boolean' }] as const,
  );
  try {
    return parseArgs({ args: [...args], options: Object.fromEntries(types), strict: true }).values;
  } catch (error) {
    throw usageError(messageOf(error), error);
  }
}

export function optionLines(groups: OptionGroups): string[] {
  const lineOf = ({ flag, placeholder, help }: Option<unknown>) =>
    helpLine(placeholder ? `--${flag} ${placeholder}` : `--${flag}`, help);
  return Object.entries(groups).flatMap(([heading, group]) => [
    '',
    `${heading}:`,
    ...Object.values(group).map(lineOf),
  ]);
}

export function helpLine(term: string, meaning: string): string {
  return `  ${term.padEnd(22)} ${meaning}`;
}
