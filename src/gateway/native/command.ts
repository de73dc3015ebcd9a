/** Commands on collections in the native protocol: the handlers of COMMAND and BLOCK, and the operation `command`. */
import { definite, overloadedError } from '../../base/errors.ts';
import type { Blocked } from '../../features/notify/blocking/waiter.ts';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { CollectionCommand } from '../../ops/collections/command.ts';
import { requireArity } from '../../ops/collections/operations.ts';
import { expiryField } from '../../ops/fields.ts';
import { permissionOfCommand } from '../../service/access/permission.ts';
import type { CommandOperation } from '../../service/execution/collections.ts';
import {
  COLLECTION_PROGRAM,
  type CollectionTransaction,
  collectionTransaction,
} from '../../service/programs/collection-transaction.ts';
import { programOf } from '../../service/programs/encoding.ts';
import { authorizeStep } from '../../service/programs/transaction-steps.ts';
import type { ReplyStream } from '../../service/reads/reply-stream.ts';
import type { ReadResult, ReplyStreams } from '../../service/reads/reply-streams.ts';
import type { Body } from '../../wire/body.ts';
import { type ReplyOf, type RequestOf, readStep } from '../../wire/requests/client-rpc.ts';
import { type COMMAND_CALL, COMMAND_OPERATION, type COMMAND_RPC } from '../../wire/requests/commands.ts';
import { INVALID_QUORUM } from '../../wire/requests/fields.ts';
import { INVALID_KEY } from '../../wire/requests/transact.ts';
import type { Infer } from '../../wire/schema.ts';
import type { GatewayHost } from '../host.ts';
import type { NativeCall } from './call.ts';
import { openSession } from './hosted.ts';
import {
  findOnKeys,
  needsRedisGateway,
  notOnKeys,
  REPLY_BYTES_MAX,
  runRedisCommand,
} from './redis-command.ts';

const REPLY_LIMIT = { replyBytesMax: REPLY_BYTES_MAX };
const SORTED = { isSorted: true };
/** The commands whose replies can list a whole hash or set in an order of Redis's own. */
const LISTING_COMMANDS: ReadonlySet<string> = new Set([
  ...['hgetall', 'hkeys', 'hvals', 'hrandfield', 'hscan'],
  ...['smembers', 'srandmember', 'spop', 'sscan', 'sinter', 'sunion', 'sdiff', 'zrandmember'],
]);
const RESP3 = 3;
const NAME_SHOWN_MAX = 64;

type Call = Infer<typeof COMMAND_CALL>;

/** @param mayStream a long reply may come in pieces. */
export async function command(
  { host, store, context }: NativeCall,
  request: RequestOf<typeof COMMAND_RPC>,
  mayStream: boolean,
): Promise<ReplyOf<typeof COMMAND_RPC>> {
  const { args, r = 0, budget: timeoutMs = 0 } = request;
  if (needsRedisGateway(request.command)) {
    if (r === null) throw definite('BAD_REQUEST', INVALID_QUORUM);
    const session = openSession({ host, store, context }, request.db ?? 0);
    return { reply: (await runRedisCommand(session, request, { r, timeoutMs })).reply };
  }
  const definition = definitionOf(request);
  const denial = store.access.commandProblem(permissionOfCommand(definition));
  if (denial !== undefined) throw denial;
  requireArity(definition, args.length);
  if (definition.keys === undefined) {
    if (r === null) throw definite('BAD_REQUEST', INVALID_QUORUM);
    const streams = mayStream ? host.service.reads.streams : undefined;
    const operation = operationOf(host, definition, { ...request, args: args.slice(1) }, streams?.pieceBytes);
    if (definition.access === 'read' && !host.service.admission.admitCommand(context.terms))
      throw overloadedError();
    const options = { context, r, timeoutMs };
    const { reply, stream }: ReadResult = (await store.execute(args[0]!, operation, options)).result;
    return stream === undefined ? { reply } : firstPiece(streams!, stream, { store, context });
  }
  const transaction = commandTransaction(host, request);
  authorizeStep(store, { command: transaction });
  const program = programOf(store, COLLECTION_PROGRAM, () => transaction.input, context.database);
  const outcome = await store.transact({ ...transaction, program, timeoutMs }, context);
  if (!outcome.isCommitted) throw new Error('a transaction without watched keys was not committed');
  return { reply: outcome.result };
}

async function firstPiece(
  streams: ReplyStreams,
  stream: ReplyStream,
  { store, context }: Omit<NativeCall, 'host'>,
): Promise<ReplyOf<typeof COMMAND_RPC>> {
  try {
    const reply = await stream.next(context.terms);
    return stream.isComplete
      ? { reply }
      : { reply, transfer: streams.keep(stream, store.access.principal.name) };
  } catch (error) {
    stream.close();
    throw error;
  }
}

/** @returns undefined if the command does not wait with these arguments. @throws KvError */
export function block({ host, store, context }: NativeCall, call: Call): Blocked | undefined {
  const request = { protocol: RESP3, ...REPLY_LIMIT, command: definitionOf(call), args: call.args } as const;
  return host.notify.block(store, request, context);
}

/** For a CHANGE or a step of TRANSACT, whose key is not among the arguments. @throws KvError */
export function commandOperation(host: GatewayHost, body: Body, nowMs: number): CommandOperation {
  const call = readStep(COMMAND_OPERATION, body);
  const definition = definitionOf(call);
  if (definition.keys !== undefined)
    throw definite(
      'BAD_REQUEST',
      `${definition.name.toUpperCase()} can have several keys, so send it as a COMMAND`,
    );
  const operation = operationOf(host, definition, call);
  const expiry = definition.access === 'read' ? undefined : expiryField(body, nowMs);
  return { ...operation, seed: call.seed ?? operation.seed, expiry };
}

/** For a command that can have several keys, which are among its arguments. @throws KvError */
export function commandTransaction({ service }: GatewayHost, call: Call): CollectionTransaction {
  const [definition, { args }] = [definitionOf(call), call];
  requireArity(definition, args.length);
  if (definition.keys === undefined) throw definite('BAD_REQUEST', INVALID_KEY);
  return collectionTransaction(definition, args, {
    ...service.collections.settingsFor(definition),
    protocol: RESP3,
    ...REPLY_LIMIT,
    ...orderOf(definition, call),
  });
}

function operationOf(
  { service }: GatewayHost,
  definition: CollectionCommand,
  call: Call,
  pieceBytes?: number,
): CommandOperation {
  const operation = service.collections.commandOperation(definition, call.args, RESP3, pieceBytes);
  return { ...operation, ...REPLY_LIMIT, ...orderOf(definition, call) };
}

/** The library's typed methods return fields and members sorted by their bytes. */
function orderOf({ name }: CollectionCommand, { redisOrder }: Call): typeof SORTED | undefined {
  return redisOrder || !LISTING_COMMANDS.has(name) ? undefined : SORTED;
}

function definitionOf({ command, args }: Call): CollectionCommand {
  const name = command.slice(0, NAME_SHOWN_MAX);
  const definition = COLLECTION_COMMANDS.get(name.toLowerCase());
  if (definition !== undefined) return definition;
  if (findOnKeys({ command, args }) === undefined) throw notOnKeys(name);
  const known = 'the commands on hashes, sets, sorted sets, lists and streams';
  throw definite('BAD_REQUEST', `${JSON.stringify(name)} is not one of ${known}`);
}
