/**
 * The handler of EVAL. The script runs in a Redis session without a connection, on the native connection's account.
 *
 * The store's errors never pass through a Redis reply. A script can return any error text after it has written, and a
 * client that took the text for a transient error would run the script twice.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { storedKey } from '../../base/databases.ts';
import { definite, KvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { READ, READ_WRITE } from '../../service/access/key-access.ts';
import type { CallContext } from '../../service/call-context.ts';
import type { ServiceSession } from '../../service/session.ts';
import { isStopped } from '../../transactions/long/allowance.ts';
import type { TransactionView } from '../../transactions/view.ts';
import type { ReplyOf, RequestOf } from '../../wire/requests/client-rpc.ts';
import type { EVAL_RPC } from '../../wire/requests/commands.ts';
import { RequestArguments } from '../../wire/resp/request-parser.ts';
import { errorTextOf, ReplyError } from '../redis/errors.ts';
import type { RunnableCommand, Session, ViewRequest } from '../redis/execution/command-context.ts';
import { transactCounted } from '../redis/execution/counted-transaction.ts';
import { scriptProgram } from '../redis/execution/list-program.ts';
import { limitedReply, scriptRequest } from '../redis/execution/script-request.ts';
import { bytesOfReply, errorReply, type Reply } from '../redis/replies.ts';
import { MissingScript } from '../redis/scripts/scripts.ts';
import type { NativeCall } from './call.ts';
import { openSession } from './hosted.ts';

export type EvalRequest = RequestOf<typeof EVAL_RPC>;
export type EvalReply = ReplyOf<typeof EVAL_RPC>;

interface Prepared {
  readonly transaction: ViewRequest<Reply>;
  readonly command: RunnableCommand;
  readonly words: RequestArguments;
  /** Set if the client has sent the source. */
  readonly newSha: string | undefined;
}

const ERROR_BYTES_MAX = 1024;
const ERROR_MARK = '-'.charCodeAt(0);
const decoder = new TextDecoder();

export async function evaluate(call: NativeCall, request: EvalRequest): Promise<EvalReply> {
  const session = openSession(call, request.db ?? 0);
  try {
    return await run(session, request, session.store.context());
  } catch (error) {
    if (!(error instanceof ReplyError || (error instanceof KvError && isStopped(error)))) throw error;
    if (error instanceof MissingScript) return { missing: true };
    throw scriptError(bytesOfReply(errorReply(errorTextOf(error)), 3), true);
  }
}

/**
 * Runs writing scripts in one transaction, in their order. It has no program, so it fails instead of moving to the worker or another node.
 * @returns the reply or the error of each; undefined if they cannot share a transaction.
 * @throws ReplyError or KvError, as for one script.
 */
export async function evaluateTogether(
  call: NativeCall,
  requests: readonly EvalRequest[],
): Promise<(EvalReply | KvError)[] | undefined> {
  const database = requests[0]!.db ?? 0;
  if (requests.some(({ db = 0 }) => db !== database)) return undefined;
  const session = openSession(call, database);
  const scripts: Prepared[] = [];
  for (const request of requests) scripts.push(await prepare(session, request));
  if (scripts.some(({ transaction }) => transaction.isReadOnly)) return undefined;
  const together = {
    keys: scripts.flatMap(({ transaction }) => transaction.keys),
    run: (view: TransactionView) => scripts.map(({ transaction }) => transaction.run(view)),
    timeoutMs: Math.min(...requests.map(({ budget }) => budget || REQUEST_TIMEOUT_MS_MAX)),
    staysSmall: true,
  };
  const replies = (await transactCounted(session, together, session.store.context()))!;
  return replies.map((reply, i) => outcomeOf(scripts[i]!, reply));
}

/** @throws ReplyError if the script is missing, does not compile or is stopped. It has then written nothing. */
async function run(session: Session, request: EvalRequest, context: CallContext): Promise<EvalReply> {
  const prepared = await prepare(session, request);
  const { transaction, command, words } = prepared;
  const { database } = context;
  const program = scriptProgram({ session, command, database }, words, transaction.script!, VALUE_BYTES_MAX);
  const timeoutMs = request.budget ?? 0;
  const reply = await transactCounted(session, { ...transaction, program, timeoutMs }, context);
  const outcome = outcomeOf(prepared, reply!);
  if (outcome instanceof KvError) throw outcome;
  return outcome;
}

async function prepare(session: Session, request: EvalRequest): Promise<Prepared> {
  const { source, sha, keys, args: argv, readOnly = false } = request;
  if ((source === undefined) === (sha === undefined))
    throw definite('BAD_REQUEST', 'malformed EVAL request: it takes either source or sha');
  const { scripts } = session.host;
  const words = redisWords(request);
  const command = session.commands.resolve(words, 0)!;
  authorize(session.store, command, request);
  const script = await (source === undefined ? scripts.fromSha(sha!) : scripts.fromSource(source));
  const unbounded = scriptRequest(session, script, { keys, argv, isReadOnly: readOnly });
  const transaction = {
    ...unbounded,
    run: (view: TransactionView) => limitedReply(unbounded.run(view), view, 3, VALUE_BYTES_MAX),
  };
  return { transaction, command, words, newSha: sha === undefined ? script.sha : undefined };
}

function outcomeOf({ transaction, newSha }: Prepared, result: Reply): EvalReply | KvError {
  const reply = bytesOfReply(result, 3);
  return reply[0] === ERROR_MARK
    ? scriptError(reply, transaction.isReadOnly === true)
    : { reply, sha: newSha };
}

/** The equivalent Redis request, which is what another node runs if the keys are contended. */
function redisWords({ source, sha, keys, args, readOnly }: EvalRequest): RequestArguments {
  const name = `${source === undefined ? 'evalsha' : 'eval'}${readOnly ? '_ro' : ''}`;
  return RequestArguments.of([
    latin1Bytes(name),
    source ?? latin1Bytes(sha!),
    latin1Bytes(String(keys.length)),
    ...keys,
    ...args,
  ]);
}

function authorize(
  { access, database }: ServiceSession,
  command: RunnableCommand,
  { keys, readOnly }: EvalRequest,
): void {
  let denial = access.commandProblem(command.permission);
  for (const key of keys)
    denial ??= access.keyProblem(readOnly ? READ : READ_WRITE, storedKey(database, key));
  if (denial !== undefined) throw denial;
}

export function scriptError(reply: Uint8Array, isDefinite: boolean): KvError {
  return new KvError('SCRIPT_FAILED', errorTextIn(reply), { definite: isDefinite });
}

export function errorTextIn(reply: Uint8Array): string {
  return decoder.decode(reply.subarray(1, ERROR_BYTES_MAX)).trimEnd();
}
