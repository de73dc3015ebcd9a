/** The kinds of value that an option can have. Each parses the text of a flag or a variable, and a JSON value. */
import { parseBytes } from '../base/quantity.ts';
import { addressProblem, nameProblem } from '../membership/config/cluster-config.ts';

/** @typeParam Input what a program may pass to `quoral/server`. */
export interface ValueType<Value, Input = Value> {
  /** Names the value in the help; undefined for a switch, which takes no value on the command line. */
  readonly placeholder: string | undefined;
  /** The allowed values, for errors: "an integer from 1 to 7". */
  readonly allowed: string;
  /** Returns undefined for an invalid value. */
  readonly parse: (given: unknown) => Value | undefined;
  /** Never set; it only carries the type. */
  readonly input?: Input;
}

export const NAME = text('name', '1 to 64 letters, digits, ".", "_" or "-"', (name) => !nameProblem(name));
export const ADDRESS = text('host:port', 'an address HOST:PORT', (address) => !addressProblem(address));
export const DIRECTORY = text('dir', 'a directory', (path) => path !== '');
/** Empty for none. */
export const FILE = text('file', 'the path of a file', () => true);

export const SWITCH: ValueType<boolean> = {
  placeholder: undefined,
  allowed: 'true or false',
  parse: (given) => [true, false].find((value) => given === value || given === String(value)),
};

/** A list in JSON, or text with commas; the empty text is the empty list. */
export const ADDRESSES: ValueType<readonly string[]> = {
  placeholder: 'host:port,…',
  allowed: 'addresses HOST:PORT, separated by commas',
  parse(given) {
    const items = typeof given === 'string' ? given.split(',').map((item) => item.trim()) : given;
    if (!Array.isArray(items)) return undefined;
    const addresses = items.filter((item) => item !== '').map(ADDRESS.parse);
    return addresses.every((address) => address !== undefined) ? addresses : undefined;
  },
};

export function text(
  placeholder: string,
  allowed: string,
  isValid: (text: string) => boolean,
): ValueType<string> {
  return {
    placeholder,
    allowed,
    parse: (given) => (typeof given === 'string' && isValid(given) ? given : undefined),
  };
}

export function orEmpty({ placeholder, allowed, parse }: ValueType<string>): ValueType<string> {
  return {
    placeholder,
    allowed: `${allowed}, or empty`,
    parse: (given) => (given === '' ? '' : parse(given)),
  };
}

export function oneOf<const T extends string>(placeholder: string, values: readonly T[]): ValueType<T> {
  const allowed = `${values.slice(0, -1).join(', ')} or ${values.at(-1)}`;
  return { placeholder, allowed, parse: (given) => values.find((value) => value === given) };
}

export function decimal(placeholder: string, min: number, max: number): ValueType<number> {
  return {
    placeholder,
    allowed: `a number from ${min} to ${max}`,
    parse: (given) => numberOf(given, min, max),
  };
}

export function integer(placeholder: string, min: number, max: number): ValueType<number> {
  return {
    placeholder,
    allowed: `an integer from ${min} to ${max}`,
    parse: (given) => integerOf(given, min, max),
  };
}

export function orAuto({ placeholder, allowed, parse }: ValueType<number>): ValueType<number | 'auto'> {
  return {
    placeholder,
    allowed: `${allowed}, or auto`,
    parse: (given) => (wordOf(given) === 'auto' ? 'auto' : parse(given)),
  };
}

export function orZero<Input>({
  placeholder,
  allowed,
  parse,
}: ValueType<number, Input>): ValueType<number, Input> {
  return {
    placeholder,
    allowed: `0, or ${allowed}`,
    parse: (given) => integerOf(given, 0, 0) ?? parse(given),
  };
}

/** Bytes, or a number with a unit. */
export function size(min: number, max: number, examples: string): ValueType<number, number | string> {
  const allowed = `a size from ${min / 1024}KiB to ${max / 2 ** 30}GiB, such as ${examples}`;
  return { placeholder: 'size', allowed, parse: (given) => integerOf(bytesOf(wordOf(given)), min, max) };
}

/** A size, `auto`, or `off`. As in Redis, 0 means no limit too. */
export function sizeLimit(minMib: number, examples: string): ValueType<number | 'auto', number | string> {
  return {
    placeholder: 'size',
    allowed: `auto, off, or a size of at least ${minMib}MiB, such as ${examples}`,
    parse(given) {
      const word = wordOf(given);
      if (word === 'auto') return word;
      const bytes = word === 'off' ? 0 : bytesOf(word);
      return bytes === 0 ? 0 : integerOf(bytes, minMib * 2 ** 20, Number.MAX_SAFE_INTEGER);
    },
  };
}

function numberOf(given: unknown, min: number, max: number): number | undefined {
  const number = typeof given === 'string' && /^\d+(\.\d+)?$/.test(given) ? Number(given) : given;
  return typeof number === 'number' && number >= min && number <= max ? number : undefined;
}

function integerOf(given: unknown, min: number, max: number): number | undefined {
  const number = numberOf(given, min, max);
  return Number.isInteger(number) ? number : undefined;
}

function wordOf(given: unknown): string {
  return typeof given === 'string' || typeof given === 'number' ? String(given).trim().toLowerCase() : '';
}

function bytesOf(word: string): number | undefined {
  return word.endsWith('/s') ? undefined : parseBytes(word);
}
