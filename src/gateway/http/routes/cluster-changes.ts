/** `POST /v1/cluster/changes`: online cluster changes, equivalent to `kvcli cluster`. */
import { definite } from '../../../base/errors.ts';
import { COPY_RATE_MAX, COPY_RATE_MIN } from '../../../base/limits.ts';
import { textOf } from '../../../base/text-bytes.ts';
import { CHANGE_FIELDS } from '../../../membership/changes/change-request.ts';
import { REPLICAS_MAX, WEIGHT_MAX } from '../../../membership/config/cluster-config.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { type Body, mapField, stringField } from '../../../wire/body.ts';
import type { HttpContext } from '../context.ts';
import { parseObject } from '../json-object.ts';
import { JSON_TYPE } from '../negotiation.ts';
import { flag } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, listOf, TEXT } from '../schema.ts';

/** Enough for the names of the maximum number of members. */
const BODY_BYTES_MAX = 256 * 1024;
const PLAN = flag('plan', 'dry run that only reports the data that would move');

const FLAG = { type: 'boolean' };
const CHANGE = fields({
  change: { type: 'string', enum: [...CHANGE_FIELDS.keys()] },
  'name?': TEXT,
  'names?': listOf(TEXT),
  'by?': TEXT,
  'dead?': FLAG,
  'weight?': { type: 'number', minimum: 0, maximum: WEIGHT_MAX },
  'zone?': TEXT,
  'replicas?': { type: 'integer', minimum: 1, maximum: REPLICAS_MAX },
  'readQuorum?': { type: 'integer', minimum: 0, maximum: REPLICAS_MAX },
  'writeQuorum?': { type: 'integer', minimum: 0, maximum: REPLICAS_MAX },
  'bytesPerSecond?': { type: 'integer', minimum: COPY_RATE_MIN, maximum: COPY_RATE_MAX },
  'acceptLoss?': FLAG,
  'force?': FLAG,
});

export const CHANGES_ROUTE: Route = {
  method: 'POST',
  path: '/v1/cluster/changes',
  summary: 'Requests a cluster change such as `{"change":"leave","name":"n2"}`, like `kvcli --json cluster`.',
  parameters: [PLAN],
  responses: {
    200: 'The plan. Nothing was changed.',
    202: 'The change is committed. `/v1/cluster/moves` reports its progress.',
  },
  consumes: { type: JSON_TYPE, schema: CHANGE },
  run: change,
};

async function change(context: HttpContext): Promise<HttpResponse> {
  const isPlan = context.param(PLAN);
  const requested = parseChange(textOf(await context.memory.readBody(BODY_BYTES_MAX)) ?? '');
  const plan = mapField(await context.admin().changeCluster({ ...requested, plan: true }), 'plan');
  if (isPlan) return jsonResponse({ ...requested, plan });
  const { epoch } = await context.admin().changeCluster(requested);
  return { ...jsonResponse({ ...requested, epoch, plan }), status: 202 };
}

/** @throws KvError `BAD_REQUEST`, including for an unknown field, so that a typo is not silently ignored. */
function parseChange(text: string): Body {
  const requested = parseObject(text);
  if (requested === undefined)
    throw definite('BAD_REQUEST', 'the body must be JSON such as {"change":"leave","name":"n2"}');
  const known: readonly string[] | undefined = CHANGE_FIELDS.get(stringField(requested, 'change') ?? '');
  const unknownField = Object.keys(requested).find(
    (field) => field !== 'change' && known?.includes(field) === false,
  );
  if (unknownField === undefined) return requested;
  const allowed = known!.length === 0 ? 'no fields' : known!.join(', ');
  throw definite(
    'BAD_REQUEST',
    `the change "${requested.change}" takes ${allowed}, not ${JSON.stringify(unknownField)}`,
  );
}
