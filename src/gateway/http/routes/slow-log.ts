/** `/v1/slowlog`: what has taken long on this node, whichever protocol asked for it. */
import { jsonBytes } from '../../../base/text-bytes.js';
import type { HttpAnswer } from '../../../ports/http.js';
import { jsonAnswer } from '../answers.js';
import type { HttpCall } from '../call.js';
import { LIMIT } from '../parameter.js';
import type { Route } from '../route.js';
import { bytesFields, fields, listOf, TEXT } from '../schema.js';

const ENTRIES_DEFAULT = 100;

export const SLOW_LOG_ROUTE: Route = {
  method: 'GET',
  path: '/v1/slowlog',
  summary:
    'Requests in any protocol that took this node 10 ms or more, the newest first; `CONFIG SET slowlog-log-slower-than` changes that.',
  parameters: [LIMIT],
  answers: { 200: 'Up to 100 of them, unless told.' },
  result: fields({
    entries: listOf(
      fields({
        id: { type: 'integer' },
        command: TEXT,
        ...bytesFields('key'),
        elapsedMs: { type: 'number' },
        at: { type: 'integer', description: 'When it ended, in milliseconds since 1970.' },
        client: TEXT,
        clientName: TEXT,
      }),
    ),
  }),
  run: slowLog,
};

function slowLog(call: HttpCall): HttpAnswer {
  const latest = call.host.service.slowLog.latest(Math.min(call.take(LIMIT), ENTRIES_DEFAULT));
  const entries = latest.map(({ id, command, key, elapsedMs, wallMs, address, clientName }) => ({
    id,
    command,
    ...(key === undefined ? {} : jsonBytes('key', key)),
    elapsedMs: Math.round(elapsedMs * 1000) / 1000,
    at: Math.round(wallMs),
    client: address,
    clientName,
  }));
  return jsonAnswer({ entries });
}
