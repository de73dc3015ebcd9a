/** `/v1/cluster/events`: tells who has come and gone, as server-sent events. */

import { definite } from '../../../base/errors.js';
import type { HttpAnswer } from '../../../ports/http.js';
import type { Monitor } from '../../../service/cluster.js';
import type { HttpCall } from '../call.js';
import { clusterView } from '../cluster-view.js';
import { EVENTS_TYPE } from '../negotiation.js';
import { pause } from '../pause.js';
import type { Route } from '../route.js';

const LISTENERS_MAX = 1000;
const LOOK_MS = 1000;
/** After so many looks without news a comment says that the connection is alive. */
const QUIET_LOOKS = 15;

export const EVENTS_ROUTE: Route = {
  method: 'GET',
  path: '/v1/cluster/events',
  summary: 'Server-sent events: `cluster` with what `/v1/cluster` says, at once and whenever that changes.',
  parameters: [],
  answers: { 200: 'A stream that does not end.' },
  gives: [EVENTS_TYPE],
  result: {},
  run: listen,
};

function listen(call: HttpCall): HttpAnswer {
  const { host, node } = call;
  if (node.listeners >= LISTENERS_MAX)
    throw definite('BUSY', `${LISTENERS_MAX} clients listen to this node already; ask another one`);
  return {
    status: 200,
    headers: { 'Content-Type': EVENTS_TYPE, 'Cache-Control': 'no-store' },
    body: events(call, host, call.monitor()),
  };
}

/** Who reads slowly misses what has changed and changed back; nothing is kept for him. */
async function* events(
  { node }: HttpCall,
  host: HttpCall['host'],
  monitor: Monitor,
): AsyncGenerator<Uint8Array> {
  node.listeners++;
  try {
    let [told, quiet] = ['', 0];
    while (!node.isStopping) {
      const ring = await monitor.ring();
      const now = JSON.stringify([ring.epoch, ring.live]);
      quiet++;
      if (now !== told) {
        yield Buffer.from(`event: cluster\ndata: ${JSON.stringify(await clusterView(monitor))}\n\n`);
        [told, quiet] = [now, 0];
      } else if (quiet === QUIET_LOOKS) {
        yield Buffer.from(':\n\n');
        quiet = 0;
      }
      await pause(host.clock, LOOK_MS);
    }
  } finally {
    node.listeners--;
  }
}
