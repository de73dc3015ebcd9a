/** `/v1/cluster/events`: streams membership and liveness changes as server-sent events. */

import { definite } from '../../../base/errors.js';
import type { HttpResponse } from '../../../ports/http.js';
import { STATUS } from '../../../service/access/permission.js';
import type { Monitor } from '../../../service/cluster.js';
import { clusterView } from '../cluster-view.js';
import type { HttpContext } from '../context.js';
import { EVENTS_TYPE } from '../negotiation.js';
import { pause } from '../pause.js';
import type { Route } from '../route.js';

const LISTENERS_MAX = 1000;
const POLL_MS = 1000;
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
  const { host, node } = context;
  if (node.listeners >= LISTENERS_MAX)
    throw definite('BUSY', `this node already has ${LISTENERS_MAX} event streams; try another node`);
  return {
    status: 200,
    // Without X-Accel-Buffering, nginx holds events back until its buffer is full.
    headers: { 'Content-Type': EVENTS_TYPE, 'Cache-Control': 'no-store', 'X-Accel-Buffering': 'no' },
    body: events(context, host, context.monitor()),
  };
}

/** Events are not buffered, so a slow reader misses intermediate states. */
async function* events(
  { node, caller }: HttpContext,
  host: HttpContext['host'],
  monitor: Monitor,
): AsyncGenerator<Uint8Array> {
  node.listeners++;
  try {
    let [lastSent, idlePolls] = ['', 0];
    // The user's rules may change while the stream is open.
    while (!node.isStopping && caller.principal.grants?.allows(STATUS) === true) {
      const ring = await monitor.ring();
      const now = JSON.stringify([ring.epoch, ring.live]);
      idlePolls++;
      if (now !== lastSent) {
        yield Buffer.from(`event: cluster\ndata: ${JSON.stringify(await clusterView(monitor))}\n\n`);
        [lastSent, idlePolls] = [now, 0];
      } else if (idlePolls === KEEPALIVE_POLLS) {
        yield Buffer.from(':\n\n');
        idlePolls = 0;
      }
      await pause(host.clock, POLL_MS);
    }
  } finally {
    node.listeners--;
  }
}
