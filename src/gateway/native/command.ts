/** Commands on collections in the native protocol: the handlers of COMMAND and BLOCK, and the operation `command`. */
import { definite } from '../../base/errors.js';
import { FRAME_BYTES_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { REPLICAS_MAX } from '../../membership/config/cluster-config.js';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.js';
import type { CollectionCommand } from '../../ops/collections/command.js';
import { requireArity } from '../../ops/collections/operations.js';
import { expiryField, requireInteger } from '../../ops/fields.js';
import { permissionOfCommand } from '../../service/access/permission.js';
import type { Blocked } from '../../service/blocking/waiter.js';
import {
  COLLECTION_PROGRAM,
  type CollectionTransaction,
  collectionTransaction,
} from '../../service/collection-transaction.js';
import type { CommandOperation } from '../../service/collections.js';
import { programOf } from '../../service/programs/encoding.js';
import type { ServiceSession } from '../../service/session.js';
import { authorizeStep } from '../../service/transaction-steps.js';
import { arrayField, type Body, integerField, stringField } from '../../wire/body.js';
import type { GatewayHost } from '../host.js';

/** Leaves room in the frame for the other fields of the reply. */
const REPLY_LIMIT = { replyBytesMax: FRAME_BYTES_MAX - 1024 };
const RESP3 = 3;
const SEED_MAX = 0xffffffff;
const NAME_SHOWN_MAX = 64;

export async function command(host: GatewayHost, store: ServiceSession, body: Body): Promise<Body> {
  const [definition, args] = commandIn(body);
  const denial = store.access.commandProblem(permissionOfCommand(definition));
  if (denial !== undefined) throw denial;
  requireArity(definition, args.length);
  const timeoutMs = integerField(body, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
  if (definition.keys === undefined) {
    const r = body.r === undefined ? 0 : integerField(body, 'r', 0, REPLICAS_MAX);
    if (r === undefined) throw definite('BAD_REQUEST', `r must be from 0 to ${REPLICAS_MAX}`);
    const operation = operationOf(host, definition, args.slice(1));
    return { reply: (await store.execute(args[0]!, operation, { r, timeoutMs })).result.reply };
  }
  const transaction = commandTransaction(host, body);
  authorizeStep(store, { command: transaction });
  const program = programOf(store, COLLECTION_PROGRAM, () => transaction.input);
  const outcome = await store.transact({ ...transaction, program, timeoutMs });
  if (!outcome.isCommitted) throw new Error('a transaction without watched keys was not committed');
  return { reply: outcome.result };
}

/** @returns undefined if the command does not wait with these arguments. @throws KvError */
export function block(store: ServiceSession, body: Body): Blocked | undefined {
  return store.block(...commandIn(body), { protocol: RESP3, ...REPLY_LIMIT });
}

/** For a CHANGE or a step of TRANSACT, whose key is not among the arguments. @throws KvError */
export function commandOperation(host: GatewayHost, body: Body, nowMs: number): CommandOperation {
  const [definition, args] = commandIn(body);
  if (definition.keys !== undefined)
    throw definite(
      'BAD_REQUEST',
      `${definition.name.toUpperCase()} can have several keys, so send it as a COMMAND`,
    );
  const operation = operationOf(host, definition, args);
  const seed = body.seed === undefined ? operation.seed : requireInteger(body, 'seed', 0, SEED_MAX);
  const expiry = definition.access === 'read' ? undefined : expiryField(body, nowMs);
  return { ...operation, seed, expiry };
}

/** For a command that can have several keys, which are among its arguments. @throws KvError */
export function commandTransaction({ service }: GatewayHost, body: Body): CollectionTransaction {
  const [definition, args] = commandIn(body);
  requireArity(definition, args.length);
  if (definition.keys === undefined) throw definite('BAD_REQUEST', 'a key must be bytes');
  return collectionTransaction(definition, args, {
    ...service.collections.settingsFor(definition),
    protocol: RESP3,
    ...REPLY_LIMIT,
  });
}

function operationOf(
  { service }: GatewayHost,
  definition: CollectionCommand,
  args: readonly Uint8Array[],
): CommandOperation {
  return { ...service.collections.commandOperation(definition, args, RESP3), ...REPLY_LIMIT };
}

function commandIn(body: Body): [CollectionCommand, readonly Uint8Array[]] {
  const [name, args] = [
    stringField(body, 'command')?.slice(0, NAME_SHOWN_MAX) ?? '',
    arrayField(body, 'args'),
  ];
  const definition = COLLECTION_COMMANDS.get(name.toLowerCase());
  if (definition === undefined) {
    const known = 'the commands on hashes, sets, sorted sets, lists and streams';
    throw definite('BAD_REQUEST', `${JSON.stringify(name)} is not one of ${known}`);
  }
  if (!args?.every((arg) => arg instanceof Uint8Array))
    throw definite('BAD_REQUEST', 'args must be an array of bytes');
  return [definition, args];
}
