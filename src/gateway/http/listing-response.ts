/** Sends the pages of a scan or an ordered listing, as an NDJSON stream with backpressure or as one JSON page. */

import { definite } from '../../base/errors.ts';
import { jsonBytes } from '../../base/text-bytes.ts';
import type { ScanPageEntry } from '../../features/listing/scan/pages.ts';
import type { HttpResponse } from '../../ports/http.ts';
import type { HttpContext } from './context.ts';
import { linePieces, listPieces, valueFields } from './json-pieces.ts';
import { streamedResponse, streamOf } from './json-stream.ts';
import { JSON_TYPE, LINES_TYPE, prefers } from './negotiation.ts';
import { flag, LIMIT } from './parameter.ts';
import { problemOf } from './problem.ts';
import { jsonBody } from './responses.ts';
import { bytesFields, fields, listOf, type Schema, TEXT, TYPED_VALUE } from './schema.ts';

/** Keys per page of the store. */
const PAGE_KEYS_MAX = 500;
/** Limits of a JSON response, which is built in memory. It may exceed the byte limit by one page. */
const JSON_KEYS_MAX = 1000;
const JSON_BYTES_MAX = 1024 * 1024;

export const SIZES = flag('sizes', 'include the size of each value, as `valueBytes`');

/** A folder has no value. */
type Row = Pick<ScanPageEntry, 'key'> & Partial<Pick<ScanPageEntry, 'value'>>;

export interface ListingSource<R extends Row> {
  /** Yields at least one page. */
  pages(size: {
    limit: number;
    keysMax: number;
  }): AsyncIterable<{ readonly entries: readonly R[]; readonly cursor: Uint8Array | undefined }>;
  toJson(row: R): Record<string, unknown>;
  /** A JSON response returns a cursor after this many pages, even with too few keys. */
  readonly jsonPagesMax: number;
}

/** @param more the fields that an entry has besides those of {@link listedJson}. */
export function pageSchema(more: Readonly<Record<string, Schema>> = {}): Schema {
  return fields({
    entries: listOf(
      fields({
        ...bytesFields('key'),
        ...TYPED_VALUE,
        'isTooLarge?': { type: 'boolean' },
        'expiresAt?': { type: 'integer' },
        'valueBytes?': { type: 'integer' },
        ...more,
      }),
    ),
    'cursor?': TEXT,
    'end?': { type: 'boolean' },
  });
}

export async function listingResponse<R extends Row>(
  context: HttpContext,
  source: ListingSource<R>,
): Promise<HttpResponse> {
  const isJson = prefers(JSON_TYPE, LINES_TYPE, context.header('accept'));
  const parts = partsOf(
    context,
    source,
    isJson ? Math.min(context.param(LIMIT), JSON_KEYS_MAX) : context.param(LIMIT),
  );
  // Fetch the first part before sending the headers, so that a failure can still set the status.
  const first = (await parts.next()).value;
  if (first === undefined) throw definite('INTERNAL', 'the listing returned no page');
  if (isJson) return jsonPageOf(context, first, parts, source.jsonPagesMax);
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

async function* partsOf<R extends Row>(
  context: HttpContext,
  source: ListingSource<R>,
  keysMax: number,
): AsyncGenerator<Part, undefined> {
  for await (const { entries, cursor } of source.pages({ limit: PAGE_KEYS_MAX, keysMax })) {
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    const json = entries.map(source.toJson);
    if (context.param(SIZES)) await addSizes(context, entries, json);
    yield { entries: json, bytes, cursor };
  }
}

async function addSizes(
  context: HttpContext,
  rows: readonly Row[],
  json: Record<string, unknown>[],
): Promise<void> {
  const indexes = rows.flatMap(({ value }, i) => (value === undefined ? [] : i));
  const sizes = await context.listing().valueSizes(indexes.map((i) => rows[i]!.key));
  for (const [at, size] of sizes.entries()) if (size !== undefined) json[indexes[at]!]!.valueBytes = size;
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
  pagesMax: number,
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
      if (bytes >= JSON_BYTES_MAX || pages === pagesMax) break;
    }
  }
  return streamedResponse(streamOf(context, listPieces('entries', entries, endOf(cursor)), bytes));
}

export function listedJson(
  { key, type, value, expiryMs }: ScanPageEntry,
  values: boolean,
): Record<string, unknown> {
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
