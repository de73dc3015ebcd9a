/** `/v1/hotkeys`: the most requested keys on this node, across all protocols. */
import { databaseField, userKey } from '../../../base/databases.js';
import { jsonBytes } from '../../../base/text-bytes.js';
import type { HttpResponse } from '../../../ports/http.js';
import type { HttpContext } from '../context.js';
import { LIMIT } from '../parameter.js';
import { jsonResponse } from '../responses.js';
import type { Route } from '../route.js';
import { bytesFields, fields, listOf, TEXT } from '../schema.js';

const KEYS_DEFAULT = 10;

const SHARE = { type: 'number', minimum: 0, maximum: 1 };
const RATE = { type: 'number', minimum: 0 };

export const HOT_KEYS_ROUTE: Route = {
  method: 'GET',
  path: '/v1/hotkeys',
  summary:
    'Lists the most requested keys on this node over roughly the last minute, with their share of its requests.',
  parameters: [LIMIT],
  responses: { 200: 'The keys, hottest first: 10 by default, at most 128.' },
  result: fields({
    node: TEXT,
    requestsPerSecond: RATE,
    keys: listOf(
      fields({ 'db?': { type: 'integer' }, ...bytesFields('key'), requestsPerSecond: RATE, share: SHARE }),
    ),
  }),
  run: hotKeys,
};

function hotKeys(context: HttpContext): HttpResponse {
  const { name } = context.host;
  const limit = context.param(LIMIT);
  const { requestsPerSecond, keys } = context
    .session()
    .hotKeys(Number.isFinite(limit) ? limit : KEYS_DEFAULT);
  return jsonResponse({
    node: name,
    requestsPerSecond: rounded(requestsPerSecond, 1),
    keys: keys.map((hot) => ({
      ...databaseField(hot.key),
      ...jsonBytes('key', userKey(hot.key)),
      requestsPerSecond: rounded(hot.requestsPerSecond, 1),
      share: rounded(hot.share, 4),
    })),
  });
}

function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
