/** `/v1/slowlog`: this node's slow requests, across all protocols. */
import { databaseField, userKey } from '../../../base/databases.ts';
import { jsonBytes } from '../../../base/text-bytes.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import type { HttpContext } from '../context.ts';
import { LIMIT } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { bytesFields, fields, listOf, TEXT } from '../schema.ts';

const ENTRIES_DEFAULT = 100;

export const SLOW_LOG_ROUTE: Route = {
  method: 'GET',
  path: '/v1/slowlog',
  summary:
    'Lists requests in any protocol that took 10 ms or more, newest first. `CONFIG SET slowlog-log-slower-than` sets the threshold.',
  parameters: [LIMIT],
  responses: { 200: 'At most 100 entries.' },
  result: fields({
    entries: listOf(
      fields({
        id: { type: 'integer' },
        command: TEXT,
        'operation?': TEXT,
        'script?': TEXT,
        'db?': { type: 'integer' },
        ...bytesFields('key'),
        elapsedMs: { type: 'number' },
        at: { type: 'integer', description: 'Completion time, in milliseconds since 1970.' },
        client: TEXT,
        clientName: TEXT,
        user: TEXT,
      }),
    ),
  }),
  run: slowLog,
};

function slowLog(context: HttpContext): HttpResponse {
  const latest = context.host.load
    .slowCommands(context.session())
    .slice(0, Math.min(context.param(LIMIT), ENTRIES_DEFAULT));
  const entries = latest.map(
    ({ id, command, operation, script, key, elapsedMs, wallMs, address, clientName, user }) => ({
      id,
      command,
      operation,
      script,
      ...(key === undefined ? {} : { ...databaseField(key), ...jsonBytes('key', userKey(key)) }),
      elapsedMs: Math.round(elapsedMs * 1000) / 1000,
      at: Math.round(wallMs),
      client: address,
      clientName,
      user,
    }),
  );
  return jsonResponse({ entries });
}
