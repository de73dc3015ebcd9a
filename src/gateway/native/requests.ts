/**
 * Handlers for native protocol requests with MessagePack bodies. Each parses the body, calls the service and returns a
 * map.
 */

import { copyBytes } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { KEY_BYTES_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { encodeValue } from '../../collections/collection.js';
import { lacksContents } from '../../collections/omitted.js';
import { REPLICAS_MAX } from '../../membership/config/cluster-config.js';
import { type OperationName, unknownOperation } from '../../ops/table.js';
import type { ClientClaims } from '../../service/client-claims.js';
import { isPartCursor } from '../../service/cluster/backup-trees.js';
import { type RetryIdentity, replyOf } from '../../service/executor.js';
import { isCursor } from '../../service/scan/cursor.js';
import type { ScanPageEntry } from '../../service/scan/pages.js';
import type { ServiceSession } from '../../service/session.js';
import { type Body, bytesField, frameBody, integerField, mapField, stringField } from '../../wire/body.js';
import type { Frame } from '../../wire/frame.js';
import {
  BACKUP,
  CHANGE,
  CHANGE_CLUSTER,
  COMMAND,
  EVAL,
  FLAG_FALLBACK,
  LIST,
  LOG_LEVEL,
  OWNERS,
  PARTS,
  POST,
  REPAIR,
  RESTORE,
  RING,
  SCAN,
  STATUS,
  TRANSACT,
  typeName,
} from '../../wire/message-type.js';
import { parseRequestId } from '../../wire/request-id.js';
import type { RedisHost } from '../redis/host.js';
import { command } from './command.js';
import { evaluate } from './eval.js';
import { list } from './list.js';
import { streamRefusal } from './older-clients.js';
import { operationFrom } from './operations.js';
import { publish } from './publish.js';
import { transact } from './transact.js';

export interface NativeHost extends RedisHost {
  /**
   * Parses the `id` that released clients send, and returns it with the timeout that it allows.
   * @throws KvError
   */
  parseLegacyId(
    body: Body,
    key: Uint8Array,
    arrivedMs: number,
    budgetMs: number,
  ): Required<Pick<RetryIdentity, 'legacyId'>> & { timeoutMs: number };
}

export interface NativeRequest {
  readonly host: NativeHost;
  readonly store: ServiceSession;
  readonly claims: ClientClaims;
  /** Valid only until the handler first awaits. */
  readonly frame: Frame;
  /** Monotonic arrival time. If the connection was paused, the earliest time at which the frame may have arrived. */
  readonly arrivedMs: number;
  readonly knowsStreams: boolean;
}

/** The operations that a CHANGE request may name. */
const CHANGE_OPERATIONS: ReadonlySet<unknown> = new Set<OperationName | 'command'>([
  'command',
  'set',
  'setCollection',
  'delete',
  'increment',
  'add',
  'append',
  'overwrite',
  'expire',
  'persist',
  'setLeased',
  'renew',
]);
/** Results up to this size are stored for deduplicating retries. */
const RESULT_BYTES_MAX = 1024;
const SCAN_LIMIT_DEFAULT = 500;
const SCAN_LIMIT_MAX = 10_000;

/** By message type. Handlers throw or reject with a KvError. */
export const NATIVE_REQUESTS: ReadonlyMap<number, (request: NativeRequest) => Promise<Body>> = new Map([
  [CHANGE, change],
  [TRANSACT, async ({ host, store, claims, frame }) => transact(host, store, claims, bodyOf(frame))],
  [EVAL, async ({ host, store, frame }) => evaluate(host, store, bodyOf(frame))],
  [POST, async ({ host, store, frame }) => publish(host, store, bodyOf(frame))],
  [COMMAND, async ({ host, store, frame }) => command(host, store, bodyOf(frame))],
  [SCAN, scan],
  [LIST, async ({ store, frame }) => list(store, bodyOf(frame))],
  [BACKUP, backup],
  [PARTS, async ({ store, frame }) => store.transfer(copyBytes(frame.key()), bodyOf(frame))],
  [OWNERS, ({ store, frame }) => store.owners(copyBytes(frame.key()))],
  [RING, ring],
  [STATUS, status],
  [REPAIR, async ({ store, frame }) => store.admin().repair(bodyOf(frame).slot)],
  [RESTORE, async ({ store, frame }) => store.restore(bodyOf(frame))],
  [LOG_LEVEL, async ({ store, frame }) => store.admin().logLevel(bodyOf(frame).level)],
  [CHANGE_CLUSTER, async ({ store, frame }) => store.admin().changeCluster(bodyOf(frame))],
]);

/** @throws KvError `BAD_REQUEST` */
export function bodyOf(frame: Frame): Body {
  const body = frameBody(frame);
  if (body === undefined) throw definite('BAD_REQUEST', `malformed ${typeName(frame.type)} request`);
  return body;
}

async function ring({ host, store, frame }: NativeRequest): Promise<Body> {
  const wantsLimits = frameBody(frame)?.limits === true;
  const reply = await store.ring();
  if (!wantsLimits) return reply;
  const { isEnabled: anyType, mayPage: parts, bytesMax: collectionBytesMax } = host.service.collections;
  return { ...reply, limits: { anyType, parts, collectionBytesMax, nowMs: Math.floor(host.clock.wallMs()) } };
}

async function status({ store, frame }: NativeRequest): Promise<Body> {
  const monitor = store.monitor();
  const overview = mapField(frameBody(frame) ?? {}, 'overview');
  return overview === undefined ? monitor.status() : monitor.overviews.extendedStatus(overview);
}

async function change({ host, store, frame, arrivedMs }: NativeRequest): Promise<Body> {
  const [key, body] = [frame.key(), bodyOf(frame)];
  if (!CHANGE_OPERATIONS.has(body.op)) throw unknownOperation(body);
  const operation = operationFrom(host, body);
  const requestedTimeoutMs = integerField(body, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
  const legacy =
    body.id === undefined ? undefined : host.parseLegacyId(body, key, arrivedMs, requestedTimeoutMs);
  const request = legacy === undefined ? parseRequestId(body) : undefined;
  const isFallback = (frame.flags & FLAG_FALLBACK) !== 0;
  const mayRedirect = body.redirect === true && request?.isRetry === false;
  const identity = legacy
    ? { legacyId: { ...legacy.legacyId, isFallback }, answerBytesMax: RESULT_BYTES_MAX }
    : request && { request, mayRedirect, answerBytesMax: RESULT_BYTES_MAX };
  const options = {
    timeoutMs: legacy?.timeoutMs ?? requestedTimeoutMs,
    wantsVersion: operation.op === 'set' || operation.op === 'setCollection' || operation.op === 'setLeased',
    identity,
  };
  try {
    const reply = replyOf(await store.execute(key, operation, options), identity);
    // The clock field signals to the client that it can switch to request ids.
    return legacy === undefined ? reply : { ...reply, ...host.service.clockField() };
  } catch (error) {
    return host.service.refusalOf(error);
  }
}

async function backup({ store, frame }: NativeRequest): Promise<Body> {
  const [backups, body] = [store.backups(), bodyOf(frame)];
  const id = stringField(body, 'backup') ?? '';
  if (body.op === 'begin')
    return backups.begin({ anyType: body.anyType === true, parts: body.parts === true });
  if (body.op === 'page') return backups.page(id, store, cursorOf(body, isBackupCursor));
  if (body.op === 'keep') return backups.keep(id);
  if (body.op === 'end') return backups.end(id, body.isComplete === true);
  throw definite('BAD_REQUEST', 'op must be begin, page, keep or end');
}

function isBackupCursor(cursor: Uint8Array): boolean {
  return isPartCursor(cursor) || isCursor(cursor);
}

function cursorOf(body: Body, isValid = isCursor): Uint8Array | undefined {
  const cursor = bytesField(body, 'cursor');
  if (cursor !== undefined && !isValid(cursor)) throw definite('BAD_REQUEST', 'invalid cursor');
  return cursor;
}

async function scan({ store, frame, knowsStreams }: NativeRequest): Promise<Body> {
  const body = bodyOf(frame);
  const cursor = cursorOf(body);
  const limit = integerField(body, 'limit', 1, SCAN_LIMIT_MAX) ?? SCAN_LIMIT_DEFAULT;
  const r = integerField(body, 'r', 0, REPLICAS_MAX);
  if (body.r !== undefined && r === undefined)
    throw definite('BAD_REQUEST', `r must be from 0 to ${REPLICAS_MAX}`);
  const prefix = bytesField(body, 'prefix') ?? new Uint8Array(0);
  if (prefix.length > KEY_BYTES_MAX)
    throw definite('TOO_LARGE', `the prefix is over the limit of ${KEY_BYTES_MAX} bytes`);
  const values = body.values === true;
  const takesUnreadable = body.takesUnreadable === true;
  const request = {
    cursor,
    prefix,
    limit,
    values,
    r: r ?? 0,
    takesUnreadable,
    inAnyDatabase: body.allDatabases === true,
  };
  const page = await store.scan(request);
  if (body.anyType === true && !knowsStreams && page.entries.some(({ type }) => type === 'stream'))
    throw streamRefusal();
  const entries = page.entries.map((entry) => scanItem(entry, values, body));
  const unreadable = page.unreadable.length === 0 ? {} : { unreadable: page.unreadable };
  return { cursor: page.cursor ?? null, entries, ...unreadable };
}

/** @throws KvError if the client would take a collection for a string, or cannot report one that is too large. */
function scanItem(
  { key, expiryMs, type, value }: ScanPageEntry,
  hasValues: boolean,
  { anyType, takesTooLarge }: Body,
): unknown[] {
  if (anyType === true && lacksContents(value)) {
    if (takesTooLarge === true) return [key, expiryMs, null, type];
    throw definite(
      'TOO_LARGE',
      `the scan found a ${type} that is too large for one reply; upgrade the client, or scan without values`,
    );
  }
  if (type !== 'string' && anyType === true)
    return [key, expiryMs, hasValues ? encodeValue(value) : null, type];
  if (!hasValues) return [key, expiryMs];
  if (type === 'string') return [key, expiryMs, value];
  throw definite('WRONG_TYPE', `the scan found a ${type}, whose value is not a string`);
}
