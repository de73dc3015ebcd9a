/**
 * Decides whether a user may run a request: first its command, then all of its keys or channels, so that a command on several keys
 * is refused as a whole. A permitted request allocates nothing here.
 */

import { latin1 } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import { keyLengthProblem } from '../../../base/limits.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Grants } from '../../../service/access/grants.ts';
import { type KeyAccess, READ_WRITE, WRITE } from '../../../service/access/key-access.ts';
import { type KeyDenial, keyDenial } from '../../../service/access/key-denial.ts';
import { type Permission, SELECT } from '../../../service/access/permission.ts';
import { NAME_BYTES_MAX } from '../../../service/channels.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorText } from '../errors.ts';
import { isSentinelTopic, SENTINEL_TOPIC_BYTES_MAX } from '../sentinel-topics.ts';
import {
  changesSubscriptions,
  destinationIndex,
  firstKeyIndex,
  ignoresKey,
  type KnownCommand,
  lastKeyIndex,
} from './command.ts';

/** What a user may not do. `index` is that of the first denied channel or key in the arguments. */
export type Denied =
  | { readonly what: 'command'; readonly permission: Permission }
  | { readonly what: 'all-keys' }
  | { readonly what: 'channel'; readonly index: number }
  | { readonly what: 'key'; readonly index: number; readonly access: KeyAccess; readonly why: KeyDenial };

const NO_LOGIN = 'NOAUTH Authentication required.';
const RULES_CHANGED =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. ' +
  'This command is no longer allowed for the following reason: no permission to';
const ACCESS_CHANNELS = 'access one of the channels used as arguments';
export const KEY_DENIAL = 'No permissions to access a key';
export const CHANNEL_DENIAL = 'No permissions to access a channel';
const CHANNEL_BYTES_LOGGED = 128;
const NOT_ALL_KEYS = 'NOPERM this user has no permissions to read and write all keys';

/**
 * What the grants deny of a request with a valid number of arguments.
 * @param offset the index of the command's name in `args`.
 */
export function findDenied(
  grants: Grants,
  command: KnownCommand,
  args: RequestArguments,
  database: number,
  offset = 0,
): Denied | undefined {
  if (!command.needsLogin) return undefined;
  const { keys, topics, permission } = command;
  if (topics !== undefined && listensToSentinel(command, args, offset)) return undefined;
  if (!grants.allows(permission) && !command.isForAllUsers) return { what: 'command', permission };
  if (topics !== undefined) return findDeniedTopic(grants, topics, args, offset);
  if (keys === undefined) return findDeniedScope(grants, command);
  const first = firstKeyIndex(keys, args, offset);
  const othersAccess = keyAccessOf(command, args, offset);
  const last = lastKeyIndex(keys, args, offset);
  for (let i = first; i <= last; i += keys.step) {
    if (i - offset === keys.countAt) continue;
    const access = i === first ? (command.firstKeyAccess ?? othersAccess) : othersAccess;
    const why = keyDenial(grants, access, database, args.bytes, args.start(i), args.length(i));
    if (why !== undefined) return { what: 'key', index: i, access, why };
  }
  const index = keys.destination && destinationIndex(keys, args, offset);
  if (index === undefined) return undefined;
  const why = keyDenial(grants, WRITE, database, args.view(index));
  return why && { what: 'key', index, access: WRITE, why };
}

/** For a command that names no key, but may affect any. */
function findDeniedScope(grants: Grants, command: KnownCommand): Denied | undefined {
  if (command.needsAllKeys && !grants.allowsAllKeys(READ_WRITE)) return { what: 'all-keys' };
  if (command.needsAllDatabases && !grants.allows(SELECT)) return { what: 'command', permission: SELECT };
  return undefined;
}

/** Whether the request subscribes to nothing but Sentinel's events, which every user may. */
function listensToSentinel(command: KnownCommand, args: RequestArguments, offset: number): boolean {
  if (!changesSubscriptions(command)) return false;
  for (let i = offset + 1; i < args.count; i++)
    if (args.length(i) > SENTINEL_TOPIC_BYTES_MAX || !isSentinelTopic(command.topics!.kind, args.text(i)))
      return false;
  return true;
}

function findDeniedTopic(
  grants: Grants,
  { kind, last }: NonNullable<KnownCommand['topics']>,
  args: RequestArguments,
  offset: number,
): Denied | undefined {
  if (grants.allowsAllTopics) return undefined;
  const end = last < 0 ? args.count : offset + last + 1;
  for (let i = offset + 1; i < end; i++)
    if (args.length(i) > NAME_BYTES_MAX[kind] || !grants.allowsTopic(kind, args.text(i)))
      return { what: 'channel', index: i };
  return undefined;
}

function keyAccessOf({ keyAccess, keys }: KnownCommand, args: RequestArguments, offset: number): KeyAccess {
  return typeof keyAccess === 'number' ? keyAccess : keyAccess(args, offset + keys!.first);
}

/**
 * The error reply, in the words of Redis, if the caller may not run the request. The denial is recorded.
 * @param wasQueued the request was permitted when MULTI queued it.
 */
export function refusalOf(
  access: CallerAccess,
  command: KnownCommand,
  args: RequestArguments,
  database: number,
  wasQueued = false,
): string | undefined {
  const { grants } = access.principal;
  if (grants === undefined) return command.needsLogin ? NO_LOGIN : undefined;
  const denied = findDenied(grants, command, args, database);
  return denied === undefined ? undefined : refuse(access, command, args, database, denied, wasQueued);
}

/** In Latin-1, like every reply text. */
export function commandDenial({ principal }: CallerAccess, { name }: Permission): string {
  return `User ${latin1(Buffer.from(principal.name))} has no permissions to run the '${name}' command`;
}

function refuse(
  access: CallerAccess,
  command: KnownCommand,
  args: RequestArguments,
  database: number,
  denied: Denied,
  wasQueued: boolean,
): string {
  if (denied.what === 'command') {
    const { permission } = denied;
    access.commandProblem(permission);
    if (wasQueued) return `${RULES_CHANGED} execute the command or subcommand`;
    return `NOPERM ${commandDenial(access, permission)}`;
  }
  if (denied.what === 'all-keys') {
    access.recordDenial('key', '*');
    return NOT_ALL_KEYS;
  }
  if (denied.what === 'channel') {
    access.recordDenial('channel', latin1(args.view(denied.index).subarray(0, CHANNEL_BYTES_LOGGED)));
    return wasQueued ? `${RULES_CHANGED} ${ACCESS_CHANNELS}` : `NOPERM ${CHANNEL_DENIAL}`;
  }
  const key = args.view(denied.index);
  const invalid = ignoresKey(command, key.length) ? undefined : keyLengthProblem(key.length);
  const { code, message } = invalid ?? access.denyKey(denied.why, denied.access, storedKey(database, key));
  if (code !== 'PERMISSION_DENIED' || denied.why === 'database') return errorText(code, message, true);
  if (wasQueued) return `${RULES_CHANGED} touch the specified keys`;
  return `NOPERM ${KEY_DENIAL}`;
}
