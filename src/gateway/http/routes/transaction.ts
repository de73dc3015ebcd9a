/** `POST /v1/txn`: conditions and operations on any keys, as one transaction. */

import { REQUEST_TIMEOUT_MS_MAX, VALUE_BYTES_MAX } from '../../../base/limits.ts';
import { encodedBytesMax } from '../../../ops/sequence.ts';
import { accessOf, mayGrow } from '../../../ops/table.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { runConditional } from '../../../service/programs/conditional-transaction.ts';
import type { HttpContext } from '../context.ts';
import { listPieces } from '../json-pieces.ts';
import { streamedResponse, streamOf } from '../json-stream.ts';
import { feedStep } from '../monitored.ts';
import { JSON_TYPE } from '../negotiation.ts';
import { DB, EXPIRES_AT, TIMEOUT } from '../parameter.ts';
import { FailedCondition } from '../problem.ts';
import type { Route } from '../route.ts';
import { bytesFields, fields, listOf, TEXT, TYPED_VALUE } from '../schema.ts';
import { JSON_OPERATIONS, parseTransaction } from '../transaction-steps.ts';

const FLAG = { type: 'boolean' };
const INTEGER = { type: 'integer' };
const KEY_AND_VALUE = { ...bytesFields('key'), ...TYPED_VALUE };

const CONDITION = fields({
  ...bytesFields('key'),
  ...bytesFields('value'),
  'version?': TEXT,
  'exists?': FLAG,
});
const OPERATION = fields({
  op: { type: 'string', enum: Object.keys(JSON_OPERATIONS) },
  ...KEY_AND_VALUE,
  'ttl?': { type: ['number', 'string'] },
  'expiresAt?': { ...EXPIRES_AT.schema, type: ['integer', 'string'] },
  'by?': { type: ['number', 'string'] },
});
const RESULT = fields({
  ...KEY_AND_VALUE,
  'exists?': FLAG,
  'version?': TEXT,
  'expiresAt?': INTEGER,
  'existed?': FLAG,
  'length?': INTEGER,
  'changed?': FLAG,
});

export const TRANSACTION_ROUTE: Route = {
  method: 'POST',
  path: '/v1/txn',
  kind: 'atomic',
  summary: 'Runs `operations` on any keys as one transaction, if all `conditions` hold.',
  parameters: [
    DB,
    { ...TIMEOUT, description: `request timeout (default ${REQUEST_TIMEOUT_MS_MAX / 1000} s)` },
  ],
  responses: {
    200: 'The transaction is committed. There is one result per operation.',
    409: 'An operation on a string met a collection. Nothing was written.',
    412: 'A condition does not hold, and `condition` is its index. Nothing was written.',
  },
  result: fields({ results: listOf(RESULT) }),
  consumes: {
    type: JSON_TYPE,
    schema: fields({ 'conditions?': listOf(CONDITION), 'operations?': listOf(OPERATION) }),
  },
  run: transact,
};

async function transact(context: HttpContext): Promise<HttpResponse> {
  const [store, host] = [context.store(), context.host];
  const transaction = parseTransaction(await context.memory.readBody(VALUE_BYTES_MAX), host);
  const steps = [...transaction.operations, ...transaction.conditions];
  context.trace.setKeys(store.database, steps.length, (i) => steps[i]!.key);
  if (transaction.operations.every(({ operation }) => accessOf(operation) === 'read'))
    context.trace.kind = 'get';
  if (host.notify.feed.isActive)
    for (const { key, operation } of transaction.operations) feedStep(context, operation.op, key);
  const growing = transaction.operations.filter(({ operation }) => mayGrow(operation.op));
  await context.pace(
    store,
    growing.map(({ key }) => key),
  );
  const outcome = await runConditional(store, transaction, store.timeoutMs);
  if ('failed' in outcome) throw new FailedCondition(outcome.failed);
  const results = transaction.operations.map(({ key, type }, i) => type.resultJson(outcome.results[i]!, key));
  return streamedResponse(
    streamOf(
      context,
      listPieces('results', results),
      outcome.results.reduce((sum, result) => sum + encodedBytesMax(result), 0),
    ),
  );
}
