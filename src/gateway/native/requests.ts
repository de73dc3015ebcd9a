/** The handlers of the client RPCs, which `wire/requests/` declares. Each calls the service and returns the reply. */

import { copyBytes, latin1 } from '../../base/bytes.ts';
import { databaseOf, userKey } from '../../base/databases.ts';
import { definite } from '../../base/errors.ts';
import { isPartCursor } from '../../features/backup/take/backup-trees.ts';
import { isCursor } from '../../features/listing/scan/cursor.ts';
import type { RequestTrace } from '../../features/load/request-trace.ts';
import { isChangeRequest, unknownOperation } from '../../ops/table.ts';
import type { ClientClaims } from '../../service/client-claims.ts';
import { pathOf, replyOf } from '../../service/execution/executor.ts';
import { type Body, frameBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import {
  BACKUP,
  CHANGE,
  CHANGE_CLUSTER,
  PARTS,
  RESTORE,
  TRANSACT,
  typeName,
} from '../../wire/message-type.ts';
import { BACKUP_FLAGS } from '../../wire/previous-release.ts';
import {
  EVENTS_RPC,
  type LIMITS_RPC,
  LOG_LEVEL_RPC,
  OWNERS_RPC,
  REPAIR_RPC,
  RING_RPC,
  STATUS_RPC,
  TOP_RPC,
} from '../../wire/requests/admin.ts';
import { BACKUP_RPC } from '../../wire/requests/backup.ts';
import { CHANGE_RPC } from '../../wire/requests/change.ts';
import {
  type ClientRequest,
  type ClientRpc,
  type ReplyOf,
  type RequestOf,
  readClientRequest,
  readStep,
} from '../../wire/requests/client-rpc.ts';
import { COMMAND_CALL, COMMAND_RPC, EVAL_RPC } from '../../wire/requests/commands.ts';
import { LIST_RPC, SCAN_RPC } from '../../wire/requests/list.ts';
import { POST_RPC } from '../../wire/requests/messaging.ts';
import { SPACE_RPC } from '../../wire/requests/space.ts';
import type { RedisHost } from '../redis/host.ts';
import type { NativeCall } from './call.ts';
import { command } from './command.ts';
import { openSession } from './hosted.ts';
import { list } from './list.ts';
import { longWrite, needsTransaction, whenToGiveUp } from './long-writes.ts';
import { operationFrom } from './operations.ts';
import { publish } from './publish.ts';
import { needsRedisGateway, runRedisCommand } from './redis-command.ts';
import { traceBody } from './request-trace.ts';
import { type PlaceInRound, placeIn, type Rounds } from './rounds.ts';
import { scan } from './scan.ts';
import type { ScriptLines } from './script-lines.ts';
import { transact } from './transact.ts';

export interface NativeRequest extends NativeCall {
  readonly host: RedisHost;
  readonly claims: ClientClaims;
  readonly rounds: Rounds;
  readonly scriptLines: ScriptLines;
  /** Valid only until the handler first awaits. */
  readonly frame: Frame;
  /** Filled in when the handler reads the body. */
  readonly trace: RequestTrace;
  /** What a wait for admission has left of the `budget` in the body. */
  readonly budgetMs?: number | undefined;
  /** The client's HELLO has `fieldOrder`. */
  readonly knowsOrder: boolean;
}

/** Results up to this size are stored for deduplicating retries. */
const RESULT_BYTES_MAX = 1024;

type Handler = (request: NativeRequest) => Promise<Body>;

/** By message type. Handlers throw or reject with a KvError. */
export const NATIVE_REQUESTS: ReadonlyMap<number, Handler> = new Map([
  serve(EVAL_RPC, (request, call) => call.scriptLines.run(call, request)),
  serve(POST_RPC, (request, { host, store }) => publish(host, store, request)),
  serve(COMMAND_RPC, (request, call) => command(call, request, true)),
  serve(SCAN_RPC, (request, call) => scan(call, request, call.knowsOrder)),
  serve(LIST_RPC, (request, call) => list(call, request, call.knowsOrder)),
  serve(SPACE_RPC, (request, { host, store }) => host.listing.of(store).space(request)),
  serve(OWNERS_RPC, (_request, { store, frame }) => store.owners(copyBytes(frame.key()))),
  serve(RING_RPC, ring),
  serve(STATUS_RPC, status),
  serve(EVENTS_RPC, (request, { store }) => store.events(request)),
  serve(TOP_RPC, (request, { host, store }) => host.load.top(store, request)),
  serve(REPAIR_RPC, ({ slot, acceptLoss }, { store }) => store.admin().repair(slot, acceptLoss)),
  serve(LOG_LEVEL_RPC, ({ level }, { store }) => store.admin().logLevel(level)),
  // These read their own requests, because the body selects the declaration, or the access check comes first.
  [CHANGE, change],
  [TRANSACT, async (call) => transact(call, call.claims, tracedBody(call))],
  [BACKUP, backup],
  [RESTORE, async ({ host, store, frame }) => host.backup.restoresOf(store.access).run(bodyOf(frame))],
  [PARTS, async (call) => call.store.transfer(copyBytes(call.frame.key()), tracedBody(call), call.context)],
  [CHANGE_CLUSTER, async ({ store, frame }) => store.admin().changeCluster(bodyOf(frame))],
]);

/** @param run gets only valid requests. */
function serve<Q, R>(
  rpc: ClientRpc<Q, R>,
  run: (request: Q, call: NativeRequest) => Promise<NoInfer<R>>,
): [number, Handler] {
  return [rpc.type, async (call) => rpc.reply.write(await run(tracedRequest(call, rpc), call)) as Body];
}

/** @throws KvError `BAD_REQUEST` */
export function requestIn<Q>(frame: Frame, declaration: ClientRequest<Q>): Q {
  return readClientRequest(declaration, frameBody(frame));
}

/** @throws KvError `BAD_REQUEST` */
export function bodyOf(frame: Frame): Body {
  const body = frameBody(frame);
  if (body === undefined) throw definite('BAD_REQUEST', `malformed ${typeName(frame.type)} request`);
  return body;
}

/** {@link requestIn}, which also traces the request. */
export function tracedRequest<Q>(
  { host, frame, trace, budgetMs }: Pick<NativeRequest, 'host' | 'frame' | 'trace' | 'budgetMs'>,
  declaration: ClientRequest<Q>,
): Q {
  const body = frameBody(frame);
  if (body !== undefined) traceBody(trace, host, frame, body);
  return readClientRequest(declaration, body && withBudget(body, budgetMs));
}

/** {@link bodyOf}, which also traces the request. */
function tracedBody({ host, frame, trace, budgetMs }: NativeRequest): Body {
  const body = bodyOf(frame);
  traceBody(trace, host, frame, body);
  return withBudget(body, budgetMs);
}

function withBudget(body: Body, budget: number | undefined): Body {
  return budget === undefined ? body : { ...body, budget };
}

async function ring(
  { limits }: RequestOf<typeof RING_RPC>,
  { host, store }: NativeRequest,
): Promise<ReplyOf<typeof RING_RPC> & ReplyOf<typeof LIMITS_RPC>> {
  const reply = await store.ring();
  if (limits !== true) return reply;
  const { hasFieldOrder: fieldOrder, bytesMax: collectionBytesMax } = host.service.collections;
  return {
    ...reply,
    limits: {
      ...BACKUP_FLAGS,
      fieldOrder,
      collectionBytesMax,
      nowMs: Math.floor(host.clock.wallMs()),
    },
  };
}

async function status({ overview }: RequestOf<typeof STATUS_RPC>, { store }: NativeRequest): Promise<Body> {
  const monitor = store.monitor();
  return overview === undefined ? monitor.status() : monitor.overviews.extendedStatus(overview);
}

/** The receipt holds the result of the command's operation, from which a retry builds the same reply. */
async function redisChange(
  call: NativeRequest,
  body: Body,
  options: { readonly timeoutMs: number; readonly identity: Parameters<typeof replyOf>[1] },
): Promise<Body> {
  const [key, { command, args }] = [call.frame.key(), readStep(COMMAND_CALL, body)];
  const session = openSession(call, databaseOf(key));
  try {
    const { reply, executed } = await runRedisCommand(
      session,
      { command, args: [userKey(key), ...args] },
      options,
    );
    return executed === undefined ? { reply } : replyOf({ ...executed, result: { reply } }, options.identity);
  } catch (error) {
    return call.host.service.refusalOf(error);
  }
}

async function change(call: NativeRequest): Promise<Body> {
  const body = tracedBody(call);
  const place = placeIn(call.rounds, body);
  const outcome = runChange(call, body, place);
  return place?.replyAfter(outcome) ?? outcome;
}

async function runChange(call: NativeRequest, body: Body, place: PlaceInRound | undefined): Promise<Body> {
  const { host, store, context, frame } = call;
  const key = frame.key();
  if (body.op !== 'command' && !isChangeRequest(body.op)) throw unknownOperation(body);
  const isRedisCommand = body.op === 'command' && needsRedisGateway(body.command);
  const operation = isRedisCommand ? undefined : operationFrom(host, body);
  // The library of 0.8.0 sends an `id` on a connection that has brought it no clock. No node deduplicates by that field, so a
  // retry would take effect twice. The refusal's clock makes the library switch to request ids.
  if (body.id !== undefined) return host.service.refusal();
  const { budget = 0, request, redirect, long } = readClientRequest(CHANGE_RPC, body);
  const mayRedirect = redirect === true && request?.isRetry === false;
  const identity = request && { request, mayRedirect, place, answerBytesMax: RESULT_BYTES_MAX };
  if (operation === undefined) return redisChange(call, body, { timeoutMs: budget, identity });
  const isCommandWrite = operation.op === 'changeCollection';
  if (isCommandWrite && long === true && request === undefined)
    return longWrite(call, { key: copyBytes(key), operation }, budget);
  const isRead = pathOf(operation, identity) === 'queued read';
  if (isRead) store.requireQueuedRead(key);
  const options = {
    context,
    timeoutMs: budget,
    wantsVersion: operation.op === 'set' || operation.op === 'setCollection' || operation.op === 'setLeased',
    identity,
    givesUp: isRead ? 'early' : isCommandWrite ? whenToGiveUp(context, operation) : undefined,
  } as const;
  try {
    return replyOf(await store.execute(key, operation, options), identity);
  } catch (error) {
    if ((isRead || isCommandWrite) && needsTransaction(error, request?.isRetry === true))
      return { tooLong: true };
    return host.service.refusalOf(error);
  }
}

async function backup({ host, store, context, frame }: NativeRequest): Promise<Body> {
  const [backups, request] = [host.backup.backupsOf(store.access), requestIn(frame, BACKUP_RPC)];
  switch (request.op) {
    case 'begin':
      return backups.begin(request.fieldOrder === true, request.follower);
    case 'page': {
      const { cursor } = request;
      if (cursor !== undefined && !isPartCursor(cursor) && !isCursor(cursor))
        throw definite('BAD_REQUEST', 'invalid cursor');
      return backups.page(request.backup, context.terms, cursor);
    }
    case 'increment':
      return backups.increment(request.follower, request.since, request.isDue === true);
    case 'changes':
      return backups.changes(request.backup, context.terms);
    case 'treePages': {
      const refs = request.refs.map((ref) => ({ ...ref, name: latin1(ref.name) }));
      return backups.treePages(request.backup, copyBytes(request.key), refs);
    }
    case 'keep':
      return backups.keep(request.backup);
    case 'end':
      return backups.end(request.backup, request.isComplete === true, request.moment);
  }
}
