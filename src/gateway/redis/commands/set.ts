/**
 * SET and its variants. A SET that does not depend on the previous value is a plain write. A condition, GET or KEEPTTL makes
 * it an atomic operation.
 */

import { EXPIRY_MS_MAX } from '../../../base/limits.ts';
import { transientCopy } from '../../../base/spare-memory.ts';
import { isInt64 } from '../../../ops/fields.ts';
import { type KeyAccess, READ_WRITE, WRITE } from '../../../service/access/key-access.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt, wideIntegerAt } from '../arguments.ts';
import type { Fence } from '../catalog/command.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { replyBefore, replyDone } from '../replies.ts';
import { COMPARISON_KEYWORDS, COMPARISON_SYNTAX, comparisonAt, isComparisonAt } from './comparisons.ts';

const FAST_WRITE = ['write', 'denyoom', 'fast'] as const;
export const EXPIRY_SYNTAX =
  'EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds';

export const SET_COMMANDS: readonly Command[] = [
  {
    ...commandFor('set'),
    name: 'set',
    syntax: `key value [condition: NX | XX | ${COMPARISON_SYNTAX}] [GET] [expiration: ${EXPIRY_SYNTAX} | KEEPTTL]`,
    summary: 'Sets the value of a key, optionally with a TTL or a condition.',
    since: '1.0.0',
    fence: fenceOfSet,
    isPlainWrite: true,
    keyAccess: keyAccessOfSet,
    begin: (context, args) => set(context, args, 1, args.count),
  },
  {
    name: 'setnx',
    syntax: 'key value',
    flags: FAST_WRITE,
    group: 'string',
    summary: 'Sets the value of a key only if it is missing. Returns 1 if it was set.',
    since: '1.0.0',
    fence: 'acquire',
    keyAccess: WRITE,
    begin: (context, args) =>
      context.execute({ op: 'set', value: transientCopy(args.view(2)), if: 'absent' }, replyDone),
  },
  setForCommand('setex', '2.0.0', 'seconds', 1000),
  setForCommand('psetex', '2.6.0', 'milliseconds', 1),
  {
    name: 'getset',
    syntax: 'key value',
    flags: FAST_WRITE,
    group: 'string',
    summary: 'Sets the value of a key and returns the previous value.',
    since: '1.0.0',
    fence: 'both',
    begin: (context, args) =>
      context.execute({ op: 'set', value: transientCopy(args.view(2)), get: true }, replyBefore),
  },
];

/** SET with NX is SETNX, and SET with GET is GETSET. A comparison can take a lock or hand it over. */
function fenceOfSet(args: RequestArguments): Fence | undefined {
  let fence: Fence | undefined;
  for (let i = 3; i < args.count; i++) {
    if (isComparisonAt(args, i)) return 'both';
    if (args.length(i) > 'GET'.length) continue;
    const keyword = keywordAt(args, i);
    if (keyword === 'GET') return 'both';
    if (keyword === 'NX') fence = 'acquire';
  }
  return fence;
}

/** The GET option returns the previous value, and a comparison lets the user test guesses of it. */
function keyAccessOfSet(args: RequestArguments, keyIndex: number): KeyAccess {
  for (let i = keyIndex + 2; i < args.count; i++)
    if (isComparisonAt(args, i) || (args.length(i) === 'GET'.length && keywordAt(args, i) === 'GET'))
      return READ_WRITE;
  return WRITE;
}

function setForCommand(name: string, since: string, unit: string, unitMs: number): Command {
  return {
    ...commandFor('set'),
    name,
    syntax: `key ${unit} value`,
    isPlainWrite: true,
    summary: `Sets the value of a key with a TTL in ${unit}.`,
    since,
    begin(context, args) {
      const expiryMs = expiryMsOf(context, args, 2, { ms: unitMs, isAbsolute: false });
      if (typeof expiryMs === 'string') return context.fail(expiryMs);
      context.put(args.bytes, args.start(3), args.length(3), expiryMs);
    },
  };
}

/**
 * Runs SET on the arguments from `keyIndex` up to `end`.
 * @param w an explicit write quorum, which rules out the options that need an atomic operation.
 */
export function set(
  context: CommandContext,
  args: RequestArguments,
  keyIndex: number,
  end: number,
  w?: number,
): void {
  const value = keyIndex + 1;
  if (end === value + 1) return context.put(args.bytes, args.start(value), args.length(value), 0, w);
  const options = optionsOf(args, value + 1, end, SET_KEYWORDS);
  if (options === undefined) return context.fail(SYNTAX_ERROR);
  const expiryMs = expiryFrom(context, args, options);
  if (typeof expiryMs === 'string') return context.fail(expiryMs);
  const { keywords, comparisonIndex } = options;
  const comparison = comparisonIndex === 0 ? undefined : comparisonAt(args, comparisonIndex);
  if (typeof comparison === 'string') return context.fail(comparison);
  const isGet = keywords.includes('GET');
  const condition = keywords.includes('NX') ? 'absent' : keywords.includes('XX') ? 'present' : undefined;
  if (condition === undefined && comparison === undefined && !isGet && !keywords.includes('KEEPTTL')) {
    if (expiryMs > 0 && expiryMs <= context.nowMs) return context.put(undefined, 0, 0, 0, w);
    return context.put(args.bytes, args.start(value), args.length(value), expiryMs, w);
  }
  if (w !== undefined) return context.fail(NEEDS_MAJORITY);
  const write = {
    op: 'set',
    value: transientCopy(args.view(value)),
    expiry: expiryMs || undefined,
    keepExpiry: keywords.includes('KEEPTTL'),
    if: condition,
  } as const;
  const operation =
    comparison === undefined ? write : ({ ...write, ...comparison, op: 'compareAndSet' } as const);
  if (isGet) context.execute({ ...operation, get: true }, replyBefore);
  else context.execute(operation, (reply, { done }) => (done ? reply.status('OK') : reply.nil()));
}

