/**
 * Decides whether a user may run a request: first its command, then all of its keys or channels, so that a command on several keys
 * is refused as a whole. A permitted request allocates nothing here.
 */
import { latin1 } from '../../base/bytes.js';
import { KEY_BYTES_MAX, keyLengthProblem } from '../../base/limits.js';
import { isSystemKey } from '../../base/system-keys.js';
import type { CallerAccess } from '../../service/access/caller-access.js';
import type { Grants } from '../../service/access/grants.js';
import { type KeyAccess, READ_WRITE } from '../../service/access/key-access.js';
import { NAME_BYTES_MAX } from '../../service/pubsub/topics.js';
import type { RequestArguments } from '../../wire/resp/request-parser.js';
import { type Command, lastKeyIndex } from './command.js';
import type { KnownCommand } from './command-table.js';
import { errorText } from './errors.js';

/** The results of {@link findDenied} that are not the index of a key. */
export const NOTHING = -1;
export const THE_COMMAND = -2;
export const ALL_KEYS = -3;

const NO_LOGIN = 'NOAUTH Authentication required.';
const RULES_CHANGED =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. ' +
  'This command is no longer allowed for the following reason: no permission to';
const ACCESS_CHANNELS = 'access one of the channels used as arguments';
const CHANNEL_BYTES_LOGGED = 128;
const NOT_ALL_KEYS = 'NOPERM this user has no permissions to read and write all keys';

/**
 * What the grants deny of a request with a valid number of arguments.
 * @param offset the index of the command's name in `args`.
 * @returns {@link NOTHING}, {@link THE_COMMAND}, {@link ALL_KEYS}, or the index of the first denied key or channel in `args`.
 */
export function findDenied(
  grants: Grants,
  command: KnownCommand,
  args: RequestArguments,
  offset = 0,
): number {
  if (!command.needsLogin) return NOTHING;
  if (!grants.allows(command.permission)) return THE_COMMAND;
  const { keys, topics } = command;
  if (topics !== undefined) return findDeniedTopic(grants, topics, args, offset);
  if (keys === undefined)
    return command.needsAllKeys && !grants.allowsAllKeys(READ_WRITE) ? ALL_KEYS : NOTHING;
  const first = offset + keys.first;
  const othersAccess = keyAccessOf(command, args, offset);
  const last = lastKeyIndex(keys, args, offset);
  for (let i = first; i <= last; i += keys.step) {
    if (i - offset === keys.countAt) continue;
    const access = i === first ? (command.firstKeyAccess ?? othersAccess) : othersAccess;
    const start = args.start(i);
    const length = args.length(i);
    if (isSystemKey(args.bytes, start, length)) return i;
    // An oversized key is not matched, because that takes time in proportion to its length.
    if (
      !grants.allowsAllKeys(access) &&
      (length > KEY_BYTES_MAX || !grants.allowsKey(access, args.bytes, start, length))
    )
      return i;
  }
  return NOTHING;
}

function findDeniedTopic(
  grants: Grants,
  { kind, last }: NonNullable<Command['topics']>,
  args: RequestArguments,
  offset: number,
): number {
  if (grants.allowsAllTopics) return NOTHING;
  const end = last < 0 ? args.count : offset + last + 1;
  for (let i = offset + 1; i < end; i++)
    if (args.length(i) > NAME_BYTES_MAX[kind] || !grants.allowsTopic(kind, args.text(i))) return i;
  return NOTHING;
}

function keyAccessOf({ keyAccess, keys }: KnownCommand, args: RequestArguments, offset: number): KeyAccess {
  return typeof keyAccess === 'number' ? keyAccess : keyAccess(args, offset + keys!.first);
}

/**
 * The error reply, in the words of Redis 7.0, if the caller may not run the request. The denial is recorded.
 * @param wasQueued the request was permitted when MULTI queued it.
 */
export function refusalOf(
  access: CallerAccess,
  command: KnownCommand,
  args: RequestArguments,
  wasQueued = false,
): string | undefined {
  const { grants } = access.principal;
  if (grants === undefined) return command.needsLogin ? NO_LOGIN : undefined;
  const denied = findDenied(grants, command, args);
  return denied === NOTHING ? undefined : refuse(access, command, args, denied, wasQueued);
}

function refuse(
  access: CallerAccess,
  command: KnownCommand,
  args: RequestArguments,
  denied: number,
  wasQueued: boolean,
): string {
  const { permission } = command;
  if (denied === THE_COMMAND) {
    access.commandProblem(permission);
    if (wasQueued) return `${RULES_CHANGED} execute the command or subcommand`;
    return `NOPERM this user has no permissions to run the '${permission.name}' command`;
  }
  if (denied === ALL_KEYS) {
    access.recordDenial('key', '*');
    return NOT_ALL_KEYS;
  }
  if (command.topics !== undefined) {
    access.recordDenial('channel', latin1(args.view(denied).subarray(0, CHANNEL_BYTES_LOGGED)));
    return wasQueued
      ? `${RULES_CHANGED} ${ACCESS_CHANNELS}`
      : `NOPERM this user has no permissions to ${ACCESS_CHANNELS}`;
  }
  const key = args.view(denied);
  const ownAccess = denied === command.keys!.first ? command.firstKeyAccess : undefined;
  const { code, message } =
    keyLengthProblem(key.length) ?? access.keyProblem(ownAccess ?? keyAccessOf(command, args, 0), key)!;
  if (code !== 'PERMISSION_DENIED') return errorText(code, message, true);
  if (wasQueued) return `${RULES_CHANGED} touch the specified keys`;
  return 'NOPERM this user has no permissions to access one of the keys used as arguments';
}
