/** `/v1/overview`: the cluster's health, members and traffic in one object. `base/overview.ts` describes the fields. */

import type { Monitor } from '../../../service/cluster/monitor.ts';
import type { Body } from '../../../wire/body.ts';
import { clusterView } from '../cluster-view.ts';
import { eventOf, eventStream } from '../event-stream.ts';
import { EVENTS_TYPE } from '../negotiation.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';

export const OVERVIEW_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/overview',
    summary:
      'Returns a health verdict, warnings, the failures that the cluster tolerates, each member, and 15 minutes of traffic, CPU and memory.',
    parameters: [],
    responses: { 200: 'The cluster as this node sees it.' },
    run: async (context) => {
      const monitor = context.monitor();
      return jsonResponse(await withCluster(await monitor.overviews.overview(), monitor));
    },
  },
  {
    method: 'GET',
    path: '/v1/overview/events',
    summary: 'Streams a server-sent `overview` event with the body of `/v1/overview` once a second.',
    parameters: [],
    responses: { 200: 'An endless event stream.' },
    produces: [EVENTS_TYPE],
    result: {},
    run: async (context) => {
      const monitor = context.monitor();
      // A node outside a cluster must fail before the status line is sent.
      await monitor.ring();
      return eventStream(context, () => sharedEvent(monitor));
    },
  },
  {
    method: 'GET',
    path: '/v1/overview/links',
    summary: 'Returns the round-trip time and the clock offset between every two members.',
    parameters: [],
    responses: { 200: 'In `rttMs` and `clockOffsetMs`, row i holds the measurements of `names[i]`.' },
    run: async (context) => jsonResponse(await context.monitor().overviews.links()),
  },
];

async function withCluster(overview: object, monitor: Monitor): Promise<Body> {
  return { ...overview, cluster: await clusterView(monitor) };
}

/** By overview, so that each is encoded once for all viewers. */
const events = new WeakMap<object, Promise<Uint8Array>>();

async function sharedEvent(monitor: Monitor): Promise<Uint8Array> {
  const overview = await monitor.overviews.overview();
  const event =
    events.get(overview) ?? withCluster(overview, monitor).then((body) => eventOf('overview', body));
  events.set(overview, event);
  return event;
}
