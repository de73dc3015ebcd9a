/** `POST /v1/kv/batch`: many independent operations in one request. */

import { latin1 } from '../../../base/bytes.ts';
import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import { isCollection } from '../../../collections/collection.ts';
import { RequestTrace } from '../../../features/load/request-trace.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { ServiceSession } from '../../../service/session.ts';
import { versionText } from '../../../version/version-text.ts';
import type { GatewayHost } from '../../host.ts';
import { type BatchItem, parseBatch } from '../batch-item.ts';
import type { HttpContext } from '../context.ts';
import { entryJson, readEntry } from '../entry.ts';
import { expiryMsOf } from '../expiry.ts';
import { bodyText } from '../json-fields.ts';
import { type JsonObject, largeBytesOf, linePieces } from '../json-pieces.ts';
import { streamOf } from '../json-stream.ts';
import { feedStep } from '../monitored.ts';
import { LINES_TYPE } from '../negotiation.ts';
import { DB, R, TIMEOUT, W } from '../parameter.ts';
import { isFailure, problemOf } from '../problem.ts';
import type { Route } from '../route.ts';
import { TEXT } from '../schema.ts';
import { setOperation } from '../set-operation.ts';

/** Concurrent operations. */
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
  await context.admit('set');
  const { host } = context;
  const store = context.store(context.quorum(R), context.quorum(W));
  const text = bodyText(await context.memory.readBody(VALUE_BYTES_MAX));
  const items = () => parseBatch(text, host.service.collections.bytesMax);
  // Parse everything first, so that an invalid line cannot leave the batch half executed. Parsed lines are too large to keep.
  const written: Uint8Array[] = [];
  await context.work.forEach(items(), ({ op, key }) => {
    if (op === 'set' && host.service.admission.cache.isPaced) written.push(key);
  });
  await context.pace(store, written.splice(0));
  return {
    status: 200,
    headers: { 'Content-Type': LINES_TYPE, 'Cache-Control': 'no-store' },
    body: outcomesOf(items(), { context, host, store }),
  };
}

interface BatchCall {
  readonly context: HttpContext;
  readonly host: GatewayHost;
  readonly store: ServiceSession;
}

async function* outcomesOf(items: Iterator<BatchItem>, batch: BatchCall): AsyncGenerator<Uint8Array> {
  const { context, store } = batch;
  for (let replyIndex = 1; ; replyIndex += PARALLEL) {
    const outcomes = startAll(await context.work.inSlices(nextItems(items)), replyIndex, batch);
    if (outcomes.length === 0) return;
    const ready: JsonObject[] = [];
    while (outcomes.length > 0) {
      ready.push(await outcomes.shift()!);
      // A large value is sent at once, because the next read may be waiting for its memory.
      const bytes = largeBytesOf(ready);
      if (bytes === 0 && outcomes.length > 0) continue;
      store.account.addReordered(-bytes, 0);
      yield* streamOf(context, linePieces(ready.splice(0)), bytes);
    }
  }
}

function* nextItems(items: Iterator<BatchItem>): Generator<void, BatchItem[]> {
  const taken: BatchItem[] = [];
  for (let next = items.next(); next.done !== true && taken.push(next.value) < PARALLEL; next = items.next())
    yield;
  return taken;
}

function startAll(items: readonly BatchItem[], firstIndex: number, batch: BatchCall): Promise<JsonObject>[] {
  const { context, host, store } = batch;
  /** The end of the latest operation on each key. Operations on the same key run in order. */
  const last = new Map<string, Promise<void>>();
  return items.map((item, i) => {
    if (host.notify.feed.isActive) feedStep(context, item.op, item.key);
    const id = latin1(item.key);
    const outcome = (last.get(id) ?? Promise.resolve()).then(async () => {
      const call = store.context({ terms: store.terms.with({ replyIndex: firstIndex + i }) });
      const startMs = host.clock.monotonicMs();
      const result = await run(item, batch, call).catch((error) => ({ ...problemOf(error) }));
      const trace = new RequestTrace(item.op, item.op).setKey(store.database, item.key);
      host.load.clients.record(
        trace,
        context,
        host.clock.monotonicMs() - startMs,
        isFailure(Number(result.status)),
      );
      store.account.addReordered(largeBytesOf([result]), call.terms.replyIndex);
      return result;
    });
    last.set(
      id,
      outcome.then(() => {}, store.faults.onFault),
    );
    return outcome;
  });
}

async function run(
  item: BatchItem,
  { host, store }: BatchCall,
  context: CallContext,
): Promise<Record<string, unknown>> {
  const { op, key, value, ttlMs, expiresAtMs } = item;
  if (op === 'get')
    return { status: 200, ...entryJson(key, await readEntry(store, key, undefined, context)) };
  if (op === 'delete') return { status: 204, existed: await store.remove(key, context) };
  const expiryMs = expiryMsOf(host.clock, ttlMs, expiresAtMs);
  if (!isCollection(value))
    return { status: 204, version: versionText(await store.write(key, value, expiryMs, context)) };
  const operation = setOperation(host, value, { expiry: expiryMs || undefined });
  const { version } = await store.execute(key, operation, { context, wantsVersion: true });
  return { status: 204, version: versionText(version) };
}
