/** `/v1/monitor/events`: MONITOR as server-sent events. */
import { eventResponse } from '../event-stream.ts';
import { MonitorStream } from '../monitor-stream.ts';
import { EVENTS_TYPE } from '../negotiation.ts';
import type { Route } from '../route.ts';

export const MONITOR_ROUTE: Route = {
  method: 'GET',
  path: '/v1/monitor/events',
  summary: 'Streams a server-sent `command` event for each command that any node receives, like MONITOR.',
  parameters: [],
  responses: { 200: 'An endless event stream.' },
  produces: [EVENTS_TYPE],
  result: {},
  async run(context) {
    const { feed } = context.host.notify;
    const stream = new MonitorStream(context);
    const announced = feed.open(stream);
    context.request.client.onEnded(() => feed.close(stream));
    await announced;
    return eventResponse(stream.body());
  },
};
