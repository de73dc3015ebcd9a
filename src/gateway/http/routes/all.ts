/** The route table. A test checks that `cli/docs/http.md` matches it. */

import { openApi } from '../openapi.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { ADMIN_ROUTES } from './admin.ts';
import { BATCH_ROUTE } from './batch.ts';
import { CHANGES_ROUTE } from './cluster-changes.ts';
import { COMPATIBILITY_ROUTES } from './compatibility.ts';
import { CONSOLE_ROUTES } from './console.ts';
import { EVENT_HISTORY_ROUTE } from './event-history.ts';
import { EVENTS_ROUTE } from './events.ts';
import { HEALTH_ROUTES } from './health.ts';
import { KV_ROUTES } from './kv.ts';
import { LISTING_ROUTE } from './listing.ts';
import { METRICS_ROUTE } from './metrics.ts';
import { MONITOR_ROUTE } from './monitor.ts';
import { ORDERED_KEYS_ROUTES } from './ordered-keys.ts';
import { OVERVIEW_ROUTES } from './overview.ts';
import { REDIS_ROUTES } from './redis.ts';
import { SHORT_ROUTES } from './short.ts';
import { SLOW_LOG_ROUTE } from './slow-log.ts';
import { SPACE_ROUTE } from './space.ts';
import { TOP_ROUTES } from './top.ts';
import { TRANSACTION_ROUTE } from './transaction.ts';
import { WATCH_ROUTE } from './watch.ts';
import { WHOAMI_ROUTE } from './whoami.ts';

const OPENAPI_ROUTE: Route = {
  method: 'GET',
  path: '/v1/openapi.json',
  summary: 'Describes all routes as an OpenAPI 3.1 document.',
  parameters: [],
  responses: { 200: 'The document.' },
  run: ({ host }) => jsonResponse(openApi(ROUTES, host.software.replace(/^.*\//, ''))),
};

export const ROUTES: readonly Route[] = [
  ...KV_ROUTES,
  LISTING_ROUTE,
  ...ORDERED_KEYS_ROUTES,
  SPACE_ROUTE,
  WATCH_ROUTE,
  BATCH_ROUTE,
  TRANSACTION_ROUTE,
  ...HEALTH_ROUTES,
  METRICS_ROUTE,
  ...ADMIN_ROUTES,
  CHANGES_ROUTE,
  EVENTS_ROUTE,
  MONITOR_ROUTE,
  ...OVERVIEW_ROUTES,
  EVENT_HISTORY_ROUTE,
  SLOW_LOG_ROUTE,
  ...TOP_ROUTES,
  OPENAPI_ROUTE,
  WHOAMI_ROUTE,
  ...CONSOLE_ROUTES,
  ...SHORT_ROUTES,
  ...COMPATIBILITY_ROUTES,
  ...REDIS_ROUTES,
];
