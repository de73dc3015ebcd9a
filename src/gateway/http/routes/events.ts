/** `/v1/cluster/events`: streams membership and liveness changes as server-sent events. */

import type { HttpResponse } from '../../../ports/http.ts';
import { clusterView, reachedAddress } from '../cluster-view.ts';
import type { HttpContext } from '../context.ts';
import { eventOf, eventStream } from '../event-stream.ts';
import { EVENTS_TYPE } from '../negotiation.ts';
import type { Route } from '../route.ts';

/** After this many polls without a change, a comment line keeps the connection alive. */
const KEEPALIVE_POLLS = 15;

export const EVENTS_ROUTE: Route = {
  method: 'GET',
  path: '/v1/cluster/events',
  summary:
    'Streams server-sent `cluster` events with the body of `/v1/cluster`: one immediately, then one after each change.',
  parameters: [],
  responses: { 200: 'An endless event stream.' },
  produces: [EVENTS_TYPE],
  result: {},
  run: listen,
};

function listen(context: HttpContext): HttpResponse {
  const monitor = context.monitor();
  let [lastSent, idlePolls] = ['', 0];
  return eventStream(context, async () => {
    const ring = await monitor.ring();
    const now = JSON.stringify([ring.epoch, ring.live]);
    const isChanged = now !== lastSent;
    if (!isChanged && ++idlePolls < KEEPALIVE_POLLS) return undefined;
    [lastSent, idlePolls] = [now, 0];
    return isChanged
      ? eventOf('cluster', await clusterView(monitor, reachedAddress(context.request)))
      : Buffer.from(':\n\n');
  });
}
