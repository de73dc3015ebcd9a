/** Server-sent events: their encoding and headers, and the streams that poll the cluster's state. */
import { definite } from '../../base/errors.ts';
import type { HttpRequest, HttpResponse } from '../../ports/http.ts';
import { pause } from '../../ports/pause.ts';
import { STATUS } from '../../service/access/permission.ts';
import type { HttpContext } from './context.ts';
import { EVENTS_TYPE } from './negotiation.ts';
import { problemOf } from './problem.ts';

const LISTENERS_MAX = 1000;
const POLL_MS = 1000;

/** Asks an EventSource to reconnect after one second. */
export const RETRY_FIELD = Buffer.from('retry: 1000\n');

/** @param id an EventSource sends the last one that it has seen as `Last-Event-ID` when it reconnects. */
export function eventOf(name: string, data: unknown, id?: string): Uint8Array {
  return Buffer.from(`${eventHead(name, id)}${JSON.stringify(data)}\n\n`);
}

/** The text before an event's data. */
export function eventHead(name: string, id: string | undefined): string {
  return `event: ${name}\n${id === undefined ? '' : `id: ${id}\n`}data: `;
}

export function eventResponse(body: HttpResponse['body']): HttpResponse {
  // Without X-Accel-Buffering, nginx holds events back until its buffer is full.
  const headers = { 'Content-Type': EVENTS_TYPE, 'Cache-Control': 'no-store', 'X-Accel-Buffering': 'no' };
  return { status: 200, headers, body };
}

/**
 * An EventSource stops for good at any status but 200. One that reconnects while the node is restarting therefore gets
 * the temporary error as an event, and tries again. Undefined for all other requests and errors.
 */
export function reconnectResponse({ headers }: HttpRequest, error: unknown): HttpResponse | undefined {
  const problem = problemOf(error);
  if (headers['last-event-id'] === undefined || problem.status !== 503) return undefined;
  return eventResponse(Buffer.concat([RETRY_FIELD, eventOf('problem', problem)]));
}

/**
 * Calls `poll` once a second and sends its result, if any. Nothing is buffered, so a slow reader misses intermediate
 * states.
 * @throws KvError `BUSY` if the node has too many streams.
 */
export function eventStream(context: HttpContext, poll: () => Promise<Uint8Array | undefined>): HttpResponse {
  const { host, node, caller } = context;
  if (node.listeners >= LISTENERS_MAX)
    throw definite('BUSY', `this node already has ${LISTENERS_MAX} event streams; try another node`);
  // The user's rules may change while the stream is open.
  const isOpen = (): boolean => !node.isStopping && caller.principal.grants?.allows(STATUS) === true;
  async function* events(): AsyncGenerator<Uint8Array> {
    node.listeners++;
    try {
      while (isOpen()) {
        const event = await poll();
        if (event !== undefined && isOpen()) yield event;
        await pause(host.clock, POLL_MS);
      }
    } finally {
      node.listeners--;
    }
  }
  return eventResponse(events());
}
