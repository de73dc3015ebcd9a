/** `GET /v1/kv`: scans the cluster's keys in slot order. */

import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import { isCursor } from '../../../features/listing/scan/cursor.ts';
import type { ScanPageEntry } from '../../../features/listing/scan/pages.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import type { HttpContext } from '../context.ts';
import { listedJson, listingResponse, pageSchema, SIZES } from '../listing-response.ts';
import { JSON_TYPE, LINES_TYPE } from '../negotiation.ts';
import { bytesFromBase64, DB, flag, LIMIT, type Parameter, R } from '../parameter.ts';
import type { Route } from '../route.ts';
import { BASE64 } from '../schema.ts';

/** A JSON response returns a cursor after this many scan requests, as the Redis SCAN command does. */
const JSON_PAGES_MAX = 8;

export const PREFIX: Parameter<Uint8Array> = {
  name: 'prefix',
  in: 'query',
  description: 'list only keys with this prefix',
  allowed: `at most ${KEY_BYTES_MAX} bytes`,
  fallback: new Uint8Array(0),
  parse: (bytes) => (bytes.length <= KEY_BYTES_MAX ? bytes : undefined),
};
export const CURSOR: Parameter<Uint8Array | undefined> = {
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
export const VALUES: Parameter<boolean> = flag('values', 'include the values');

export const LISTING_ROUTE: Route = {
  method: 'GET',
  path: '/v1/kv',
  kind: 'get',
  summary: 'Lists keys, one JSON object per line. The last line has an end marker or a cursor.',
  parameters: [DB, PREFIX, VALUES, SIZES, LIMIT, CURSOR, R],
  responses: { 200: 'The keys, in any order.' },
  produces: [LINES_TYPE, JSON_TYPE],
  result: pageSchema(),
  run: list,
};

function list(context: HttpContext): Promise<HttpResponse> {
  const values = context.param(VALUES);
  const store = context.store();
  const request = {
    from: context.param(CURSOR),
    prefix: context.param(PREFIX),
    values,
    r: context.quorum(R),
  };
  const listing = context.listing(store);
  return listingResponse<ScanPageEntry>(context, {
    pages: (size) => listing.scanPages({ ...request, ...size }),
    toJson: (entry) => listedJson(entry, values),
    jsonPagesMax: JSON_PAGES_MAX,
  });
}
