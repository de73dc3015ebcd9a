/**
 * The handler of EVAL. The script runs in a Redis session without a connection, on the native connection's account.
 *
 * The store's errors never pass through a Redis reply. A script can return any error text after it has written, and a
 * client that took the text for a transient error would run the script twice.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { storedKey } from '../../base/databases.ts';
import { definite, KvError } from '../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import { READ, READ_WRITE } from '../../service/access/key-access.ts';
import type { CallContext } from '../../service/call-context.ts';
import type { ServiceSession } from '../../service/session.ts';
import { isStopped } from '../../transactions/long/allowance.ts';
import type { TransactionView } from '../../transactions/view.ts';
import type { ReplyOf, RequestOf } from '../../wire/requests/client-rpc.ts';
import type { EVAL_RPC } from '../../wire/requests/commands.ts';
import { RequestArguments } from '../../wire/resp/request-parser.ts';
import { errorTextOf, ReplyError } from '../redis/errors.ts';
import type { RunnableCommand, Session } from '../redis/execution/command-context.ts';
import { transactCounted } from '../redis/execution/counted-transaction.ts';
import { scriptProgram } from '../redis/execution/list-program.ts';
import { limitedReply, scriptRequest } from '../redis/execution/script-request.ts';
import { bytesOfReply, errorReply } from '../redis/replies.ts';
import { MissingScript } from '../redis/scripts/scripts.ts';
import type { NativeCall } from './call.ts';
import { openSession } from './hosted.ts';

type EvalRequest = RequestOf<typeof EVAL_RPC>;
type EvalReply = ReplyOf<typeof EVAL_RPC>;

const ERROR_BYTES_MAX = 1024;
const ERROR_MARK = '-'.charCodeAt(0);
const decoder = new TextDecoder();

export async function evaluate(call: NativeCall, request: EvalRequest): Promise<EvalReply> {
  if ((request.source === undefined) === (request.sha === undefined))
    throw definite('BAD_REQUEST', 'malformed EVAL request: it takes either source or sha');
  const session = openSession(call, request.db ?? 0);
  try {
    return await run(session, request, session.store.context());
  } catch (error) {
    if (!(error instanceof ReplyError || (error instanceof KvError && isStopped(error)))) throw error;
    if (error instanceof MissingScript) return { missing: true };
    throw scriptError(bytesOfReply(errorReply(errorTextOf(error)), 3), true);
  }
}

/** @throws ReplyError if the script is missing, does not compile or is stopped. It has then written nothing. */
async function run(session: Session, request: EvalRequest, context: CallContext): Promise<EvalReply> {
  const { source, sha, keys, args: argv, readOnly = false, budget = 0 } = request;
  const { scripts } = session.host;
  const { database } = context;
  const words = redisWords(request);
  const command = session.commands.resolve(words, 0)!;
  authorize(session.store, command, request);
  const script = await (source === undefined ? scripts.fromSha(sha!) : scripts.fromSource(source));
  const transaction = scriptRequest(session, script, { keys, argv, isReadOnly: readOnly });
  const isReadOnly = transaction.isReadOnly === true;
  const program = scriptProgram({ session, command, database }, words, transaction.script!, VALUE_BYTES_MAX);
  const bounded = {
    ...transaction,
    run: (view: TransactionView) => limitedReply(transaction.run(view), view, 3, VALUE_BYTES_MAX),
  };
  const reply = bytesOfReply(
    (await transactCounted(session, { ...bounded, program, timeoutMs: budget }, context))!,
    3,
  );
  if (reply[0] === ERROR_MARK) throw scriptError(reply, isReadOnly);
  return { reply, sha: sha === undefined ? script.sha : undefined };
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
