/**
 * Runs the commands on keys that only the Redis gateway defines, such as PFADD and RENAME, for a native client: as a COMMAND, as a CHANGE
 * with a request id, or as a step of a TRANSACT. Their arguments have user keys, because some of them derive further keys.
 *
 * The store's errors reach the client as they are, and not as Redis's texts, because its retries depend on their codes.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { storedKey } from '../../base/databases.ts';
import { definite, indefinite, type KvError, messageOf } from '../../base/errors.ts';
import { FRAME_BYTES_MAX } from '../../base/limits.ts';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { Operation, ResultOf } from '../../ops/table.ts';
import type { Executed } from '../../service/execution/executor.ts';
import type { GatewayCommand } from '../../service/programs/transaction-steps.ts';
import type { ServiceSession } from '../../service/session.ts';
import { ReplyReader } from '../../wire/resp/reply-reader.ts';
import { RequestArguments } from '../../wire/resp/request-parser.ts';
import { keywordAt } from '../redis/arguments.ts';
import { refusalOf } from '../redis/catalog/authorization.ts';
import {
  destinationIndex,
  isOneOperation,
  isOnKeys,
  keyIndexes,
  takesArguments,
} from '../redis/catalog/command.ts';
import { COMMANDS } from '../redis/commands/all.ts';
import { errorOfText, wrongArguments } from '../redis/errors.ts';
import { BufferedExchange, type BufferedReply } from '../redis/execution/buffered-exchange.ts';
import type {
  CommandContext,
  RunnableCommand,
  Session,
  ViewRequest,
} from '../redis/execution/command-context.ts';
import { OperationRunner } from '../redis/execution/operation-runner.ts';
import { runOnView } from '../redis/execution/view-runner.ts';
import type { Reply } from '../redis/replies.ts';
import { errorTextIn, scriptError } from './eval.ts';

/** Leaves room in the frame for the other fields of the reply. */
export const REPLY_BYTES_MAX = FRAME_BYTES_MAX - 1024;
const NAME_SHOWN_MAX = 64;
const RESP3 = 3;

export interface RedisCall {
  readonly command: string;
  /** Those after the name. */
  readonly args: readonly Uint8Array[];
}

type ExecuteOptions = NonNullable<Parameters<ServiceSession['execute']>[2]>;

/** Whether the name is none of a command on collections, which the native protocol runs without the Redis gateway. */
export function needsRedisGateway(name: unknown): boolean {
  return typeof name === 'string' && !COLLECTION_COMMANDS.has(name.slice(0, NAME_SHOWN_MAX).toLowerCase());
}

/** Undefined unless it is a command on keys. The call need not be valid. */
export function findOnKeys(
  call: RedisCall,
): { command: RunnableCommand; args: RequestArguments } | undefined {
  const args = RequestArguments.of([latin1Bytes(call.command.slice(0, NAME_SHOWN_MAX)), ...call.args]);
  const command = COMMANDS.resolve(args, 0);
  return command !== undefined && isOnKeys(command) ? { command, args } : undefined;
}

export function notOnKeys(name: string): KvError {
  const advice = "use the client's own methods, or a Redis connection";
  return definite(
    'BAD_REQUEST',
    `${JSON.stringify(name.slice(0, NAME_SHOWN_MAX))} is not a command on keys; ${advice}`,
  );
}

/**
 * @param options apply to the command's operations. Those of a CHANGE have the field `identity`, and then there must be only one.
 * @returns the reply in RESP3, and the outcome of the last operation, if there was one.
 * @throws KvError
 */
export async function runRedisCommand(
  session: Session,
  call: RedisCall,
  options: ExecuteOptions,
): Promise<{ reply: Uint8Array; executed: Executed | undefined }> {
  let { command, args } = authorized(session, call);
  if ('identity' in options && !isOneOperation(command))
    throw definite(
      'BAD_REQUEST',
      `${command.name.toUpperCase()} is no write to one key, so send it as a COMMAND`,
    );
  if (command.prepare !== undefined) {
    const begin = await command.prepare({ session }, args);
    if (begin.errorText !== undefined) throw errorOfText(begin.errorText);
    command = { ...command, begin };
  }
  const runner = new NativeRunner(session, options);
  const { promise, resolve, reject } = Promise.withResolvers<BufferedReply>();
  new BufferedExchange(command, RESP3, resolve, reject).run(session, runner, args, undefined);
  return { reply: checkedReply(command, await promise), executed: runner.executed };
}

