/** The options of the methods on streams, and the commands that depend on them. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { flagOf, integerOr } from '../options/options.ts';
import type { CommandArgument, GivenCommand } from '../requests/command-request.ts';
import { pairsOf } from '../requests/iterables.ts';
import { keyBytes } from '../requests/operations.ts';
import { countOf, EXPIRY, type ExpiryOptions, on, onEach, oneOrMany } from './arguments.ts';
import type { HashFields } from './hash-methods.ts';
import { isReverse } from './sorted-set-commands.ts';
import { timeoutOf, WAIT, type WaitOptions } from './waiting.ts';

/** At most one of `maxLength` and `minId`. */
export interface StreamTrimOptions {
  /** Delete the oldest entries beyond this number. */
  readonly maxLength?: number | undefined;
  /** Delete the entries with lower ids. */
  readonly minId?: string | undefined;
  /** Delete in chunks, which is cheaper and may keep more. Default: false. */
  readonly approximate?: boolean | undefined;
}

export interface StreamAddOptions extends StreamTrimOptions, ExpiryOptions {
  /** Must exceed every earlier id. By default the node chooses it. */
  readonly id?: string | undefined;
}

export interface StreamPageOptions {
  /** Return only the entries that follow this id. */
  readonly after?: string | undefined;
  /** Return at most this many entries; at least 1. Default: 100. */
  readonly limit?: number | undefined;
}

export interface StreamReadOptions extends StreamPageOptions, WaitOptions {}

export interface StreamRangeOptions {
  /** Start from the newest entry. Default: false. */
  readonly reverse?: boolean | undefined;
  /** Return at most this many entries. Default: all. */
  readonly limit?: number | undefined;
}

export interface StreamClaimOptions extends Pick<StreamPageOptions, 'limit'> {
  /** Claim only the entries that were delivered at least this long ago. */
  readonly idleMs: number;
  /** From the previous call. By default the search starts at the oldest entry. */
  readonly cursor?: string | undefined;
}

export interface StreamConsumer {
  readonly group: BytesLike;
  readonly consumer: BytesLike;
}

export interface StreamGroupOptions extends Pick<StreamPageOptions, 'after'> {
  /** Leave an existing group as it is, instead of failing with BUSYGROUP. Not in a transaction. Default: false. */
  readonly ifAbsent?: boolean | undefined;
}

export const GROUP = ['after', 'ifAbsent'];
export const TRIM = ['maxLength', 'minId', 'approximate'];
export const APPEND = ['id', ...TRIM, ...EXPIRY];
export const PAGE = ['after', 'limit'];
export const READ = [...PAGE, ...WAIT];
export const RANGE = ['reverse', 'limit'];
export const CLAIM = ['idleMs', 'cursor', 'limit'];

const LIMIT_DEFAULT = 100;

export function appendCommand(key: BytesLike, fields: HashFields, options?: StreamAddOptions): GivenCommand {
  const id = options?.id === undefined ? '*' : idOf(options.id);
  return onEach('xadd', key, [...trimArguments(options), id, ...pairsOf(fields, 'field', 'value').flat()]);
}

export function trimCommand(key: BytesLike, options: StreamTrimOptions): GivenCommand {
  const args = trimArguments(options);
  if (args.length === 0) throw definite('BAD_REQUEST', 'specify maxLength or minId');
  return on('xtrim', key, ...args);
}

export function rangeCommand(
  key: BytesLike,
  [min, max]: [string, string],
  options?: StreamRangeOptions,
): GivenCommand {
  const count = options?.limit === undefined ? [] : ['COUNT', countOf(options.limit, 'limit')];
  return isReverse(options)
    ? on('xrevrange', key, max, min, ...count)
    : on('xrange', key, min, max, ...count);
}

export function readCommand(key: BytesLike, options?: StreamReadOptions): GivenCommand {
  return { name: 'xread', args: readArguments(key, '0', options) };
}

export function readGroupCommand(
  key: BytesLike,
  reader: StreamConsumer,
  options?: StreamReadOptions,
): GivenCommand {
  return { name: 'xreadgroup', args: ['GROUP', ...namesOf(reader), ...readArguments(key, '>', options)] };
}

export function groupCommand(verb: string, key: BytesLike, ...args: CommandArgument[]): GivenCommand {
  return { name: 'xgroup', args: [verb, keyBytes(key), ...args] };
}

export function createGroupCommand(
  key: BytesLike,
  group: BytesLike,
  options?: StreamGroupOptions,
): GivenCommand {
  const existsError = flagOf(options?.ifAbsent, 'ifAbsent') ? 'groupExists' : undefined;
  return { ...groupCommand('CREATE', key, group, options?.after ?? '0', 'MKSTREAM'), existsError };
}

export function ackCommand(key: BytesLike, group: BytesLike, ids: string | Iterable<string>): GivenCommand {
  const all = oneOrMany(ids);
  return { ...onEach('xack', key, [group, ...all]), isEmpty: all.length === 0 };
}

export function pendingCommand(key: BytesLike, group: BytesLike, options?: StreamPageOptions): GivenCommand {
  const start = options?.after === undefined ? '-' : `(${idOf(options.after)}`;
  return on('xpending', key, group, start, '+', limitOf(options));
}

export function claimCommand(
  key: BytesLike,
  claimant: StreamConsumer,
  options: StreamClaimOptions,
): GivenCommand {
  const idleMs = countOf(options?.idleMs, 'idleMs');
  return on(
    'xautoclaim',
    key,
    ...namesOf(claimant),
    idleMs,
    options.cursor ?? '0',
    'COUNT',
    limitOf(options),
  );
}

export function namesOf(given: StreamConsumer): BytesLike[] {
  if (given?.group !== undefined && given.consumer !== undefined) return [given.group, given.consumer];
  throw definite(
    'BAD_REQUEST',
    'a consumer must be an object such as { group: "mail", consumer: "worker-1" }',
  );
}

function readArguments(key: BytesLike, defaultId: string, options?: StreamReadOptions): CommandArgument[] {
  const timeout = timeoutOf(options, 1);
  const block = timeout === undefined ? [] : ['BLOCK', timeout];
  return ['COUNT', limitOf(options), ...block, 'STREAMS', keyBytes(key), options?.after ?? defaultId];
}

function trimArguments(options?: StreamTrimOptions): CommandArgument[] {
  const { maxLength, minId, approximate } = options ?? {};
  const precision = flagOf(approximate, 'approximate') === true ? '~' : '=';
  if (minId === undefined)
    return maxLength === undefined ? [] : ['MAXLEN', precision, countOf(maxLength, 'maxLength')];
  if (maxLength === undefined) return ['MINID', precision, idOf(minId)];
  throw definite('BAD_REQUEST', 'specify at most one of maxLength and minId');
}

/** To XREAD, a count of 0 means all. */
function limitOf(options?: StreamPageOptions): number {
  return integerOr(options?.limit, LIMIT_DEFAULT, 1, Number.MAX_SAFE_INTEGER, 'limit');
}

/** Refuses other text, which a command could take for one of its keywords. */
function idOf(given: string): string {
  if (typeof given === 'string' && /^\d+(-(\d+|\*))?$/.test(given)) return given;
  throw definite('BAD_REQUEST', 'the id of an entry must be a string such as "1700000000000-0"');
}
