/**
 * Builds the request for a Redis command on keys. A write to one key is a CHANGE, whose request id makes it safe to
 * retry. Any other command is a COMMAND, or a BLOCK if it waits. Neither has an id.
 */

import { type BytesLike, latin1, toBytes } from '../../base/bytes.ts';
import { userKey } from '../../base/databases.ts';
import type { Reason } from '../../base/error-reasons.ts';
import { definite, hasReason } from '../../base/errors.ts';
import { ENTRY_BYTES_MAX, KEY_BYTES_MAX } from '../../base/limits.ts';
import { keyIndexesIn } from '../../collections/key-positions.ts';
import type { Body } from '../../wire/body.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import { BLOCK_RPC, COMMAND_RESULT, COMMAND_RPC } from '../../wire/requests/commands.ts';
import { type Reply, ReplyReader } from '../../wire/resp/reply-reader.ts';
import { type Infer, parse } from '../../wire/schema.ts';
import { checkNames } from '../options/option-names.ts';
import { quorumOr, type ReadOptions } from '../options/options.ts';
import type { ClientNode } from '../transport/client-node.ts';
import type { Request } from '../transport/request.ts';
import { expiryFields } from './atomic-requests.ts';
import { OTHER_COMMANDS, READ_COMMANDS, SEVERAL_KEYS } from './command-table.ts';
import { bodyRequest, changeRequest, isBytesLike, keyBytes } from './operations.ts';

/** Numbers are sent as decimal text. */
export type CommandArgument = BytesLike | number | bigint;

/** A command as a method describes it. `args` are those after the name. */
export interface GivenCommand {
  readonly name: string;
  readonly args: readonly CommandArgument[];
  /** It names no element, so it is not sent, and its reply is {@link EMPTY_REPLY}. */
  readonly isEmpty?: boolean;
  /** An expiry in its options is that of the fields, and is already among the arguments. */
  readonly isOnFields?: boolean;
  /** For `ifAbsent`: the error that counts as {@link EMPTY_REPLY}. */
  readonly existsError?: Reason | undefined;
  /** A read lists fields and members as Redis does, and not sorted by their bytes. */
  readonly redisOrder?: true;
}

export interface Command {
  /** Lower case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
  readonly keys: readonly Uint8Array[];
  readonly isRead: boolean;
  readonly isEmpty: boolean;
  readonly existsError?: Reason | undefined;
  readonly redisOrder?: true | undefined;
  readonly options: ReadOptions;
  /** The field `ttl` or `expiry`. */
  readonly expiry: Body | undefined;
}

/** The beginning of a long reply (`../long-replies.ts`). */
export interface FirstPiece {
  readonly type: 'piece';
  readonly reply: Uint8Array;
  readonly transfer: string;
  readonly node: ClientNode;
  /** A later call has waited for the command, and may write its key. */
  readonly wasFollowed: boolean;
}

type CommandResult = Infer<typeof COMMAND_RESULT>;

export const EMPTY_REPLY: Reply = { type: 'nil' };

/** A node decodes no more values in one body. */
const ARGUMENTS_MAX = 1_000_000;
/** An upper bound on the encoded size of an argument without its bytes, including the prefix of a database. */
const ARGUMENT_OVERHEAD_BYTES = 14;
const COMMAND_BYTES_MAX = ENTRY_BYTES_MAX + KEY_BYTES_MAX;
const SUBCOMMAND_BYTES_MAX = 32;
const ONE_KEY = { last: 1 };

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function checkCommand(given: GivenCommand, options: object, ownOptions?: readonly string[]): Command {
  if (typeof given.name !== 'string' || !/^\w{1,64}$/.test(given.name))
    throw definite(
      'BAD_REQUEST',
      `the name of a command must be one word, as in command('ZADD', key, 1, 'a')`,
    );
  if (given.args.length > ARGUMENTS_MAX) throw tooLarge(`${given.args.length} arguments`, ARGUMENTS_MAX);
  const [name, args] = withSubcommand(given.name.toLowerCase(), given.args.map(argumentBytes));
  const [isRead, isEmpty] = [
    READ_COMMANDS.has(name) || OTHER_COMMANDS.get(name)?.use === 'read',
    given.isEmpty === true,
  ];
  checkNames(options, isRead ? 'get' : 'add', ownOptions);
  const expiry =
    ownOptions?.includes('ttlMs') && given.isOnFields !== true ? expiryFields(options) : undefined;
  if (expiry !== undefined && (isEmpty || isRead))
    throw definite(
      'BAD_REQUEST',
      'a write with an expiry needs at least one element; use expire to set only the expiry',
    );
  const keys = commandKeyIndexes(name, args).map((i) => keyBytes(args[i]!));
  const redisOrder = isRead ? given.redisOrder : undefined;
  return { name, args, keys, isRead, isEmpty, existsError: given.existsError, redisOrder, options, expiry };
}

export function isExistsError({ existsError }: Command, error: unknown): boolean {
  return existsError !== undefined && hasReason(error, existsError);
}

/** Nodes know `XGROUP CREATE` as one command, `xgroup|create`, whose first argument is its key. */
function withSubcommand(name: string, args: Uint8Array[]): [string, Uint8Array[]] {
  if ((name !== 'xgroup' && name !== 'xinfo') || args.length === 0) return [name, args];
  return [`${name}|${latin1(args[0]!.subarray(0, SUBCOMMAND_BYTES_MAX)).toLowerCase()}`, args.slice(1)];
}