/** A step of a TRANSACT. If the command fails, the transaction does. @throws KvError */
export function redisStep(session: Session, call: RedisCall): GatewayCommand {
  const { command, args } = authorized(session, call);
  const { database } = session.store;
  if (mayUseOtherKeys(command, args))
    throw definite(
      'BAD_REQUEST',
      `this ${command.name.toUpperCase()} may use keys that a transaction cannot track; run it outside the transaction`,
    );
  return {
    keys: keyIndexes(command, args).map((i) => storedKey(database, args.copy(i))),
    isReadOnly: isRead(command),
    run(view) {
      const { bytes, hasFailed } = view.inDatabase(database, () =>
        runOnView(session, view, command, args, RESP3, {}),
      );
      if (hasFailed) throw errorOfText(errorTextIn(bytes));
      return bytes;
    },
  };
}

function authorized(
  { store }: Session,
  call: RedisCall,
): { command: RunnableCommand; args: RequestArguments } {
  const found = findOnKeys(call);
  if (found === undefined) throw notOnKeys(call.command);
  const { command, args } = found;
  const refusal = takesArguments(command, args.count)
    ? refusalOf(store.access, command, args, store.database)
    : wrongArguments(command.fullName);
  if (refusal !== undefined) throw errorOfText(refusal);
  return found;
}

/** The library buffers writes and validates reads by key, and takes a step's keys from fixed positions in its own database. */
function mayUseOtherKeys({ name, group, keys }: RunnableCommand, args: RequestArguments): boolean {
  if (group === 'scripting' || name === 'move' || destinationIndex(keys!, args) !== undefined) return true;
  const options = Array.from({ length: args.count }, (_, i) => i).slice(keys!.last + 1);
  if (name === 'copy') return options.some((i) => keywordAt(args, i) === 'DB');
  return name.startsWith('sort') && options.some((i) => args.text(i).includes('*'));
}

function isRead({ flags }: RunnableCommand): boolean {
  return flags.includes('readonly');
}

function checkedReply(command: RunnableCommand, { bytes, hasFailed }: BufferedReply): Uint8Array {
  const isScript = command.group === 'scripting';
  // A script keeps the writes before its error, and may return any text.
  if (isScript && (hasFailed || bytes[0] === '-'.charCodeAt(0))) throw scriptError(bytes, isRead(command));
  if (hasFailed) throw errorOfText(errorTextIn(bytes));
  const afterRun = isRead(command) ? definite : indefinite;
  if (bytes.length > REPLY_BYTES_MAX)
    throw afterRun('TOO_LARGE', `the command has run, but its reply exceeds ${REPLY_BYTES_MAX} bytes`);
  try {
    // The library closes its connection at a reply that it cannot read, such as `{ big_number = 'x' }`.
    if (isScript) new ReplyReader().read(bytes);
  } catch (error) {
    throw afterRun('SCRIPT_FAILED', `the script has run, but its reply is invalid: ${messageOf(error)}`);
  }
  return bytes;
}

/** Gives a command's operations the quorum, the timeout and the id of the native request. */
class NativeRunner extends OperationRunner {
  executed: Executed | undefined;
  readonly #options: ExecuteOptions;

  constructor(session: Session, options: ExecuteOptions) {
    super(session);
    this.#options = options;
  }

  override transact(
    context: CommandContext,
    request: ViewRequest<Reply>,
    args: RequestArguments | undefined,
  ): void {
    const { timeoutMs } = this.#options;
    super.transact(context, timeoutMs ? { ...request, timeoutMs } : request, args);
  }

  protected override async execute<O extends Operation>(
    context: CommandContext,
    key: Uint8Array,
    operation: O,
  ): Promise<Executed<ResultOf<O>>> {
    const options = { ...this.#options, context: context.callContext() };
    const executed = await context.session.store.execute(key, operation, options);
    this.executed = executed as Executed;
    return executed;
  }
}
