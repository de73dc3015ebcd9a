/** Records slow HTTP requests in the node's slow log, which all protocols share. */

import { copyBytes } from '../../base/bytes.js';
import { SLOW_KEY_BYTES_MAX } from '../../service/slow-log.js';
import type { HttpContext, HttpHost } from './context.js';
import type { Route } from './route.js';

/** Called when the response is ready. `startMs` is on the monotonic clock. */
export function recordIfSlow(
  { clock, service: { slowLog } }: HttpHost,
  startMs: number,
  context: HttpContext,
  route: Route,
): void {
  const nowMs = clock.monotonicMs();
  const elapsedMs = nowMs - startMs;
  if (!slowLog.wants(elapsedMs) || !slowLog.hasRoom(nowMs)) return;
  const { remote, headers } = context.request;
  const key = context.storedRequestKey;
  slowLog.add({
    command: `${route.method} ${route.path}`,
    key: key && copyBytes(key.subarray(0, SLOW_KEY_BYTES_MAX)),
    elapsedMs,
    wallMs: clock.wallMs(),
    address: remote,
    clientName: String(headers['user-agent'] ?? ''),
  });
}
