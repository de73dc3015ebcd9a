/** `/metrics`: the Prometheus scrape endpoint. */

import { METRICS } from '../metrics/all.ts';
import { CONTENT_TYPE, exposition } from '../metrics/exposition.ts';
import type { Route } from '../route.ts';

export const METRICS_ROUTE: Route = {
  method: 'GET',
  path: '/metrics',
  summary: 'Returns the metrics of this node in the Prometheus text format.',
  parameters: [],
  responses: { 200: 'All metrics.' },
  produces: ['text/plain'],
  isProbe: true,
  login: 'unless-public',
  run: async (context) => {
    const { host, node } = context;
    const monitor = context.monitor();
    const text = exposition(METRICS, {
      host,
      monitor,
      status: monitor.status(),
      gauges: monitor.gauges(),
      usage: host.usage(),
      responses: node.responses,
    });
    return { status: 200, headers: { 'Content-Type': CONTENT_TYPE }, body: Buffer.from(text) };
  },
};
