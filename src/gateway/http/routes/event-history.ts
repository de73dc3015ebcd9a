/** `/v1/events`: the cluster's history, merged from the members that answer. */
import { latin1 } from '../../../base/bytes.ts';
import { EVENTS_DEFAULT, EVENTS_MAX, SEVERITIES } from '../../../base/cluster-event.ts';
import { LIMIT, type Parameter } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, listOf, TEXT } from '../schema.ts';

const SINCE: Parameter<number> = {
  name: 'since',
  in: 'query',
  description: 'leave out events before this time',
  allowed: 'a time in milliseconds since 1970',
  schema: { type: 'integer', minimum: 0, maximum: 999_999_999_999_999 },
  fallback: 0,
  parse: (bytes) => (/^\d{1,15}$/.test(latin1(bytes)) ? Number(latin1(bytes)) : undefined),
};

export const EVENT_HISTORY_ROUTE: Route = {
  method: 'GET',
  path: '/v1/events',
  summary: "Lists the cluster's starts, stops, crashes, outages and other events, like `kvcli events`.",
  parameters: [SINCE, LIMIT],
  responses: {
    200: `The newest events, in the order in which they happened: ${EVENTS_DEFAULT} by default, at most ${EVENTS_MAX}. \`missing\` names the members whose histories are not included.`,
  },
  result: fields({
    events: listOf(
      fields({
        at: { type: 'integer', description: 'In milliseconds since 1970.' },
        kind: TEXT,
        severity: { type: 'string', enum: SEVERITIES },
        'member?': TEXT,
        text: TEXT,
        seenBy: listOf(TEXT),
      }),
    ),
    hasMore: { type: 'boolean' },
    missing: listOf(fields({ name: TEXT, problem: TEXT })),
  }),
  run: async (context) => {
    const limit = context.param(LIMIT);
    const request = { since: context.param(SINCE), limit: Number.isFinite(limit) ? limit : undefined };
    return jsonResponse(await context.session().events(request));
  },
};
