/** `GET /v1/kv`: the keys of the cluster, as a stream that goes as fast as it is read, or page by page. */

import { definite } from '../../../base/errors.js';
import { KEY_BYTES_MAX } from '../../../base/limits.js';
import { jsonBytes } from '../../../base/text-bytes.js';
import type { HttpAnswer } from '../../../ports/http.js';
import { SLOT_COUNT, slotOf } from '../../../ring/slot.js';
import type { ScanPageEntry, ScanPageRequest } from '../../../service/cluster.js';
import type { ServiceSession } from '../../../service/session.js';
import { engineKey, SLOT_BYTES, slotOfEngineKey } from '../../../storage/keyspace.js';
import type { GatewayHost } from '../../host.js';
import { jsonAnswer, jsonLines } from '../answers.js';
import type { HttpCall } from '../call.js';
import { JSON_TYPE, LINES_TYPE, wants } from '../negotiation.js';
import { bytesFromBase64, flag, LIMIT, type Parameter, R } from '../parameter.js';
import { problemOf } from '../problem.js';
import type { Route } from '../route.js';
import { BASE64, bytesFields, fields, listOf, TEXT } from '../schema.js';

/** Keys that are asked for at a time. */
const PAGE_KEYS_MAX = 500;
/** Fewer are not worth a question: most of what is looked at may have been deleted. */
const PAGE_KEYS_MIN = 64;
/** Of one answer in JSON, which has to be made as a whole; its bytes are bounded by those of a page. */
const WHOLE_KEYS_MAX = 1000;
const WHOLE_BYTES_MAX = 1024 * 1024;
/** It says how far it is after so many questions, as SCAN does. */
const WHOLE_PAGES_MAX = 8;

const PREFIX: Parameter<Uint8Array> = {
  name: 'prefix',
  in: 'query',
  description: 'only keys that begin with this',
  allowed: `at most ${KEY_BYTES_MAX} bytes`,
  fallback: new Uint8Array(0),
  parse: (bytes) => (bytes.length <= KEY_BYTES_MAX ? bytes : undefined),
};
const CURSOR: Parameter<Uint8Array | undefined> = {
  name: 'cursor',
  in: 'query',
  description: 'where to go on, as the end of another answer says; any node knows it',
  allowed: 'the cursor of an earlier answer',
  schema: { ...BASE64, minLength: 3 },
  fallback: undefined,
  parse: (bytes) => {
    const cursor = bytesFromBase64(bytes);
    if (cursor === undefined || cursor.length < SLOT_BYTES || cursor.length > SLOT_BYTES + KEY_BYTES_MAX + 1)
      return undefined;
    return slotOfEngineKey(cursor) < SLOT_COUNT ? cursor : undefined;
  },
};
const VALUES: Parameter<boolean> = flag('values', 'the values as well');

const PAGE = fields({
  entries: listOf(
    fields({ ...bytesFields('key'), ...bytesFields('value'), 'expiresAt?': { type: 'integer' } }),
  ),
  'cursor?': TEXT,
  'end?': { type: 'boolean' },
});

export const LISTING_ROUTE: Route = {
  method: 'GET',
  path: '/v1/kv',
  summary: 'All keys, one JSON object a line; the last line says that it is the end, or where to go on.',
  parameters: [PREFIX, VALUES, LIMIT, CURSOR, R],
  answers: { 200: 'The keys, in the order in which nodes keep them.' },
  gives: [LINES_TYPE, JSON_TYPE],
  result: PAGE,
  run: list,
};

async function list(call: HttpCall): Promise<HttpAnswer> {
  const values = call.take(VALUES);
  const isWhole = wants(JSON_TYPE, LINES_TYPE, call.header('accept'));
  const parts = partsOf(
    { host: call.host, store: call.store() },
    isWhole ? Math.min(call.take(LIMIT), WHOLE_KEYS_MAX) : call.take(LIMIT),
    {
      cursor: call.take(CURSOR),
      prefix: call.take(PREFIX),
      values,
      limit: PAGE_KEYS_MAX,
      r: call.quorum(R),
    },
  );
  // The first one before the answer begins, so that it can still be an error.
  const first = (await parts.next()).value;
  if (first === undefined) throw definite('INTERNAL', 'a listing without any part');
  if (isWhole) return jsonAnswer(await wholeOf(first, parts));
  return {
    status: 200,
    headers: { 'Content-Type': LINES_TYPE, 'Cache-Control': 'no-store' },
    body: linesOf(first, parts),
  };
}

/** Some keys in a row, and where the next ones begin; undefined after the last. */
interface Part {
  readonly entries: readonly Record<string, unknown>[];
  readonly bytes: number;
  readonly cursor: Uint8Array | undefined;
}

/** At least one; together no more than `limit` keys. */
async function* partsOf(
  { host, store }: { readonly host: GatewayHost; readonly store: ServiceSession },
  limit: number,
  request: ScanPageRequest,
): AsyncGenerator<Part, undefined> {
  let left = limit;
  let { cursor } = request;
  do {
    const page = await store.scan({
      ...request,
      cursor,
      limit: Math.max(PAGE_KEYS_MIN, Math.min(left, PAGE_KEYS_MAX)),
    });
    // Replicas that differ may have more keys together than each was asked for.
    const entries = page.entries.slice(0, left);
    const next = page.entries[left];
    cursor = next === undefined ? page.cursor : placeOf(host, next);
    left -= entries.length;
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    yield { entries: entries.map((entry) => entryJson(entry, request.values)), bytes, cursor };
  } while (cursor !== undefined && left > 0);
}

function placeOf({ hasher }: GatewayHost, { key }: ScanPageEntry): Uint8Array {
  hasher.hash(key);
  return engineKey(slotOf(hasher.hi), key);
}

async function* linesOf(first: Part, rest: AsyncIterable<Part>): AsyncGenerator<Uint8Array> {
  let { cursor } = first;
  yield jsonLines(first.entries);
  try {
    for await (const part of rest) {
      cursor = part.cursor;
      yield jsonLines(part.entries);
    }
    yield jsonLines([endOf(cursor)]);
  } catch (error) {
    yield jsonLines([{ error: problemOf(error), ...endOf(cursor) }]);
  }
}

async function wholeOf(first: Part, rest: AsyncIterable<Part>): Promise<Record<string, unknown>> {
  const entries = [...first.entries];
  let { bytes, cursor } = first;
  let pages = 1;
  if (bytes < WHOLE_BYTES_MAX) {
    for await (const part of rest) {
      entries.push(...part.entries);
      bytes += part.bytes;
      cursor = part.cursor;
      pages++;
      if (bytes >= WHOLE_BYTES_MAX || pages === WHOLE_PAGES_MAX) break;
    }
  }
  return { entries, ...endOf(cursor) };
}

function entryJson({ key, value, expiryMs }: ScanPageEntry, values: boolean): Record<string, unknown> {
  const expiry = expiryMs === 0 ? {} : { expiresAt: expiryMs };
  return { ...jsonBytes('key', key), ...(values ? jsonBytes('value', value) : {}), ...expiry };
}

function endOf(cursor: Uint8Array | undefined): Record<string, unknown> {
  return cursor === undefined ? { end: true } : { cursor: Buffer.from(cursor).toString('base64url') };
}
