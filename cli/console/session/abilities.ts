/** What a user may do in the console, and the reason if not. The node enforces the permissions; this only explains them. */
import type { Identity } from '../../../src/base/identity.ts';

const ABILITIES = {
  status: { permission: 'quoral|status', action: 'see the state of the cluster' },
  scan: { permission: 'scan', action: 'list keys' },
  count: { permission: 'dbsize', action: 'count keys' },
  get: { permission: 'get', action: 'read values' },
  set: { permission: 'set', action: 'write values' },
  delete: { permission: 'del', action: 'delete keys' },
  expire: { permission: 'pexpireat', action: 'set a TTL' },
  persist: { permission: 'persist', action: 'remove a TTL' },
  slowLog: { permission: 'slowlog|get', action: 'read the slow log' },
  clients: { permission: 'slowlog|get', action: 'see the requests of other clients' },
  events: { permission: 'slowlog|get', action: "see the cluster's events" },
  repair: { permission: 'quoral|repair', action: 'run a repair' },
  changeCluster: { permission: 'quoral|change-cluster', action: 'change the cluster' },
} as const;

export type Ability = keyof typeof ABILITIES;

/** A sentence that says why the user may not do this; undefined if the user may. */
export function denialOf(identity: Identity, ability: Ability): string | undefined {
  const { permission, action } = ABILITIES[ability];
  return denialOfAction(identity, action, [permission]);
}

/** Like {@link denialOf}, for an action whose permissions depend on the data. */
export function denialOfAction(
  { user, permissions }: Identity,
  action: string,
  needed: readonly string[],
): string | undefined {
  const missing = needed.filter((permission) => !permissions.includes(permission));
  if (missing.length === 0) return undefined;
  const noun = missing.length === 1 ? 'permission' : 'permissions';
  return `The user ${user} may not ${action}: that needs the ${noun} ${missing.join(', ')}.`;
}
