/** The route table. A test checks that `cli/docs/http.md` matches it. */

import { openApi } from '../openapi.js';
import { jsonResponse } from '../responses.js';
import type { Route } from '../route.js';
import { ADMIN_ROUTES } from './admin.js';
import { BATCH_ROUTE } from './batch.js';
import { CHANGES_ROUTE } from './cluster-changes.js';
import { COMPATIBILITY_ROUTES } from './compatibility.js';
import { CONSOLE_ROUTES } from './console.js';
import { EVENT_HISTORY_ROUTE } from './event-history.js';
import { EVENTS_ROUTE } from './events.js';
import { HEALTH_ROUTES } from './health.js';
import { KV_ROUTES } from './kv.js';
import { LISTING_ROUTE } from './listing.js';
import { METRICS_ROUTE } from './metrics.js';
import { MONITOR_ROUTE } from './monitor.js';
import { ORDERED_KEYS_ROUTES } from './ordered-keys.js';
import { OVERVIEW_ROUTES } from './overview.js';
import { REDIS_ROUTES } from './redis.js';
import { SHORT_ROUTES } from './short.js';
import { SLOW_LOG_ROUTE } from './slow-log.js';
import { SPACE_ROUTE } from './space.js';
import { TOP_ROUTES } from './top.js';
import { TRANSACTION_ROUTE } from './transaction.js';
import { WATCH_ROUTE } from './watch.js';
import { WHOAMI_ROUTE } from './whoami.js';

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