/** The key that a step has apart from its arguments. Only a command on one collection has one. */
export function onlyKeyOf({ name, keys }: Command): Uint8Array | undefined {
  return SEVERAL_KEYS.has(name) || OTHER_COMMANDS.has(name) ? undefined : keys[0];
}

function isFollowed({ wave }: Request): boolean {
  if (wave?.kind === 'atomic' && wave.size > 1) return true;
  return wave?.next !== undefined || wave?.dependents?.some(({ isRead }) => isRead !== true) === true;
}

/** Resolves with a {@link Reply}, or for a read of one key possibly a {@link FirstPiece}. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function commandRequest(checked: Command, timeoutMs: number): Request {
  const { name: command, args, keys, isRead, redisOrder, options, expiry } = checked;
  const [key] = keys;
  const bodyBytes = requestSizeOf(args);
  let request: Request;
  if (
    isRead ||
    SEVERAL_KEYS.has(command) ||
    OTHER_COMMANDS.get(command)?.use === 'write' ||
    key === undefined
  ) {
    const body = { command, args, redisOrder, r: isRead ? quorumOr(options.r, 'r') : undefined };
    const result = ({ reply, transfer }: ReplyOf<typeof COMMAND_RPC>): Reply | FirstPiece | undefined =>
      transfer === undefined
        ? decodeReply(reply, command)
        : {
            type: 'piece',
            reply,
            transfer,
            node: request.connection!.node,
            wasFollowed: isFollowed(request),
          };
    request = bodyRequest({ rpc: COMMAND_RPC, key, body, result }, options, timeoutMs);
    request.isReadOnly = isRead;
  } else {
    const body = { op: 'command', command, args: args.slice(1), ...expiry };
    request = changeRequest(key, body, (result) => replyIn(result, command), options, timeoutMs);
  }
  request.bodyBytes = bodyBytes;
  return request;
}

/** One attempt of a command that waits. `timeoutMs` bounds only the time until it is sent. */
export function blockRequest(
  { name: command, args, keys: [key], isRead, options }: Command,
  timeoutMs: number,
): Request {
  const result = ({ reply }: CommandResult) => decodeReply(reply, command);
  const request = bodyRequest({ rpc: BLOCK_RPC, key, body: { command, args }, result }, options, timeoutMs);
  request.bodyBytes = requestSizeOf(args);
  request.isReadOnly = isRead;
  request.isSingleAttempt = true;
  request.background = true;
  return request;
}

/** @param args those after the name. */
export function commandKeyIndexes(command: string, args: readonly Uint8Array[]): number[] {
  return keyIndexesIn(SEVERAL_KEYS.get(command) ?? OTHER_COMMANDS.get(command) ?? ONE_KEY, args);
}

export function argumentBytes(given: CommandArgument, index: number): Uint8Array {
  if (isBytesLike(given)) return toBytes(given);
  if (typeof given === 'bigint' || (typeof given === 'number' && !Number.isNaN(given)))
    return toBytes(numberText(given));
  const kind = given === null || typeof given === 'number' ? String(given) : typeof given;
  throw definite(
    'BAD_REQUEST',
    `argument ${index + 1} must be a string, a Uint8Array, a number or a bigint, not ${kind}`,
  );
}

export function numberText(value: number | bigint): string {
  return String(value).replace('Infinity', 'inf');
}

/** An upper bound on their encoded size. */
export function sizeOfArguments(args: readonly Uint8Array[]): number {
  return args.reduce((sum, arg) => sum + arg.length + ARGUMENT_OVERHEAD_BYTES, 0);
}

/** @throws KvError `TOO_LARGE`, because a node closes the connection at an oversized frame. */
export function requestSizeOf(args: readonly Uint8Array[]): number {
  const bodyBytes = sizeOfArguments(args);
  if (bodyBytes > COMMAND_BYTES_MAX) throw tooLarge(`${bodyBytes} bytes`, COMMAND_BYTES_MAX);
  return bodyBytes;
}

function tooLarge(size: string, limit: number): Error {
  return definite('TOO_LARGE', `the command has ${size}; the limit is ${limit}, so split it`);
}

/** Undefined if the reply is malformed. */
export function replyIn(body: Body, command: string): Reply | undefined {
  const result = parse(COMMAND_RESULT, body);
  return result && decodeReply(result.reply, command);
}

function decodeReply(bytes: Uint8Array, command: string): Reply | undefined {
  let reply: Reply | undefined;
  try {
    reply = new ReplyReader().read(bytes)[0];
  } catch {
    return undefined; // The dispatcher reports it, and closes the connection.
  }
  return reply && withUserKeys(reply, command);
}

/** A pop from one of several keys begins its reply with that key, and a read of streams is a map by key. */
function withUserKeys(reply: Reply, command: string): Reply | undefined {
  const asUserKey = (key: Reply): Reply =>
    key.type === 'string' ? { ...key, bytes: userKey(key.bytes) } : key;
  if ('pairs' in reply && command.startsWith('xread'))
    return { ...reply, pairs: reply.pairs.map(([key, entries]) => [asUserKey(key), entries]) };
  if (reply.type !== 'array' || SEVERAL_KEYS.get(command)?.use !== 'pop') return reply;
  const [key, ...rest] = reply.items;
  return key?.type === 'string' ? { ...reply, items: [asUserKey(key), ...rest] } : undefined;
}
