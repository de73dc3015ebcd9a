/** Administrative routes. They return the same JSON as `kvcli --json`. */
import { latin1 } from '../../../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../../base/limits.ts';
import { MOVE_STEPS, SLOT_STATES } from '../../../base/slot-map.ts';
import { jsonBytes } from '../../../base/text-bytes.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { LOG_LEVELS } from '../../../ports/log.ts';
import { within } from '../../../ports/pause.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import { asReached } from '../../own-address.ts';
import { clusterView, reachedAddress } from '../cluster-view.ts';
import type { HttpContext } from '../context.ts';
import { DB, flag, KEY_BASE64, type Parameter, TIMEOUT } from '../parameter.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, listOf, OBJECT, TEXT } from '../schema.ts';

const SLOT: Parameter<number | undefined> = {
  name: 'slot',
  in: 'query',
  description: 'repair only this slot',
  allowed: `a whole number from 0 to ${SLOT_COUNT - 1}`,
  schema: { type: 'integer', minimum: 0, maximum: SLOT_COUNT - 1 },
  fallback: undefined,
  parse: (bytes) => {
    const text = latin1(bytes);
    return /^\d{1,4}$/.test(text) && Number(text) < SLOT_COUNT ? Number(text) : undefined;
  },
};
const LEVEL: Parameter<string | undefined> = {
  name: 'level',
  in: 'query',
  isRequired: true,
  description: 'minimum level to log',
  allowed: LOG_LEVELS.join(', '),
  schema: { type: 'string', enum: LOG_LEVELS },
  fallback: undefined,
  parse: (bytes) => LOG_LEVELS.find((level) => level === latin1(bytes)),
};

const ALL = flag('all', 'query every member');
const COMPACT = flag(
  'compact',
  'return a smaller form, with the slots that are moving and without key counts',
);

const NUMBERS = listOf({ type: 'integer' });
const SLOT_MAP = fields({
  node: TEXT,
  epoch: { type: 'integer' },
  members: listOf(TEXT),
  owners: listOf(NUMBERS),
  states: fields(Object.fromEntries(SLOT_STATES.map((state) => [state, NUMBERS]))),
  moves: listOf(
    fields({ step: { type: 'string', enum: MOVE_STEPS }, gaining: NUMBERS, losing: NUMBERS, slots: NUMBERS }),
  ),
});

const LEVEL_RESULT = fields({ level: { type: 'string', enum: LOG_LEVELS } });

export const ADMIN_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/status',
    summary:
      'Returns the status of this node and its view of its peers, like `kvcli --json status`. With `all`, lists the status of every member.',
    parameters: [ALL],
    responses: {
      200: 'The status, or with `all` a list in which unresponsive members have the state `no answer`. `featureLevel` has the `current` level of the cluster, the highest one `supported` by the node, and `heldBackBy`: the `name` and `reason` of each member that keeps it from rising.',
    },
    result: { anyOf: [OBJECT, listOf(OBJECT)] },
    run: async (context) =>
      jsonResponse(context.param(ALL) ? await context.monitor().statuses() : context.monitor().status()),
  },
  {
    method: 'GET',
    path: '/v1/cluster',
    summary:
      'Returns the cluster configuration with the liveness and share of each member, like `kvcli --json ring`.',
    parameters: [],
    responses: { 200: 'The cluster as this node sees it.' },
    run: async (context) =>
      jsonResponse(await clusterView(context.monitor(), reachedAddress(context.request))),
  },
  {
    method: 'GET',
    path: '/v1/cluster/moves',
    summary:
      'Returns pending cluster changes and their progress in slots and bytes, like `kvcli --json cluster moves`.',
    parameters: [],
    responses: { 200: '`moves` is null if no data is moving.' },
    run: async (context) => jsonResponse(await context.monitor().moves()),
  },
  {
    method: 'GET',
    path: '/v1/owners/{key}',
    summary: 'Returns the slot of a key and its replicas in preference order, like `kvcli --json owners`.',
    parameters: [DB, KEY_BASE64],
    responses: { 200: 'Slot, hash and replicas.' },
    run: async (context) => {
      const key = context.key();
      const view = await context.store().owners(key);
      const reached = reachedAddress(context.request);
      const owners = view.owners.map((owner) => asReached(owner, context.host.name, reached));
      return jsonResponse({ ...jsonBytes('key', key), ...view, owners });
    },
  },
  {
    method: 'GET',
    path: '/v1/slots',
    summary:
      'Lists every slot with its replicas. Slots stored on this node also have their anti-entropy state and key count.',
    parameters: [COMPACT],
    responses: { 200: 'A list of 4096 slots, or with `compact` one object.' },
    result: { anyOf: [listOf(OBJECT), SLOT_MAP] },
    run: (context) =>
      jsonResponse(context.param(COMPACT) ? context.monitor().slotMap() : context.monitor().slots()),
  },
  {
    method: 'POST',
    path: '/v1/repair',
    summary: 'Runs anti-entropy between this node and its live peers now, like `kvcli --json repair`.',
    parameters: [SLOT, TIMEOUT],
    responses: {
      200: 'The result of the repair.',
      202: 'The repair is still running. `/v1/status` reports its progress under `antiEntropy.repair`.',
    },
    run: repair,
  },
  {
    method: 'GET',
    path: '/v1/log-level',
    summary: 'Returns the log level of this node.',
    parameters: [],
    responses: { 200: 'The level.' },
    result: LEVEL_RESULT,
    run: async (context) => jsonResponse(await context.admin().logLevel(undefined)),
  },
  {
    method: 'PUT',
    path: '/v1/log-level',
    summary: 'Sets the log level until the node restarts.',
    parameters: [LEVEL],
    responses: { 200: 'The new level.' },
    result: LEVEL_RESULT,
    run: async (context) => jsonResponse(await context.admin().logLevel(context.requiredParam(LEVEL))),
  },
];

async function repair(context: HttpContext): Promise<HttpResponse> {
  const { host } = context;
  const timeoutMs = context.param(TIMEOUT) || REQUEST_TIMEOUT_MS_DEFAULT;
  const done = await within(host.clock, timeoutMs, context.admin().repair(context.param(SLOT)));
  if (done !== undefined) return jsonResponse({ node: host.name, ...done });
  const progress = context.monitor().status().antiEntropy.repair;
  return { ...jsonResponse({ node: host.name, repair: progress }), status: 202 };
}
