/** `GET /v1/keys`: lists a range in key order, optionally as folders. `GET /v1/keys/count` counts one. */
import { definite } from '../../../base/errors.ts';
import type { ListRange } from '../../../base/key-bounds.ts';
import { boundsPast } from '../../../base/key-bounds.ts';
import { jsonBytes } from '../../../base/text-bytes.ts';
import { type FolderRow, folderPages } from '../../../features/listing/list/folders.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { versionText } from '../../../version/version-text.ts';
import { LIST_LIMIT_MAX } from '../../../wire/requests/list.ts';
import { areDelimiters, DELIMITERS_ALLOWED, DELIMITERS_MAX } from '../../../wire/requests/space.ts';
import type { HttpContext } from '../context.ts';
import { listedJson, listingResponse, pageSchema, SIZES } from '../listing-response.ts';
import { JSON_TYPE, LINES_TYPE } from '../negotiation.ts';
import { bytesFromBase64, DB, flag, LIMIT, type Parameter } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { BASE64, bytesFields, fields, TEXT } from '../schema.ts';
import { PREFIX, CURSOR as SCAN_CURSOR, VALUES } from './listing.ts';

/** Each large folder takes a page, and so a round trip to the replicas. */
const JSON_PAGES_MAX = 16;

type Bytes = Parameter<Uint8Array | undefined>;

const FROM = bound('from', 'lower bound, inclusive');
const TO = bound('to', 'upper bound, exclusive');
const AFTER = bound('after', 'start just past this key or folder, in the direction of the listing');
const REVERSE = flag('reverse', 'list in descending order');
const CURSOR: Bytes = { ...SCAN_CURSOR, schema: BASE64, parse: bytesFromBase64 };
export const DELIMITER: Bytes = {
  name: 'delimiter',
  in: 'query',
  description: 'group keys into folders, which end at the first of these characters after the prefix',
  allowed: DELIMITERS_ALLOWED,
  schema: { type: 'string', minLength: 1, maxLength: DELIMITERS_MAX },
  fallback: undefined,
  parse: (bytes) => (areDelimiters(bytes) ? bytes : undefined),
};

export const ORDERED_KEYS_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/keys',
    kind: 'get',
    summary: 'Lists a range of keys in order, with their versions.',
    parameters: [DB, PREFIX, FROM, TO, AFTER, REVERSE, DELIMITER, VALUES, SIZES, LIMIT, CURSOR],
    responses: { 200: 'The keys and folders, in byte order.' },
    produces: [LINES_TYPE, JSON_TYPE],
    result: pageSchema({ 'version?': TEXT, ...bytesFields('folder') }),
    run: list,
  },
  {
    method: 'GET',
    path: '/v1/keys/count',
    kind: 'get',
    summary: 'Counts the keys in a range.',
    parameters: [DB, PREFIX, FROM, TO],
    responses: { 200: 'The number of keys.' },
    result: fields({ count: { type: 'integer' } }),
    run: count,
  },
];

function list(context: HttpContext): Promise<HttpResponse> {
  const store = context.store();
  const [values, isReverse] = [context.param(VALUES), context.param(REVERSE)];
  const [after, delimiters] = [context.param(AFTER), context.param(DELIMITER)];
  const request = {
    ...boundsPast(rangeOf(context), after, isReverse),
    cursor: context.param(CURSOR),
    isReverse,
    returns: values ? 'values' : 'keys',
  } as const;
  const listing = context.listing(store);
  return listingResponse<FolderRow>(context, {
    pages: (size) =>
      delimiters === undefined
        ? listing.listPages({ ...request, ...size })
        : folderPages(listing, { ...request, ...size, delimiters, after }),
    toJson: (row) =>
      row.type === 'folder'
        ? jsonBytes('folder', row.key)
        : { ...listedJson(row, values), version: versionText(row.version) },
    jsonPagesMax: JSON_PAGES_MAX,
  });
}

async function count(context: HttpContext): Promise<HttpResponse> {
  const pages = context.listing().listPages({ ...rangeOf(context), limit: LIST_LIMIT_MAX, returns: 'count' });
  let hasLeft = false;
  context.request.client.onEnded(() => {
    hasLeft = true;
  });
  let total = 0;
  for await (const page of pages) {
    if (hasLeft) throw definite('CONNECTION_LOST', 'the client disconnected during the count');
    total += page.count;
  }
  return jsonResponse({ count: total });
}

function rangeOf(context: HttpContext): ListRange {
  return { prefix: context.param(PREFIX), from: context.param(FROM), to: context.param(TO) };
}

function bound(name: string, description: string): Bytes {
  return { ...PREFIX, name, description, fallback: undefined };
}
