/** `GET /v1/kv`: lists the cluster's keys, as an NDJSON stream with backpressure or as JSON pages. */

import { definite } from '../../../base/errors.js';
import { KEY_BYTES_MAX } from '../../../base/limits.js';
import { jsonBytes } from '../../../base/text-bytes.js';
import type { HttpResponse } from '../../../ports/http.js';
import { isCursor } from '../../../service/scan/cursor.js';
import type { Page, ScanPageEntry } from '../../../service/scan/pages.js';
import type { HttpContext } from '../context.js';
import { linePieces, listPieces, valueFields } from '../json-pieces.js';
import { streamedResponse, streamOf } from '../json-stream.js';
import { JSON_TYPE, LINES_TYPE, prefers } from '../negotiation.js';
import { bytesFromBase64, DB, flag, LIMIT, type Parameter, R } from '../parameter.js';
import { problemOf } from '../problem.js';
import { jsonBody } from '../responses.js';
import type { Route } from '../route.js';
import { BASE64, bytesFields, fields, listOf, TEXT, TYPED_VALUE } from '../schema.js';

/** Keys per scan request. */
const PAGE_KEYS_MAX = 500;
/** Limits of a JSON response, which is built in memory. It may exceed the byte limit by one scan page. */
const JSON_KEYS_MAX = 1000;
const JSON_BYTES_MAX = 1024 * 1024;
/** A JSON response returns a cursor after this many scan requests, as the Redis SCAN command does. */
const JSON_PAGES_MAX = 8;

const PREFIX: Parameter<Uint8Array> = {
  name: 'prefix',
  in: 'query',
  description: 'list only keys with this prefix',
  allowed: `at most ${KEY_BYTES_MAX} bytes`,
  fallback: new Uint8Array(0),
  parse: (bytes) => (bytes.length <= KEY_BYTES_MAX ? bytes : undefined),
};
const CURSOR: Parameter<Uint8Array | undefined> = {
  name: 'cursor',
  in: 'query',
  description: 'position from which to resume, valid on any node',
  allowed: 'the cursor of an earlier response',
  schema: { ...BASE64, minLength: 3 },
  fallback: undefined,
  parse: (bytes) => {
    const cursor = bytesFromBase64(bytes);
    return cursor !== undefined && isCursor(cursor) ? cursor : undefined;
  },
};
const VALUES: Parameter<boolean> = flag('values', 'include the values');

const PAGE = fields({
  entries: listOf(fields({ ...bytesFields('key'), ...TYPED_VALUE, 'expiresAt?': { type: 'integer' } })),
  'cursor?': TEXT,
  'end?': { type: 'boolean' },
});

export const LISTING_ROUTE: Route = {
  method: 'GET',
  path: '/v1/kv',
  summary: 'Lists keys, one JSON object per line. The last line has an end marker or a cursor.',
  parameters: [DB, PREFIX, VALUES, LIMIT, CURSOR, R],
  responses: { 200: 'The keys, in slot order.' },
  produces: [LINES_TYPE, JSON_TYPE],
  result: PAGE,
  run: list,
};

async function list(context: HttpContext): Promise<HttpResponse> {
  const values = context.param(VALUES);
  const isJson = prefers(JSON_TYPE, LINES_TYPE, context.header('accept'));
  const pages = context.store().scanPages({
    keysMax: isJson ? Math.min(context.param(LIMIT), JSON_KEYS_MAX) : context.param(LIMIT),
    from: context.param(CURSOR),
    prefix: context.param(PREFIX),
    values,
    limit: PAGE_KEYS_MAX,
    r: context.quorum(R),
  });
  const parts = partsOf(pages, values);
  // Fetch the first part before sending the headers, so that a failure can still set the status.
  const first = (await parts.next()).value;
  if (first === undefined) throw definite('INTERNAL', 'the scan returned no page');
  if (isJson) return jsonPageOf(context, first, parts);
  return {
    status: 200,
    headers: { 'Content-Type': LINES_TYPE, 'Cache-Control': 'no-store' },
    body: linesOf(context, first, parts),
  };
}

/** A run of consecutive keys. `cursor` is the start of the next run, or undefined after the last. */
interface Part {
  /** Emptied once they are sent. */
  readonly entries: Record<string, unknown>[];
  readonly bytes: number;
  readonly cursor: Uint8Array | undefined;
}

async function* partsOf(pages: AsyncIterable<Page>, values: boolean): AsyncGenerator<Part, undefined> {
  for await (const { entries, cursor } of pages) {
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    yield { entries: entries.map((entry) => entryJson(entry, values)), bytes, cursor };
  }
}

async function* linesOf(
  context: HttpContext,
  first: Part,
  rest: AsyncIterable<Part>,
): AsyncGenerator<Uint8Array> {
  let { cursor } = first;
  yield* streamOf(context, linePieces(first.entries.splice(0)), first.bytes);
  try {
    for await (const part of rest) {
      cursor = part.cursor;
      yield* streamOf(context, linePieces(part.entries.splice(0)), part.bytes);
    }
    yield jsonBody(endOf(cursor));
  } catch (error) {
    yield jsonBody({ error: problemOf(error), ...endOf(cursor) });
  }
}

async function jsonPageOf(
  context: HttpContext,
  first: Part,
  rest: AsyncIterable<Part>,
): Promise<HttpResponse> {
  const entries = [...first.entries];
  let { bytes, cursor } = first;
  let pages = 1;
  if (bytes < JSON_BYTES_MAX) {
    for await (const part of rest) {
      entries.push(...part.entries);
      bytes += part.bytes;
      cursor = part.cursor;
      pages++;
      if (bytes >= JSON_BYTES_MAX || pages === JSON_PAGES_MAX) break;
    }
  }
  return streamedResponse(streamOf(context, listPieces('entries', entries, endOf(cursor)), bytes));
}

function entryJson({ key, type, value, expiryMs }: ScanPageEntry, values: boolean): Record<string, unknown> {
  const expiry = expiryMs === 0 ? {} : { expiresAt: expiryMs };
  return {
    ...jsonBytes('key', key),
    ...(values ? valueFields(value) : type === 'string' ? {} : { type }),
    ...expiry,
  };
}

function endOf(cursor: Uint8Array | undefined): Record<string, unknown> {
  return cursor === undefined ? { end: true } : { cursor: Buffer.from(cursor).toString('base64url') };
}
