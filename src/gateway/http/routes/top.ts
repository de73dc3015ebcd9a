/** `/v1/top` and `/v1/hotkeys`: where the clients' load goes, across all protocols. */
import { latin1 } from '../../../base/bytes.ts';
import {
  type LoadReport,
  TOP_ROWS_DEFAULT,
  TOP_ROWS_MAX,
  TOP_VIEWS,
  type TopReport,
  type TopView,
  WINDOW_MS_DEFAULT,
  WINDOW_MS_MAX,
} from '../../../base/load-report.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import type { HttpContext } from '../context.ts';
import { flag, LIMIT, type Parameter } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { bytesFields, fields, listOf, TEXT } from '../schema.ts';

const WINDOW_SECONDS_MAX = WINDOW_MS_MAX / 1000;
const ROWS = `${TOP_ROWS_DEFAULT} by default, at most ${TOP_ROWS_MAX}`;

const ALL = flag('all', 'query every member');
const VIEW = { type: 'string', enum: TOP_VIEWS };
const BY: Parameter<TopView> = {
  name: 'by',
  in: 'query',
  description: 'what to group requests by (default key)',
  allowed: `one of ${TOP_VIEWS.join(', ')}`,
  schema: VIEW,
  fallback: 'key',
  parse: (bytes) => TOP_VIEWS.find((view) => view === latin1(bytes)),
};
const WINDOW: Parameter<number> = {
  name: 'window',
  in: 'query',
  description: `the time to average over (default ${WINDOW_MS_DEFAULT / 1000} s)`,
  allowed: `a number of seconds from 1 to ${WINDOW_SECONDS_MAX}, such as 30 or 30s`,
  schema: { type: 'string', pattern: '^([1-9]|[1-5][0-9]|60)s?$' },
  fallback: WINDOW_MS_DEFAULT,
  parse: (bytes) => {
    const seconds = Number(/^([1-9]\d?)s?$/.exec(latin1(bytes))?.[1]);
    return seconds <= WINDOW_SECONDS_MAX ? seconds * 1000 : undefined;
  },
};

const SHARE = { type: 'number', minimum: 0, maximum: 1 };
const AMOUNT = { type: 'number', minimum: 0 };
const ATTRIBUTION = {
  'db?': { type: 'integer' },
  ...bytesFields('key'),
  ...Object.fromEntries(
    ['command', 'script', 'source', 'client', 'clientName', 'user', 'node'].map((name) => [`${name}?`, TEXT]),
  ),
};
const LOAD_ROWS = listOf(
  fields({
    ...ATTRIBUTION,
    requestsPerSecond: AMOUNT,
    share: SHARE,
    timeShare: SHARE,
    meanMs: AMOUNT,
    maxMs: AMOUNT,
    'example?': fields(ATTRIBUTION),
  }),
);
const HOLDER_ROWS = listOf(fields({ ...ATTRIBUTION, heldMs: AMOUNT, keyCount: AMOUNT, waiters: AMOUNT }));
const MISSING = listOf(fields({ name: TEXT, problem: TEXT }));
const LOAD = {
  windowMs: AMOUNT,
  requestsPerSecond: AMOUNT,
  isSampled: { type: 'boolean' },
  missing: MISSING,
};

export const TOP_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/top',
    summary:
      "Lists the cluster's busiest keys, commands, scripts or clients, or the transactions that others wait for, like `kvcli top --by`.",
    parameters: [BY, WINDOW, LIMIT],
    responses: {
      200: `The rows, heaviest first: ${ROWS}. \`missing\` names the members that are not included.`,
    },
    result: {
      anyOf: [
        fields({ by: VIEW, ...LOAD, rows: LOAD_ROWS }),
        fields({ by: VIEW, rows: HOLDER_ROWS, missing: MISSING }),
      ],
    },
    run: async (context) => jsonResponse(await reportOf(context, context.param(BY), false)),
  },
  {
    method: 'GET',
    path: '/v1/hotkeys',
    summary: "Lists the keys that this node's clients request most, or with `all` those of the cluster.",
    parameters: [ALL, WINDOW, LIMIT],
    responses: { 200: `The keys, hottest first: ${ROWS}.` },
    result: fields({ node: TEXT, ...LOAD, keys: LOAD_ROWS }),
    run: hotKeys,
  },
];

async function hotKeys(context: HttpContext): Promise<HttpResponse> {
  const node = context.host.name;
  const report = (await reportOf(context, 'key', !context.param(ALL))) as LoadReport;
  const { requestsPerSecond, rows: keys, windowMs, isSampled, missing } = report;
  return jsonResponse({ node, requestsPerSecond, keys, windowMs, isSampled, missing });
}

function reportOf(context: HttpContext, by: TopView, isLocal: boolean): Promise<TopReport> {
  const limit = context.param(LIMIT);
  const request = {
    by,
    isLocal,
    windowMs: context.param(WINDOW),
    limit: Number.isFinite(limit) ? limit : undefined,
  };
  return context.host.load.top(context.session(), request);
}
