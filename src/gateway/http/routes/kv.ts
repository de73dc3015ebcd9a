/** `/v1/kv/{key}`: operations on one key. The request or response body is the raw value, or the JSON of a collection. */

import { latin1 } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import { spend } from '../../../base/work-meter.ts';
import { isCollection, type Value, type ValueType } from '../../../collections/collection.ts';
import type { SliceArgs } from '../../../ops/keys.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { timeToWallMs } from '../../../version/version.ts';
import { CONDITIONAL_READ, CONDITIONAL_WRITE, conditionalResponse } from '../condition.ts';
import type { HttpContext } from '../context.ts';
import { entryJson, readEntry } from '../entry.ts';
import { etagOf } from '../etag.ts';
import { expiryMsOf } from '../expiry.ts';
import { bodyText, collectionIn, invalid, requireKnown, TYPED_VALUE_FIELDS } from '../json-fields.ts';
import { parseObject } from '../json-object.ts';
import { valueFields } from '../json-pieces.ts';
import { objectResponse } from '../json-stream.ts';
import { KeyWriter } from '../key-writer.ts';
import { JSON_TYPE, prefers } from '../negotiation.ts';
import {
  additionOf,
  BY,
  DB,
  EXPIRES_AT,
  KEY_BASE64,
  LIMIT,
  type Parameter,
  R,
  TIMEOUT,
  TTL_HEADER,
  TTL_QUERY,
  TYPE_HEADER,
  TYPE_QUERY,
  W,
} from '../parameter.ts';
import { NEEDS_STRING } from '../problem.ts';
import { REDIRECT, REDIRECTS, withRedirect } from '../redirect.ts';
import { NO_BODY, textResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { bytesFields, fields, TEXT, TYPED_VALUE } from '../schema.ts';
import { requireVerbatimBody } from '../unsupported-headers.ts';

const PATH = '/v1/kv/{key}';
const BYTES_TYPE = 'application/octet-stream';
const ENTRY = fields({
  ...bytesFields('key'),
  ...TYPED_VALUE,
  version: TEXT,
  'expiresAt?': { type: 'integer' },
});

const OFFSET: Parameter<number | undefined> = {
  name: 'offset',
  in: 'query',
  description: 'number of elements of a collection to skip; Quoral-Elements reports the total',
  allowed: 'a whole number',
  schema: { type: 'integer', minimum: 0 },
  fallback: undefined,
  parse: (bytes) => (latin1(bytes) === '0' ? 0 : LIMIT.parse(bytes)),
};
const ELEMENTS_LIMIT: Parameter<number | undefined> = {
  ...LIMIT,
  description: 'maximum number of elements of a collection to return',
  fallback: undefined,
};

const keyOf = (context: HttpContext): Uint8Array => context.key();

export const KV_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: PATH,
    kind: 'get',
    summary: 'Returns the value of a key as raw bytes, or as JSON with `Accept: application/json`.',
    parameters: [DB, R, TIMEOUT, OFFSET, ELEMENTS_LIMIT, REDIRECT, KEY_BASE64],
    responses: {
      200: 'The value. A collection is always JSON, and Quoral-Type names its type.',
      ...CONDITIONAL_READ,
      ...REDIRECTS,
      404: 'The key does not exist.',
    },
    produces: [BYTES_TYPE, JSON_TYPE],
    result: { anyOf: [ENTRY, fields(TYPED_VALUE)] },
    isConditional: true,
    run: withRedirect(keyOf, get),
  },
  {
    method: 'PUT',
    path: PATH,
    kind: 'set',
    summary: 'Stores the body as the value of a key.',
    parameters: [
      DB,
      W,
      TIMEOUT,
      TTL_QUERY,
      EXPIRES_AT,
      TYPE_QUERY,
      REDIRECT,
      TTL_HEADER,
      TYPE_HEADER,
      KEY_BASE64,
    ],
    responses: {
      204: 'W replicas have logged the write.',
      ...REDIRECTS,
      ...CONDITIONAL_WRITE,
      415: 'Content-Encoding is not supported.',
    },
    consumes: { type: BYTES_TYPE, schema: TEXT },
    isConditional: true,
    run: withRedirect(keyOf, put),
  },
  {
    method: 'DELETE',
    path: PATH,
    kind: 'delete',
    summary: 'Deletes a key.',
    parameters: [DB, W, TIMEOUT, REDIRECT, KEY_BASE64],
    responses: {
      204: 'The key is deleted. Quoral-Existed reports whether it existed.',
      ...REDIRECTS,
      ...CONDITIONAL_WRITE,
    },
    isConditional: true,
    run: withRedirect(keyOf, remove),
  },
  {
    method: 'POST',
    path: `${PATH}/incr`,
    kind: 'atomic',
    summary: 'Atomically adds to a number and returns the sum. An absent key counts as 0.',
    parameters: [DB, BY, TIMEOUT, REDIRECT, KEY_BASE64],
    responses: { 200: 'The sum.', ...REDIRECTS, ...NEEDS_STRING, ...CONDITIONAL_WRITE },
    produces: ['text/plain'],
    isConditional: true,
    run: withRedirect(keyOf, increment),
  },
];

