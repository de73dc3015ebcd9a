/**
 * Permissions: the names that access rules allow or deny. Each Redis command is one. A native or HTTP request needs the
 * permission of the Redis command that does the same, so one set of rules covers all protocols.
 */
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { CollectionCommand, CollectionGroup } from '../../ops/collections/command.ts';
import type { OperationFacts } from '../../ops/operation-type.ts';
import { OPERATION_FACTS, type Operation, type SimpleOperationName } from '../../ops/table.ts';

/** Redis's ACL categories, in its order. Some have no commands in Quoral, but rules written for Redis may name them. */
export const CATEGORIES = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
] as const;

export type Category = (typeof CATEGORIES)[number];

/** Decisions are cached by object identity, so create each permission once. */
export interface Permission {
  /** Lower case: `get`, or `config|set` for a subcommand. */
  readonly name: string;
  readonly categories: readonly Category[];
}

const permission = (name: string, ...categories: Category[]): Permission => ({ name, categories });

/** Reading or replacing a whole value needs the permission of GET or SET, whatever its type. */
export const OF_OPERATION = {
  ...permissionsOf(OPERATION_FACTS),
  sequence: permission('exec', 'slow', 'transaction'),
};

export const { get: GET, set: SET, delete: DEL } = OF_OPERATION;
export const SCAN = permission('scan', 'keyspace', 'read', 'slow');
/** Every use of databases 1 to 15 needs it. */
export const SELECT = permission('select', 'fast', 'connection');
export const PUBLISH = permission('publish', 'pubsub', 'fast');
export const SUBSCRIBE = permission('subscribe', 'pubsub', 'slow');
export const PSUBSCRIBE = permission('psubscribe', 'pubsub', 'slow');
export const COUNT_KEYS = permission('dbsize', 'keyspace', 'read', 'fast');
/** Everything that describes the node or the cluster without changing it, including metrics. */
export const STATUS = permission('quoral|status', 'read', 'slow');
export const SLOW_LOG = permission('slowlog|get', 'admin', 'slow', 'dangerous');
export const GET_CONFIG = permission('config|get', 'admin', 'slow', 'dangerous');
export const SET_CONFIG = permission('config|set', 'admin', 'slow', 'dangerous');
export const LOAD_FUNCTION = permission('function|load', 'write', 'slow', 'scripting');
export const SET_USER = permission('acl|setuser', 'admin', 'slow', 'dangerous');
export const RESTORE = permission('quoral|restore', 'admin', 'slow', 'dangerous');
export const MONITOR = permission('monitor', 'admin', 'slow', 'dangerous');
export const KILL_CLIENT = permission('client|kill', 'admin', 'slow', 'dangerous', 'connection');
export const SHUTDOWN = permission('shutdown', 'admin', 'slow', 'dangerous');
export const REPAIR = permission('quoral|repair', 'admin', 'slow', 'dangerous');
export const CHANGE_CLUSTER = permission('quoral|change-cluster', 'admin', 'slow', 'dangerous');
export const BACKUP = permission('quoral|backup', 'admin', 'slow', 'dangerous');

/** The permissions that are not Redis commands. */
export const OWN_PERMISSIONS: readonly Permission[] = [REPAIR, BACKUP, RESTORE, CHANGE_CLUSTER];

export const CATEGORY_OF_GROUP: Readonly<Record<CollectionGroup, Category>> = {
  hash: 'hash',
  set: 'set',
  'sorted-set': 'sortedset',
  list: 'list',
  stream: 'stream',
  geo: 'geo',
};

const OF_COLLECTION_COMMAND: ReadonlyMap<string, Permission> = new Map(
  [...COLLECTION_COMMANDS.values()].map(({ name, access, group, isFast, wait }) => [
    name,
    permission(
      name,
      access === 'read' ? 'read' : 'write',
      CATEGORY_OF_GROUP[group],
      isFast === true ? 'fast' : 'slow',
      ...(wait === undefined ? [] : (['blocking'] as const)),
    ),
  ]),
);

export function permissionOfCommand({ name }: CollectionCommand): Permission {
  return OF_COLLECTION_COMMAND.get(name)!;
}

export function permissionOf(operation: Operation): Permission {
  return operation.op === 'readCollection' || operation.op === 'changeCollection'
    ? OF_COLLECTION_COMMAND.get(operation.command)!
    : OF_OPERATION[operation.op];
}

/** A command that also sets the key's expiry needs the permission for that too. */
export function secondPermissionOf(operation: Operation): Permission | undefined {
  const mayExpire = operation.op === 'changeCollection' || operation.op === 'incrementExpiring';
  return mayExpire && operation.expiry !== undefined ? OF_OPERATION.expire : undefined;
}

/** Operations with the same command share one permission. */
function permissionsOf(
  operations: Readonly<Record<SimpleOperationName, OperationFacts>>,
): Readonly<Record<SimpleOperationName, Permission>> {
  const byName = new Map<string, Permission>();
  const entries = Object.entries(operations).map(([op, { command, access }]) => {
    const own = [access === 'read' ? 'read' : 'write', command.category, command.isFast ? 'fast' : 'slow'];
    const categories = CATEGORIES.filter((category) => own.includes(category));
    return [op, byName.getOrInsert(command.name, permission(command.name, ...categories))];
  });
  return Object.fromEntries(entries);
}
