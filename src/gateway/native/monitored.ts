/**
 * What MONITOR shows of a native request: the Redis command that does the same, or else the operation and its operands. Only the
 * message types and fields that this file names appear, so a login or a restored user never does.
 */
import { DATABASE_COUNT, databaseOf, userKey } from '../../base/databases.ts';
import type { CommandFeed } from '../../features/notify/command-feed/command-feed.ts';
import { OPERATION_NAMES } from '../../ops/table.ts';
import type { CallerAccess } from '../../service/access/caller-access.ts';
import { arrayField, type Body, bytesField, frameBody, integerField, isMap } from '../../wire/body.ts';
import { readExpiryField, setValueOffset } from '../../wire/client-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import {
  BLOCK,
  CHANGE,
  COMMAND,
  DELETE,
  EVAL,
  FLAG_EXPIRY_ABSOLUTE,
  FLAG_NO_VALUE,
  GET,
  LIST,
  PARTS,
  POST,
  SCAN,
  SET,
  SUBSCRIBE,
  TRANSACT,
  typeName,
  WATCH,
} from '../../wire/message-type.ts';
import { COMMAND_CALL, EVAL_RPC } from '../../wire/requests/commands.ts';
import { type MonitoredCommand, WORDS_SHOWN_MAX, type Word } from '../../wire/resp/monitor-line.ts';
import { parse } from '../../wire/schema.ts';
import { findOnKeys, needsRedisGateway } from './redis-command.ts';

/** A larger body is not decoded a second time. */
const DECODED_BYTES_MAX = 256 * 1024;
const OPERATIONS: ReadonlySet<unknown> = new Set(OPERATION_NAMES);

/** A command's words, with stored keys. Empty if there is nothing to show. */
type Words = readonly Word[];
type Describe = (body: Body, key: Uint8Array) => readonly Words[];

const BODY_REQUESTS: ReadonlyMap<number, Describe> = new Map<number, Describe>([
  [CHANGE, (body, key) => [operation(body, key)]],
  [COMMAND, (body) => [call(body)]],
  [BLOCK, (body) => [call(body)]],
  [TRANSACT, transaction],
  [EVAL, (body) => [script(body)]],
  [POST, ({ channel, payload }) => [['PUBLISH', ...wordsOf(channel), ...wordsOf(payload)]]],
  [
    SUBSCRIBE,
    ({ channels, patterns }) => [
      named('SUBSCRIBE', wordsOf(channels)),
      named('PSUBSCRIBE', wordsOf(patterns)),
    ],
  ],
  [WATCH, (body) => [named('WATCH', fields(body, 'key', 'prefix'))]],
  [SCAN, (body) => [['SCAN', ...fields(body, 'prefix', 'limit')]]],
  [LIST, (body) => [['LIST', ...fields(body, 'prefix', 'from', 'to', 'limit')]]],
  [PARTS, ({ step }, key) => [['PARTS', key, ...wordsOf(step)]]],
]);

/** The frame has not been validated. */
export function feedFrame(feed: CommandFeed, { isLoggedIn, address }: CallerAccess, frame: Frame): void {
  if (!isLoggedIn) return;
  const add = (words: Words, database?: number): void => {
    if (words.length > 0) feed.add(address, () => withUserKeys(words, database));
  };
  const describe = BODY_REQUESTS.get(frame.type);
  if (describe === undefined) return add(plainRequest(frame));
  if (frame.bodyLength > DECODED_BYTES_MAX)
    return add([typeName(frame.type), frame.key(), `... (${frame.bodyLength} more bytes)`]);
  const body = frameBody(frame);
  if (body === undefined) return;
  const database = integerField(body, 'db', 0, DATABASE_COUNT - 1);
  for (const words of describe(body, frame.key())) add(words, database);
}

function withUserKeys(stored: Words, database = 0): MonitoredCommand {
  const words = stored.slice(0, WORDS_SHOWN_MAX).map((word) => {
    if (typeof word === 'string') return word;
    database ||= databaseOf(word);
    return userKey(word);
  });
  return { database, words, count: stored.length };
}

function plainRequest(frame: Frame): Words {
  if (frame.type === GET) return [(frame.flags & FLAG_NO_VALUE) === 0 ? 'GET' : 'EXISTS', frame.key()];
  if (frame.type === DELETE) return ['DEL', frame.key()];
  if (frame.type !== SET || frame.bodyLength < setValueOffset(frame.flags)) return [];
  const words = ['SET', frame.key(), frame.body().subarray(setValueOffset(frame.flags))];
  const expiry = readExpiryField(frame);
  if (expiry === 0) return words;
  return [...words, (frame.flags & FLAG_EXPIRY_ABSOLUTE) === 0 ? 'PX' : 'PXAT', String(expiry)];
}

function operation(body: Body, key = bytesField(body, 'key')): Words {
  if (body.op === 'command') return call(body, key);
  if (!OPERATIONS.has(body.op)) return [];
  const operands = fields(body, 'by', 'offset', 'ttl', 'expiry', 'if', 'elements');
  return [String(body.op).toUpperCase(), ...wordsOf(key), ...wordsOf(body.value), ...operands];
}

/** An unknown command is left out, because it could be AUTH. */
function call(body: Body, key?: Uint8Array): Words {
  const request = parse(COMMAND_CALL, body);
  if (request === undefined || (needsRedisGateway(request.command) && findOnKeys(request) === undefined))
    return [];
  return [...request.command.toUpperCase().split('|'), ...wordsOf(key), ...request.args];
}

/** Previews and reservations only prepare the commit, which repeats their steps. */
function transaction(body: Body): Words[] {
  if (body.preview !== undefined || body.reserve !== undefined) return [];
  const steps = (name: string) => (arrayField(body, name) ?? []).filter(isMap);
  const watched = steps('conditions').flatMap(({ key }) => wordsOf(key));
  return [
    named('WATCH', watched),
    ['MULTI'],
    ...steps('operations').map((step) => operation(step)),
    ['EXEC'],
  ];
}

function script(body: Body): Words {
  const request = parse(EVAL_RPC.request, body);
  if (request === undefined) return [];
  const { source, sha = '', keys, args, readOnly } = request;
  const name = `${source === undefined ? 'EVALSHA' : 'EVAL'}${readOnly === true ? '_RO' : ''}`;
  return [name, source ?? sha, String(keys.length), ...keys, ...args];
}

function fields(body: Body, ...names: string[]): Words {
  return names.flatMap((name) => named(name.toUpperCase(), wordsOf(body[name])));
}

function named(name: string, words: Words): Words {
  return words.length === 0 ? words : [name, ...words];
}

function wordsOf(value: unknown): Words {
  if (Array.isArray(value)) return value.flatMap(wordsOf);
  if (typeof value === 'number') return [String(value)];
  return typeof value === 'string' || value instanceof Uint8Array ? [value] : [];
}
