/** Parses `FIELDS numfields field …` and the options around it. The errors and their order are those of Redis 8. */
import { FIELD_DEADLINE_MS_MAX } from '../../base/limits.ts';
import type { ExpiryCondition } from '../expiry.ts';
import { atLeast, badArgument, integer, keyword, wrongArity } from './arguments.ts';

export interface TimeUnit {
  readonly ms: number;
  readonly isAbsolute: boolean;
}

/** By the option of HGETEX and HSETEX. */
export const TIME_UNITS = {
  EX: { ms: 1000, isAbsolute: false },
  PX: { ms: 1, isAbsolute: false },
  EXAT: { ms: 1000, isAbsolute: true },
  PXAT: { ms: 1, isAbsolute: true },
} as const;

interface AccessOptions {
  /** The fields, in HSETEX each followed by its value. */
  readonly items: readonly string[];
  readonly condition: 'FNX' | 'FXX' | undefined;
  /** 0 removes the TTL, and undefined keeps it. */
  readonly deadlineMs: number | undefined;
}

const SHOWN_BYTES_MAX = 128;
const COUNT_MAX = 2 ** 31 - 1;

/** The result is at least 1, because 0 means no TTL. */
export function parseTime(name: string, text: string, { ms, isAbsolute }: TimeUnit, startMs: number): number {
  const given = integer(text);
  if (given < 0) throw badArgument('invalid expire time, must be >= 0');
  const deadlineMs = given * ms + (isAbsolute || given === 0 ? 0 : startMs);
  if (deadlineMs > FIELD_DEADLINE_MS_MAX) throw badArgument(`invalid expire time in '${name}' command`);
  return Math.max(1, deadlineMs);
}

/** For a command without options. */
export function parseFields([word, count, ...fields]: readonly string[]): string[] {
  if (keyword(word) !== 'FIELDS')
    throw badArgument('Mandatory argument FIELDS is missing or not at the right position');
  if (atLeast(1, count!, 'Number of fields must be a positive integer') !== fields.length)
    throw badArgument('The `numfields` parameter must match the number of arguments');
  return fields;
}

/** The arguments of HEXPIRE after the time. */
export function parseExpireOptions(args: readonly string[]): {
  readonly fields: readonly string[];
  readonly condition: ExpiryCondition | undefined;
} {
  const conditions = new Set<ExpiryCondition>();
  const fields = parseAround('hexpire', args, (word) => {
    if (word !== 'NX' && word !== 'XX' && word !== 'GT' && word !== 'LT') return 0;
    conditions.add(word);
    return 1;
  });
  if (conditions.size > 1) throw badArgument('Multiple condition flags specified');
  return { fields, condition: [...conditions][0] };
}

/** The arguments after the key. */
export function parseAccessOptions(
  name: 'hgetex' | 'hsetex',
  args: readonly string[],
  startMs: number,
): AccessOptions {
  const isSet = name === 'hsetex';
  const flag = isSet ? 'KEEPTTL' : 'PERSIST';
  let condition: AccessOptions['condition'];
  let [deadlineMs, hasExpiration] = [isSet ? 0 : undefined, false];
  const items = parseAround(name, args, (word, next) => {
    if (isSet && (word === 'FNX' || word === 'FXX')) {
      if (condition !== undefined) throw badArgument('Only one of FXX or FNX arguments can be specified');
      condition = word;
      return 1;
    }
    if (word !== flag && !Object.hasOwn(TIME_UNITS, word)) return 0;
    if (hasExpiration)
      throw badArgument(`Only one of EX, PX, EXAT, PXAT or ${flag} arguments can be specified`);
    hasExpiration = true;
    if (word === flag) {
      deadlineMs = isSet ? undefined : 0;
      return 1;
    }
    if (next === undefined) throw badArgument('missing expire time');
    deadlineMs = parseTime(name, next, TIME_UNITS[word as keyof typeof TIME_UNITS], startMs);
    return 2;
  });
  return { items, condition, deadlineMs };
}

/**
 * Options may precede or follow the fields.
 * @param takeOption returns how many arguments the option has, or 0 if there is no such option.
 */
function parseAround(
  name: 'hexpire' | 'hgetex' | 'hsetex',
  args: readonly string[],
  takeOption: (word: string, next: string | undefined) => number,
): string[] {
  const invalidCount =
    name === 'hexpire' ? 'Parameter `numFields` should be greater than 0' : 'invalid number of fields';
  let items: string[] | undefined;
  for (let at = 0; at < args.length;) {
    const word = keyword(args[at]);
    if (word === 'FIELDS') {
      if (items !== undefined) throw badArgument('FIELDS keyword specified multiple times');
      if (at + 2 >= args.length && name === 'hexpire')
        throw badArgument('FIELDS requires at least numfields and one field argument');
      if (at + 1 === args.length) throw wrongArity(name);
      const count = atLeast(1, args[at + 1]!, invalidCount);
      if (count > COUNT_MAX) throw badArgument(invalidCount);
      const end = at + 2 + count * (name === 'hsetex' ? 2 : 1);
      if (end > args.length) throw badArgument('wrong number of arguments');
      items = args.slice(at + 2, end);
      at = end;
    } else {
      const length = takeOption(word, args[at + 1]);
      if (length === 0) throw badArgument(`unknown argument: ${args[at]!.slice(0, SHOWN_BYTES_MAX)}`);
      at += length;
    }
  }
  if (items === undefined) throw badArgument('missing FIELDS argument');
  return items;
}
