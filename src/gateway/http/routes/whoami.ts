/** `/v1/whoami`: the caller's user and permissions, so that a client can offer only what will succeed. */
import { latin1Bytes } from '../../../base/bytes.ts';
import type { Identity } from '../../../base/identity.ts';
import { COLLECTION_COMMANDS } from '../../../ops/collections/all.ts';
import { READ, WRITE } from '../../../service/access/key-access.ts';
import * as permission from '../../../service/access/permission.ts';
import { COMMANDS } from '../../redis/commands/all.ts';
import type { HttpContext } from '../context.ts';
import { jsonResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, listOf, TEXT } from '../schema.ts';

const EVAL = latin1Bytes('eval');

const REPORTED = [
  ...new Set([
    ...Object.values(permission.OF_OPERATION),
    permission.SCAN,
    permission.COUNT_KEYS,
    permission.STATUS,
    permission.SLOW_LOG,
    permission.GET_CONFIG,
    permission.SET_CONFIG,
    permission.REPAIR,
    permission.CHANGE_CLUSTER,
    ...[...COLLECTION_COMMANDS.values()].map(permission.permissionOfCommand),
    COMMANDS.find(EVAL, 0, EVAL.length)!.permission,
  ]),
];

const BOOLEAN = { type: 'boolean' };

export const WHOAMI_ROUTE: Route = {
  method: 'GET',
  path: '/v1/whoami',
  summary: "Returns the name of this node, and the caller's user and permissions.",
  parameters: [],
  responses: {
    200: '`permissions` covers operations on keys, commands on collections, `eval`, monitoring and cluster administration. `allKeys` says whether one rule grants an access to every key. `hasLogins` is false if the node ignores credentials.',
  },
  result: fields({
    node: TEXT,
    user: TEXT,
    hasLogins: BOOLEAN,
    permissions: listOf(TEXT),
    allKeys: fields({ read: BOOLEAN, write: BOOLEAN }),
  }),
  run: (context) => jsonResponse(identityOf(context)),
};

function identityOf({ host, caller }: HttpContext): Identity {
  const { name, grants } = caller.principal;
  return {
    node: host.name,
    user: name,
    hasLogins: host.service.authenticator.credentials.clusterSecrets.length > 0,
    permissions: REPORTED.filter((each) => grants?.allows(each)).map((each) => each.name),
    allKeys: { read: grants?.allowsAllKeys(READ) === true, write: grants?.allowsAllKeys(WRITE) === true },
  };
}
