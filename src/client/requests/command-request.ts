/**
 * Builds the request for a command on collections. A write to one key is a CHANGE, whose request id makes it safe to
 * retry. Any other command is a COMMAND, which has no id.
 */
import { type BytesLike, toBytes } from '../../base/bytes.js';
import { userKey } from '../../base/databases.js';
import { definite } from '../../base/errors.js';
import { VALUE_BYTES_MAX } from '../../base/limits.js';
import { keyIndexesIn } from '../../collections/key-positions.js';
import { type Body, bytesField } from '../../wire/body.js';
import { CHANGE, COMMAND } from '../../wire/message-type.js';
import { type Reply, ReplyReader } from '../../wire/resp/reply-reader.js';
import { checkNames } from '../options/option-names.js';
import { quorumOr, type ReadOptions } from '../options/options.js';
import type { Request } from '../transport/request.js';
import { READ_COMMANDS, SEVERAL_KEYS } from './command-table.js';
import { bodyRequest, isBytesLike, keyBytes } from './operations.js';
import { readResult } from './replies.js';

/** Numbers are sent as decimal text. */
export type CommandArgument = BytesLike | number | bigint;

/** A node decodes no more values in one body. */
const ARGUMENTS_MAX = 1_000_000;
/** An upper bound on the encoded size of an argument without its bytes, including the prefix of a database. */
const ARGUMENT_OVERHEAD_BYTES = 14;
const ONE_KEY = { last: 1 };

/** Resolves with a {@link Reply}. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function commandRequest(
  name: string,
  given: readonly CommandArgument[],
  { options, timeoutMs }: { readonly options: ReadOptions; readonly timeoutMs: number },
): Request {
  if (typeof name !== 'string' || !/^\w{1,64}$/.test(name))
    throw definite(
      'BAD_REQUEST',
      `the name of a command must be one word, as in command('ZADD', key, 1, 'a')`,
    );
  const command = name.toLowerCase();
  const isRead = READ_COMMANDS.has(command);
  checkNames(options, isRead ? 'get' : 'add');
  const args = given.map(argumentBytes);
  const bodyBytes = sizeOf(args);
  const [key] = commandKeyIndexes(command, args).map((i) => keyBytes(args[i]!));
  const readReply = (body: Body | undefined) => replyIn(body, command);
  let request: Request;
  if (isRead || SEVERAL_KEYS.has(command) || key === undefined) {
    const body = { command, args, r: isRead ? quorumOr(options.r, 'r') : undefined };
    const fields = { type: COMMAND, ...(key && { key }), body };
    request = bodyRequest(
      { ...fields, readReply: (frame) => readReply(readResult(frame)) },
      options,
      timeoutMs,
    );
    request.isReadOnly = isRead;
  } else {
    const body = { op: 'command', command, args: args.slice(1) };
    request = bodyRequest({ type: CHANGE, key, body, readReply: readResult }, options, timeoutMs);
    request.parseResult = readReply;
  }
  request.bodyBytes = bodyBytes;
  return request;
}

/** @param args those after the name. */
export function commandKeyIndexes(command: string, args: readonly Uint8Array[]): number[] {
  return keyIndexesIn(SEVERAL_KEYS.get(command) ?? ONE_KEY, args);
}

function argumentBytes(given: CommandArgument, index: number): Uint8Array {
  if (isBytesLike(given)) return toBytes(given);
  if (typeof given === 'bigint' || (typeof given === 'number' && !Number.isNaN(given)))
    return toBytes(String(given).replace('Infinity', 'inf'));
  const kind = given === null || typeof given === 'number' ? String(given) : typeof given;
  throw definite(
    'BAD_REQUEST',
    `argument ${index + 1} must be a string, a Uint8Array, a number or a bigint, not ${kind}`,
  );
}

/** @throws KvError `TOO_LARGE`, because a node closes the connection at an oversized frame. */
function sizeOf(args: readonly Uint8Array[]): number {
  const bytes = args.reduce((sum, arg) => sum + arg.length + ARGUMENT_OVERHEAD_BYTES, 0);
  if (bytes <= VALUE_BYTES_MAX && args.length <= ARGUMENTS_MAX) return bytes;
  const limit = `the limits are ${ARGUMENTS_MAX} and ${VALUE_BYTES_MAX}, so split it`;
  throw definite('TOO_LARGE', `the command has ${args.length} arguments of ${bytes} bytes; ${limit}`);
}

/** Undefined if the reply is malformed. */
function replyIn(body: Body | undefined, command: string): Reply | undefined {
  const bytes = body && bytesField(body, 'reply');
  let reply: Reply | undefined;
  try {
    reply = bytes && new ReplyReader().read(bytes)[0];
  } catch {
    return undefined; // The dispatcher reports it, and closes the connection.
  }
  // A command that pops from one of several keys begins its reply with that key.
  if (reply?.type !== 'array' || SEVERAL_KEYS.get(command)?.use !== 'pop') return reply;
  const [key, ...rest] = reply.items;
  return key?.type === 'string'
    ? { ...reply, items: [{ ...key, bytes: userKey(key.bytes) }, ...rest] }
    : undefined;
}
