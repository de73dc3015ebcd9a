/** `POST /v1/kv/batch`: many independent operations in one request. */

import { latin1 } from '../../../base/bytes.js';
import { VALUE_BYTES_MAX } from '../../../base/limits.js';
import { isCollection } from '../../../collections/collection.js';
import type { HttpResponse } from '../../../ports/http.js';
import type { ServiceSession } from '../../../service/session.js';
import { versionText } from '../../../version/version-text.js';
import type { GatewayHost } from '../../host.js';
import { type BatchItem, parseBatch } from '../batch-item.js';
import type { HttpContext } from '../context.js';
import { entryJson, readEntry } from '../entry.js';
import { expiryMsOf } from '../expiry.js';
import { LINES_TYPE } from '../negotiation.js';
import { DB, R, TIMEOUT, W } from '../parameter.js';
import { problemOf } from '../problem.js';
import { jsonLines } from '../responses.js';
import type { Route } from '../route.js';
import { TEXT } from '../schema.js';
import { setOperation } from '../set-operation.js';

/** Concurrent operations. Kept low because each may read a 16 MiB value. */
const PARALLEL = 16;

export const BATCH_ROUTE: Route = {
  method: 'POST',
  path: '/v1/kv/batch',
  summary:
    'Runs one operation per line, such as `{"op":"set","key":"a","value":"b"}`, and returns one result per line, in order.',
  parameters: [DB, R, W, TIMEOUT],
  responses: { 200: 'One line per operation, each with its own status.' },
  produces: [LINES_TYPE],
  consumes: { type: LINES_TYPE, schema: TEXT },
  run: batch,
};

async function batch(context: HttpContext): Promise<HttpResponse> {
  const { host } = context;
  const store = context.store(context.quorum(R), context.quorum(W));
  // Parse everything first, so that an invalid line cannot leave the batch half executed.
  const items = parseBatch(
    await context.request.readBody(VALUE_BYTES_MAX),
    host.service.collections.bytesMax,
  );
  return {
    status: 200,
    headers: { 'Content-Type': LINES_TYPE, 'Cache-Control': 'no-store' },
    body: outcomesOf(items, host, store),
  };
}

async function* outcomesOf(
  items: readonly BatchItem[],
  host: GatewayHost,
  store: ServiceSession,
): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < items.length; at += PARALLEL) {
    /** The latest operation on each key. Operations on the same key run in order. */
    const last = new Map<string, Promise<unknown>>();
    const outcomes = items.slice(at, at + PARALLEL).map((item) => {
      const id = latin1(item.key);
      const outcome = (last.get(id) ?? Promise.resolve()).then(() => run(item, host, store)).catch(problemOf);
      last.set(id, outcome);
      return outcome;
    });
    yield jsonLines(await Promise.all(outcomes));
  }
}

async function run(
  item: BatchItem,
  host: GatewayHost,
  store: ServiceSession,
): Promise<Record<string, unknown>> {
  const { op, key, value, ttlMs, expiresAtMs } = item;
  if (op === 'get') return { status: 200, ...entryJson(key, await readEntry(store, key)) };
  if (op === 'delete') return { status: 204, existed: (await store.write(key, undefined)).existed };
  const expiryMs = expiryMsOf(host.clock, ttlMs, expiresAtMs);
  if (!isCollection(value))
    return { status: 204, version: versionText(await store.write(key, value, expiryMs)) };
  const operation = setOperation(host, value, { expiry: expiryMs || undefined });
  const { version } = await store.execute(key, operation, { wantsVersion: true });
  return { status: 204, version: versionText(version) };
}