async function get(context: HttpContext): Promise<HttpResponse> {
  const key = context.key();
  const entry = await readEntry(context.store(context.quorum(R), 0), key, requestedSlice(context));
  const { version, value, size, expiry: expiryMs } = entry;
  const collectionHeaders = isCollection(value)
    ? { [TYPE_HEADER.name]: value.type, ...(size !== undefined && { 'Quoral-Elements': String(size) }) }
    : {};
  if (prefers(JSON_TYPE, BYTES_TYPE, context.header('accept'))) {
    const response = await objectResponse(context, entryJson(key, entry));
    return conditionalResponse(context, version, {
      ...response,
      headers: { ...response.headers, ...collectionHeaders },
    });
  }
  const headers: Record<string, string> = {
    'Content-Type': isCollection(value) ? JSON_TYPE : BYTES_TYPE,
    ...collectionHeaders,
    'Last-Modified': new Date(timeToWallMs(version.time)).toUTCString(),
    // Caches must revalidate. Without this header, they would guess a freshness lifetime.
    'Cache-Control': 'no-cache',
    Vary: 'Accept',
  };
  if (expiryMs !== 0) headers['Quoral-Expires-At'] = String(expiryMs);
  const body = isCollection(value) ? (await objectResponse(context, valueFields(value))).body : value;
  return conditionalResponse(context, version, { status: 200, headers, body });
}

async function put(context: HttpContext): Promise<HttpResponse> {
  const writer = new KeyWriter(context, context.key());
  requireVerbatimBody(context.request);
  const [expiryMs, type] = [expiryOf(context), requestedType(context)];
  const { bytesMax } = context.host.service.collections;
  const body = await context.memory.readBody(VALUE_BYTES_MAX);
  const parse = () => valueInBody(body, type, bytesMax);
  const value = type === 'string' ? parse() : await context.work.run(parse);
  const version = await writer.set(value, expiryMs);
  return { status: 204, headers: { ETag: etagOf(version) }, body: NO_BODY };
}

async function remove(context: HttpContext): Promise<HttpResponse> {
  const hasExisted = await new KeyWriter(context, context.key()).delete();
  return { status: 204, headers: { 'Quoral-Existed': String(hasExisted) }, body: NO_BODY };
}

async function increment(context: HttpContext): Promise<HttpResponse> {
  const [writer, by] = [new KeyWriter(context, context.key()), context.param(BY)];
  return textResponse(200, await writer.add(additionOf(by)));
}

/** The requested expiry in ms since 1970; 0 for none. */
function expiryOf(context: HttpContext): number {
  const given = [context.param(TTL_QUERY), context.param(TTL_HEADER), context.param(EXPIRES_AT)];
  if (given.filter((value) => value !== 0).length > 1)
    throw definite('BAD_REQUEST', 'specify only one of ttl, expires_at and Quoral-TTL');
  const [ttlMs, headerTtlMs, expiresAtMs] = given as [number, number, number];
  return expiryMsOf(context.host.clock, ttlMs + headerTtlMs, expiresAtMs);
}

function requestedSlice(context: HttpContext): SliceArgs | undefined {
  const [offset, limit] = [context.param(OFFSET), context.param(ELEMENTS_LIMIT)];
  return (offset ?? limit) === undefined ? undefined : { offset, limit: limit ?? Number.MAX_SAFE_INTEGER };
}

function requestedType(context: HttpContext): ValueType {
  const [inQuery, inHeader] = [context.param(TYPE_QUERY), context.param(TYPE_HEADER)];
  if (inQuery !== undefined && inHeader !== undefined && inQuery !== inHeader)
    throw invalid('type and Quoral-Type name different types');
  return inQuery ?? inHeader ?? 'string';
}

/** The body for a collection is the one that a GET returns. Its `type` is optional. */
function valueInBody(body: Uint8Array, type: ValueType, collectionBytesMax: number): Value {
  if (type === 'string') return body;
  spend(body.length);
  const fields = parseObject(bodyText(body));
  if (fields === undefined)
    throw invalid('the body must be JSON such as {"value":{"field":"a"}} or {"value":["a"]}');
  requireKnown(fields, TYPED_VALUE_FIELDS);
  if ((fields.type ?? type) !== type) throw invalid(`"type" in the body must be ${type}, as in the request`);
  return collectionIn(fields, type, collectionBytesMax);
}
