/** `GET /v1/space`: keys and bytes by prefix, for the whole cluster. */
import type { HttpResponse } from '../../../ports/http.ts';
import { SPACE_ROWS_DEFAULT, SPACE_ROWS_MAX } from '../../../wire/requests/space.ts';
import type { HttpContext } from '../context.ts';
import { DB, LIMIT, type Parameter } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { bytesFields, fields, listOf, TEXT, VALUE_TYPE } from '../schema.ts';
import { PREFIX as LISTED_PREFIX } from './listing.ts';
import { DELIMITER } from './ordered-keys.ts';

const ONE_DB: Parameter<number | undefined> = {
  ...DB,
  description: 'database (default: all)',
  fallback: undefined,
};
const PREFIX = { ...LISTED_PREFIX, description: 'measure only keys with this prefix' };
const ROWS = { ...LIMIT, description: 'maximum number of prefixes', fallback: SPACE_ROWS_DEFAULT };

const COUNT = { type: 'integer', minimum: 0 };
const FLAG = { type: 'boolean' };
const USAGE = {
  keys: COUNT,
  bytes: COUNT,
  keysWithoutTtl: COUNT,
  bytesWithoutTtl: COUNT,
  isExact: FLAG,
  marginBytes: COUNT,
};

export const SPACE_ROUTE: Route = {
  method: 'GET',
  path: '/v1/space',
  summary:
    'Reports keys and bytes by prefix for the whole cluster, the share without a TTL, and the largest keys.',
  parameters: [ONE_DB, PREFIX, DELIMITER, ROWS],
  responses: {
    200: `The prefixes, largest first: ${SPACE_ROWS_DEFAULT} by default, at most ${SPACE_ROWS_MAX}.`,
  },
  result: fields({
    total: fields(USAGE),
    prefixes: listOf(fields({ db: COUNT, ...bytesFields('prefix'), isFolder: FLAG, ...USAGE })),
    rest: fields(USAGE),
    largest: listOf(
      fields({ db: COUNT, ...bytesFields('key'), type: VALUE_TYPE, bytes: COUNT, 'expiresAt?': COUNT }),
    ),
    measuredKeys: COUNT,
    sampleId: COUNT,
    missingSlots: COUNT,
    warnings: listOf(TEXT),
  }),
  run: space,
};

async function space(context: HttpContext): Promise<HttpResponse> {
  const report = await context.listing(context.session()).space({
    db: context.param(ONE_DB),
    prefix: context.param(PREFIX),
    delimiters: context.param(DELIMITER),
    limit: Math.min(context.param(ROWS), SPACE_ROWS_MAX),
  });
  return jsonResponse(report);
}
