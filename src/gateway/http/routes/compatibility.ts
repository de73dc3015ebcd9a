/**
 * Compatibility routes for tools that manage simpler clusters by hand. In Quoral, nodes join and purge moved keys
 * automatically, so these routes only set a weight and report a count.
 */

import { definite } from '../../../base/errors.js';
import { textOf } from '../../../base/text-bytes.js';
import { addressProblem, WEIGHT_MAX } from '../../../membership/config/cluster-config.js';
import type { HttpResponse } from '../../../ports/http.js';
import { withReachedHost } from '../../../ports/network.js';
import type { Body } from '../../../wire/body.js';
import { asReached } from '../../own-address.js';
import { reachedAddress } from '../cluster-view.js';
import type { HttpContext } from '../context.js';
import { hostNameOf } from '../cross-site.js';
import { parseObject } from '../json-object.js';
import { JSON_TYPE } from '../negotiation.js';
import { jsonResponse, textResponse } from '../responses.js';
import type { Route } from '../route.js';
import { fields, TEXT } from '../schema.js';

const BODY_BYTES_MAX = 4096;
const LOOPBACK = ['localhost', '127.0.0.1', '[::1]'];

export const COMPATIBILITY_ROUTES: readonly Route[] = [
  ...(['GET', 'POST'] as const).map(
    (method): Route => ({
      method,
      path: '/purge',
      summary:
        'Returns how many keys this node has purged since startup because they moved to other nodes. Purging is automatic.',
      parameters: [],
      responses: { 200: 'The number.' },
      produces: ['text/plain'],
      run: (context) => textResponse(200, `${context.monitor().status().purged}\n`),
    }),
  ),
  {
    method: 'POST',
    path: '/AddServer',
    summary:
      'Sets the weight of a node that has already joined with `--join`, from a body such as `{"url":"http://10.0.0.4:8400","weight":2}`.',
    parameters: [],
    responses: {
      202: 'The weight is set. `/v1/cluster/moves` reports the progress of the rebalance.',
      409: 'No member has this address.',
    },
    consumes: {
      type: JSON_TYPE,
      schema: fields({ url: TEXT, 'weight?': { type: 'number', minimum: 0, maximum: WEIGHT_MAX } }),
    },
    run: addServer,
  },
];

async function addServer(context: HttpContext): Promise<HttpResponse> {
  const { host } = context;
  const text = textOf(await context.memory.readBody(BODY_BYTES_MAX)) ?? '';
  const { url, weight = 1, ...others } = parseObject(text) ?? {};
  const address = typeof url === 'string' ? url.replace(/^https?:\/\//i, '').replace(/\/$/, '') : '';
  if (addressProblem(address) !== undefined || Object.keys(others).length > 0)
    throw definite('BAD_REQUEST', 'the body must be JSON such as {"url":"http://10.0.0.4:8400","weight":2}');
  const { members } = await context.monitor().ring();
  const reached = reachedAddress(context.request);
  const own = withReachedHost(host.address(), reached);
  const reachedMembers = members.map((each) => asReached(each, host.name, reached));
  const member = memberAt(members, address, host.address()) ?? memberAt(reachedMembers, address, own);
  if (member === undefined) {
    const advice = `start a node there with "kvd --join ${own}", or use an address from /v1/cluster`;
    throw definite('JOIN_REFUSED', `no member of this cluster is at ${address}: ${advice}`);
  }
  const { name } = member;
  const { epoch } =
    member.weight === weight
      ? member
      : await context.admin().changeCluster({ change: 'weight', name, weight });
  const body = { name, weight, ...(epoch === undefined ? {} : { epoch }), moves: '/v1/cluster/moves' };
  return { ...jsonResponse(body), status: 202 };
}

/**
 * The member whose main or HTTP port is at `address`. A loopback name stands for this node's machine, under any of its
 * names, provided that only one member there has the port.
 */
function memberAt(members: readonly Body[], address: string, ownAddress: string): Body | undefined {
  const name = hostNameOf(address);
  const port = address.slice(name.length);
  const listeningOn = (names: readonly string[]): readonly Body[] =>
    members.filter((member) =>
      [member.address, member.http].some((own) =>
        names.some((each) => String(own).toLowerCase() === each + port),
      ),
    );
  const [exact] = listeningOn([name]);
  if (exact !== undefined || !LOOPBACK.includes(name)) return exact;
  const local = listeningOn([...LOOPBACK, hostNameOf(ownAddress)]);
  return local.length === 1 ? local[0] : undefined;
}
