/** `/v1/monitor/events`: MONITOR as server-sent events. */
import { eventResponse } from '../event-stream.js';
import { MonitorStream } from '../monitor-stream.js';
import { EVENTS_TYPE } from '../negotiation.js';
import type { Route } from '../route.js';

export const MONITOR_ROUTE: Route = {
  method: 'GET',
  path: '/v1/monitor/events',
  summary: 'Streams a server-sent `command` event for each command that any node receives, like MONITOR.',
  parameters: [],
  responses: { 200: 'An endless event stream.' },
  produces: [EVENTS_TYPE],
  result: {},
  async run(context) {
    const { feed } = context.host.service;
    const stream = new MonitorStream(context);
    const announced = feed.open(stream);
    context.request.client.onEnded(() => feed.close(stream));
    await announced;
    return eventResponse(stream.body());
  },
};
