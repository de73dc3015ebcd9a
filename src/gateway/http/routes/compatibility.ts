/**
 * Compatibility routes for tools that manage simpler clusters by hand. In Quoral, nodes join and purge moved keys
 * automatically, so these routes only set a weight and report a count.
 */

import { definite } from '../../../base/errors.ts';
import { textOf } from '../../../base/text-bytes.ts';
import { addressProblem, WEIGHT_MAX } from '../../../membership/config/cluster-config.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { withReachedHost } from '../../../ports/network.ts';
import type { Body } from '../../../wire/body.ts';
import { asReached } from '../../own-address.ts';
import { reachedAddress } from '../cluster-view.ts';
import type { HttpContext } from '../context.ts';
import { hostNameOf } from '../cross-site.ts';
import { parseObject } from '../json-object.ts';
import { JSON_TYPE } from '../negotiation.ts';
import { jsonResponse, textResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, TEXT } from '../schema.ts';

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
