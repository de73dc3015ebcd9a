/** Writes the replies of COMMAND and COMMAND DOCS in the format of Redis 7. */

import type { ArgumentDoc, KeyPositions } from '../../../ops/syntax.ts';
import { type KeyAccess, READ, WRITE } from '../../../service/access/key-access.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { KnownCommand } from './command.ts';

const INFO_FIELDS = 10;
/** The key specification's `limit` when every key in the range counts. */
const NO_LIMIT = 0;
const FIRST_HALF = 2;

/** Name, arity, flags, first key, last key, step, categories, tips, key specifications, subcommands. */
export function replyInfo(reply: ReplyWriter, command: KnownCommand): void {
  const { arity, flags, keys, subcommands = [] } = command;
  reply.array(INFO_FIELDS);
  reply.text(command.fullName);
  reply.integer(arity);
  replyStatuses(reply, flags);
  const fixed = keys && fixedKeysOf(keys);
  reply.integer(fixed?.first ?? 0);
  reply.integer(fixed?.last ?? 0);
  reply.integer(fixed?.step ?? 0);
  replyStatuses(
    reply,
    command.permission.categories.map((category) => `@${category}`),
  );
  reply.set(0);
  replyKeySpecs(reply, command);
  if (subcommands.length === 0) return reply.set(0);
  reply.array(subcommands.length);
  for (const subcommand of subcommands) replyInfo(reply, subcommand);
}

function replyStatuses(reply: ReplyWriter, statuses: readonly string[]): void {
  reply.set(statuses.length);
  for (const status of statuses) reply.status(status);
}

/** The keys whose positions do not depend on the arguments. */
function fixedKeysOf(keys: KeyPositions): KeyPositions | undefined {
  const { first, step, countAt } = keys;
  if (keys.followsStreams) return undefined;
  if (countAt === undefined) return keys;
  return first < countAt ? { first, last: first, step } : undefined;
}

/** A first key with its own access has its own specification. */
function replyKeySpecs(reply: ReplyWriter, command: KnownCommand): void {
  const { keys, keyFlags = keyFlagsOf(command) } = command;
  if (keys === undefined) return reply.set(0);
  const { first, step, destination } = keys;
  if (destination !== undefined) {
    const { from, keywords } = destination;
    reply.set(1 + keywords.length);
    replyKeySpec(reply, keys, specFlagsOf(READ));
    for (const keyword of keywords)
      replyKeySpec(reply, { first: from + 1, last: from + 1, step }, specFlagsOf(WRITE), keyword);
    return;
  }
  const specs =
    keyFlags.length === 1
      ? [keys]
      : [
          { first, last: first, step },
          { ...keys, first: first + step },
        ];
  reply.set(specs.length);
  for (const [i, spec] of specs.entries()) replyKeySpec(reply, spec, keyFlags[i]!);
}

function keyFlagsOf({ keys, flags, keyAccess, firstKeyAccess }: KnownCommand): (readonly string[])[] {
  if (firstKeyAccess !== undefined)
    return [specFlagsOf(firstKeyAccess), specFlagsOf(keyAccess === READ ? READ : WRITE)];
  if (keys?.countAt !== undefined && !flags.includes('readonly')) return [['RW', 'access', 'update']];
  return [specFlagsOf(flags.includes('write') ? WRITE : READ)];
}

function specFlagsOf(access: KeyAccess): readonly string[] {
  if (access === READ) return ['RO', 'access'];
  return access === WRITE ? ['OW', 'update'] : ['RW', 'access', 'delete'];
}

function replyKeySpec(
  reply: ReplyWriter,
  keys: KeyPositions,
  flags: readonly string[],
  keyword = keys.followsStreams ? 'STREAMS' : undefined,
): void {
  const { first, step, countAt } = keys;
  reply.map(3);
  reply.text('flags');
  replyStatuses(reply, flags);
  reply.text('begin_search');
  if (keyword !== undefined) reply.value({ type: 'keyword', spec: { keyword, startfrom: first - 1 } });
  else reply.value({ type: 'index', spec: { index: countAt ?? first } });
  reply.text('find_keys');
  if (countAt !== undefined)
    return reply.value({ type: 'keynum', spec: { keynumidx: 0, firstkey: 1, keystep: step } });
  // `lastkey` is relative to the first key or, if negative, to the end.
  const lastkey = keys.last < 0 ? keys.last : keys.last - first;
  reply.value({
    type: 'range',
    spec: { lastkey, keystep: step, limit: keys.followsStreams ? FIRST_HALF : NO_LIMIT },
  });
}

/** Writes a command's documentation as a map. */
export function replyDocs(reply: ReplyWriter, command: KnownCommand): void {
  const { summary, since, group, complexity, subcommands, arguments: args } = command;
  reply.map(4 + (args === undefined ? 0 : 1) + (subcommands === undefined ? 0 : 1));
  for (const [name, value] of Object.entries({ summary, since, group, complexity })) {
    reply.text(name);
    reply.text(value);
  }
  if (args !== undefined) {
    reply.text('arguments');
    replyArguments(reply, args);
  }
  if (subcommands !== undefined) {
    reply.text('subcommands');
    reply.map(subcommands.length);
    for (const subcommand of subcommands) {
      reply.text(subcommand.fullName);
      replyDocs(reply, subcommand);
    }
  }
}

function replyArguments(reply: ReplyWriter, args: readonly ArgumentDoc[]): void {
  reply.array(args.length);
  for (const arg of args) replyArgument(reply, arg);
}

function replyArgument(
  reply: ReplyWriter,
  { name, type, token, optional, multiple, ...rest }: ArgumentDoc,
): void {
  const flags = [...(optional ? ['optional'] : []), ...(multiple ? ['multiple'] : [])];
  const isKey = type === 'key';
  const parts = [isKey, token !== undefined, flags.length > 0, rest.arguments !== undefined];
  reply.map(2 + parts.filter(Boolean).length);
  reply.text('name');
  reply.text(name);
  reply.text('type');
  reply.text(type);
  if (isKey) {
    reply.text('key_spec_index');
    reply.integer(rest.keySpec ?? 0);
  }
  if (token !== undefined) {
    reply.text('token');
    reply.text(token);
  }
  if (flags.length > 0) {
    reply.text('flags');
    replyStatuses(reply, flags);
  }
  if (rest.arguments !== undefined) {
    reply.text('arguments');
    replyArguments(reply, rest.arguments);
  }
}