const NEEDS_MAJORITY = 'ERR NX, XX, IFEQ, IFNE, GET and KEEPTTL always use a majority quorum; omit W';

/** The parsed options, with the argument index of the expiry value. */
export interface Options {
  readonly keywords: readonly string[];
  readonly expiry: ExpiryUnit | undefined;
  readonly numberIndex: number;
  /** The index of a keyword such as IFEQ, or 0. */
  readonly comparisonIndex: number;
}

interface ExpiryUnit {
  readonly ms: number;
  readonly isAbsolute: boolean;
}

const EXPIRY_UNITS: ReadonlyMap<string, ExpiryUnit> = new Map([
  ['EX', { ms: 1000, isAbsolute: false }],
  ['PX', { ms: 1, isAbsolute: false }],
  ['EXAT', { ms: 1000, isAbsolute: true }],
  ['PXAT', { ms: 1, isAbsolute: true }],
]);
/** Maps each keyword to its group. Keywords in the same group are mutually exclusive. */
const SET_KEYWORDS: ReadonlyMap<string, string> = new Map([
  ['NX', 'condition'],
  ['XX', 'condition'],
  ...COMPARISON_KEYWORDS.map((keyword) => [keyword, 'condition'] as const),
  ['GET', 'get'],
  ['KEEPTTL', 'expiry'],
]);

/**
 * Parses options as Redis does: the last occurrence of a repeated option wins, and mutually exclusive options are a
 * syntax error.
 * @param known maps each keyword to its group, except those that take an expiry time.
 * @returns undefined for a syntax error.
 */
export function optionsOf(
  args: RequestArguments,
  from: number,
  end: number,
  known: ReadonlyMap<string, string>,
): Options | undefined {
  const keywords: string[] = [];
  let expiry: ExpiryUnit | undefined;
  let numberIndex = 0;
  let comparisonIndex = 0;
  for (let i = from; i < end; i++) {
    const keyword = keywordAt(args, i);
    const unit = EXPIRY_UNITS.get(keyword);
    if (!keywords.includes(keyword)) {
      const group = groupOf(keyword, known);
      if (group === undefined || keywords.some((other) => groupOf(other, known) === group)) return undefined;
      keywords.push(keyword);
    }
    if (unit === undefined && !COMPARISON_KEYWORDS.includes(keyword)) continue;
    if (i + 1 === end) return undefined;
    if (unit === undefined) comparisonIndex = i++;
    else {
      expiry = unit;
      numberIndex = ++i;
    }
  }
  return { keywords, expiry, numberIndex, comparisonIndex };
}

function groupOf(keyword: string, known: ReadonlyMap<string, string>): string | undefined {
  return EXPIRY_UNITS.has(keyword) ? 'expiry' : known.get(keyword);
}

/** Returns the expiry as Unix time in ms (0 for none), or an error text. */
export function expiryFrom(
  context: CommandContext,
  args: RequestArguments,
  options: Options,
): number | string {
  const { expiry, numberIndex } = options;
  return expiry === undefined ? 0 : expiryMsOf(context, args, numberIndex, expiry);
}

function expiryMsOf(
  context: CommandContext,
  args: RequestArguments,
  index: number,
  { ms, isAbsolute }: ExpiryUnit,
): number | string {
  const number = integerAt(args, index);
  if (number === undefined) return NOT_AN_INTEGER;
  const startMs = isAbsolute ? 0 : context.ttlStartMs;
  if (number <= 0) return invalidExpiry(context);
  const expiryMs = startMs + number * ms;
  if (expiryMs <= EXPIRY_MS_MAX) return expiryMs;
  return cappedExpiryMs(wideIntegerAt(args, index)! * BigInt(ms), startMs) ?? invalidExpiry(context);
}

/** The Unix time in ms, or the latest that a record can hold. Undefined if it overflows 64 bits, which Redis refuses. */
export function cappedExpiryMs(givenMs: bigint, startMs: number): number | undefined {
  if (!isInt64(givenMs) || !isInt64(givenMs + BigInt(Math.floor(startMs)))) return undefined;
  return Math.min(Number(givenMs) + startMs, EXPIRY_MS_MAX);
}

export function invalidExpiry({ command }: CommandContext): string {
  return `ERR invalid expire time in '${command.name}' command`;
}
