/** For operators, and for programs that look after a cluster: the JSON that `kvcli --json` prints. */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../../base/limits.js';
import { jsonBytes } from '../../../base/text-bytes.js';
import type { HttpAnswer } from '../../../ports/http.js';
import { LOG_LEVELS } from '../../../ports/log.js';
import { SLOT_COUNT } from '../../../ring/slot.js';
import { mapField } from '../../../wire/body.js';
import { jsonAnswer } from '../answers.js';
import type { HttpCall } from '../call.js';
import { clusterView } from '../cluster-view.js';
import { asciiOf, flag, KEY_BASE64, type Parameter, TIMEOUT } from '../parameter.js';
import { within } from '../pause.js';
import type { Route } from '../route.js';
import { fields, listOf, OBJECT } from '../schema.js';

const SLOT: Parameter<number | undefined> = {
  name: 'slot',
  in: 'query',
  description: 'this slot only',
  allowed: `a whole number from 0 to ${SLOT_COUNT - 1}`,
  schema: { type: 'integer', minimum: 0, maximum: SLOT_COUNT - 1 },
  fallback: undefined,
  parse: (bytes) => {
    const text = asciiOf(bytes);
    return /^\d{1,4}$/.test(text) && Number(text) < SLOT_COUNT ? Number(text) : undefined;
  },
};
const LEVEL: Parameter<string | undefined> = {
  name: 'level',
  in: 'query',
  isRequired: true,
  description: 'the least level that is logged from now on',
  allowed: LOG_LEVELS.join(', '),
  schema: { type: 'string', enum: LOG_LEVELS },
  fallback: undefined,
  parse: (bytes) => LOG_LEVELS.find((level) => level === asciiOf(bytes)),
};

const ALL = flag('all', 'ask every member');

const LEVEL_RESULT = fields({ level: { type: 'string', enum: LOG_LEVELS } });

export const OPERATING_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/status',
    summary:
      'How this node is, and what it thinks of the others; as `kvcli --json status`. With `all`, a list of what each member says of itself.',
    parameters: [ALL],
    answers: {
      200: 'Its status, or with `all` a list; in it, who did not answer has the state `no answer`. `featureLevel` has the `current` level of the cluster, the highest one `supported` by the node, and `heldBackBy`: the `name` and `reason` of each member that keeps it from rising.',
    },
    result: { anyOf: [OBJECT, listOf(OBJECT)] },
    run: async (call) =>
      jsonAnswer(call.take(ALL) ? await call.monitor().statuses() : call.monitor().status()),
  },
  {
    method: 'GET',
    path: '/v1/cluster',
    summary:
      'The configuration of the cluster, who is live, and what each member carries; as `kvcli --json ring`.',
    parameters: [],
    answers: { 200: 'The cluster as this node sees it.' },
    run: async (call) => jsonAnswer(await clusterView(call.monitor())),
  },
  {
    method: 'GET',
    path: '/v1/cluster/moves',
    summary:
      'What is wanted of the cluster and is not so yet, and how far it is, in slots and bytes; as `kvcli --json cluster moves`.',
    parameters: [],
    answers: { 200: '`moves` is null when nothing moves.' },
    run: async (call) => jsonAnswer(await call.monitor().moves()),
  },
  {
    method: 'GET',
    path: '/v1/owners/{key}',
    summary: 'The slot of a key and its replicas, the preferred one first; as `kvcli --json owners`.',
    parameters: [KEY_BASE64],
    answers: { 200: 'Slot, hash and replicas.' },
    run: async (call) => {
      const key = call.key();
      return jsonAnswer({ ...jsonBytes('key', key), ...(await call.store().owners(key)) });
    },
  },
  {
    method: 'GET',
    path: '/v1/slots',
    summary:
      'Each slot with its replicas; of those that this node keeps also how they compare, and how many keys they have.',
    parameters: [],
    answers: { 200: 'A list of 4096 slots.' },
    result: listOf(OBJECT),
    run: (call) => jsonAnswer(call.monitor().slots()),
  },
  {
    method: 'POST',
    path: '/v1/repair',
    summary:
      'Compares what this node keeps with its live peers now, and brings them in step; as `kvcli --json repair`.',
    parameters: [SLOT, TIMEOUT],
    answers: {
      200: 'What was compared and moved.',
      202: 'It goes on; `/v1/status` has how far it is, at `antiEntropy.repair`.',
    },
    run: repair,
  },
  {
    method: 'GET',
    path: '/v1/log-level',
    summary: 'The least level that this node logs.',
    parameters: [],
    answers: { 200: 'The level.' },
    result: LEVEL_RESULT,
    run: async (call) => jsonAnswer(await call.admin().logLevel(undefined)),
  },
  {
    method: 'PUT',
    path: '/v1/log-level',
    summary: 'Sets it, until the node is started again.',
    parameters: [LEVEL],
    answers: { 200: 'The new level.' },
    result: LEVEL_RESULT,
    run: async (call) => jsonAnswer(await call.admin().logLevel(call.need(LEVEL))),
  },
];

async function repair(call: HttpCall): Promise<HttpAnswer> {
  const { host } = call;
  const patienceMs = call.take(TIMEOUT) || REQUEST_TIMEOUT_MS_DEFAULT;
  const done = await within(host.clock, patienceMs, call.admin().repair(call.take(SLOT)));
  if (done !== undefined) return jsonAnswer({ node: host.name, ...done });
  const soFar = mapField(mapField(call.monitor().status(), 'antiEntropy') ?? {}, 'repair');
  return { ...jsonAnswer({ node: host.name, repair: soFar ?? null }), status: 202 };
}
