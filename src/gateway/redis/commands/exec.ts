/**
 * EXEC. The commands on keys take effect together: as one sequence if they are plain commands on one key, which can be
 * forwarded while the key is contended. Otherwise, or if the sequence reaches a limit, they run on the view of a transaction.
 *
 * Commands that read the whole keyspace, such as KEYS, run on the view too. The other commands run once, after the commit.
 * Beside a write or a script, PUBLISH runs on the view, so
 * that its message keeps its place among the script's, and follows the order of commits (`transactions/sharing/publishing.ts`).
 *
 * A limit of the whole transaction discards it before the commit. After the commit, no limit keeps a command from running.
 *
 * Each command runs in the database that the queued SELECTs before it choose, so a transaction can span databases.
 */

import { ARENA_BYTES_MAX } from '../../../base/byte-arena.ts';
import { latin1Bytes } from '../../../base/bytes.ts';
import { KvError, requireKvError } from '../../../base/errors.ts';
import { SCANNED_BYTES_PER_STEP, spend } from '../../../base/work-meter.ts';
import { pairOf } from '../../../ops/keys.ts';
import { SEQUENCE_BYTES_MAX, type Watch } from '../../../ops/sequence.ts';
import { ChargedWork } from '../../../scheduling/charged-work.ts';
import type { MemoryAccount } from '../../../scheduling/memory/account.ts';
import { UNRESERVED_BYTES_MAX } from '../../../scheduling/memory/ledger.ts';
import { SELECT } from '../../../service/access/permission.ts';
import type { CallContext } from '../../../service/call-context.ts';
import { MESSAGE_OVERHEAD_BYTES } from '../../../service/channels.ts';
import type { ServiceSession } from '../../../service/session.ts';
import type { InputSize } from '../../../transactions/request.ts';
import { refusalOf } from '../catalog/authorization.ts';
import { keyIndexes } from '../catalog/command.ts';
import {
  areAllRead,
  COMMAND_BYTES,
  discardedBecause,
  type EndedTransaction,
  type QueuedCommand,
} from '../clients/transaction.ts';
import { databaseAt, storedName } from '../databases.ts';
import { CLOSED, errorText, ReplyError } from '../errors.ts';
import { BufferedExchange, type BufferedReply } from '../execution/buffered-exchange.ts';
import type { CommandContext, Session } from '../execution/command-context.ts';
import { runList } from '../execution/command-list.ts';
import { transactCounted } from '../execution/counted-transaction.ts';
import { KeySequence } from '../execution/key-sequence.ts';
import { KeylessWork } from '../execution/keyless-work.ts';
import { listProgram } from '../execution/list-program.ts';
import { OperationRunner } from '../execution/operation-runner.ts';
import type { Prepared } from '../execution/preparation.ts';
import { RUN_BYTES_MAX } from '../execution/run-messages.ts';
import type { Reply } from '../replies.ts';

/** Redis's reply when a watched key has changed. */
export const CHANGED: Reply = (reply) => reply.nilArray();

/** Besides the bytes, which it copies or hashes. */
const PREPARATION_STEPS = 1000;

type Watches = ReadonlyMap<string, Watch>;

/** A queued command in its database. Its `keys` are stored keys. */
interface PlacedCommand extends QueuedCommand<CommandContext> {
  readonly database: number;
  readonly lendsArguments: boolean;
  /** The error with which its preparatory step has failed, or was refused. It is final. */
  readonly refusal?: string | undefined;
}

/**
 * Executes the queued commands.
 * @throws KvError or ReplyError if the transaction fails as a whole.
 */
export function execute(
  context: CommandContext,
  transaction: EndedTransaction<CommandContext>,
): Promise<Reply> {
  const replies = new Replies(context.session.store.account);
  return executeInto(replies, context, transaction)
    .catch((error: unknown) => {
      throw error instanceof KvError && error.definite && error.code === 'TOO_LARGE'
        ? discarded(error)
        : error;
    })
    .finally(() => replies.release());
}

/** The context of the step that commits, which has stored keys. It needs no reply index, because EXEC runs alone. */
function commitContext({ store }: Session): CallContext {
  return store.context({ database: 0 });
}

/** @param error definite. */
function discarded({ code, message }: KvError): ReplyError {
  return new ReplyError(discardedBecause(errorText(code, message, true)));
}

async function executeInto(
  replies: Replies,
  context: CommandContext,
  { commands: queuedCommands, watched, input }: EndedTransaction<CommandContext>,
): Promise<Reply> {
  const { session } = context;
  const { commands, lastDatabase } = await placed(session, queuedCommands);
  // Otherwise a command that checks membership would fail alone, and clients would not repeat the transaction elsewhere.
  if (commands.some(({ keys }) => keys.length > 0)) session.store.requireMembership();
  const preparing = new ChargedWork(session.host.service.work);
  for (const [i, queued] of commands.entries()) {
    if (queued.command.prepare === undefined) continue;
    commands[i] = await prepared(context, queued);
    preparing.charge(() => spend(PREPARATION_STEPS + queued.args.size / SCANNED_BYTES_PER_STEP));
    if (preparing.pause !== undefined) await preparing.pause;
  }
  const scripts = commands.filter(({ command }) => command.group === 'scripting' && command.needsView).length;
  const writes = commands.some((queued) => queued.command.keys !== undefined && !isRead(queued));
  const publishesOnView = scripts > 0 || (writes && mayPublishOnView(commands));
  const onKeys = commands.filter(
    (queued) =>
      queued.command.keys !== undefined ||
      (publishesOnView && queued.command.order === 'publish') ||
      readsAllKeys(queued),
  );
  if (!areAllRead(watched)) return CHANGED;
  if (commands.some(({ command }) => command.order === 'publish')) requireRoomForMessages(session);

  // A sequence does not report the version that it has read.
  const key = session.tracker?.wantsReads === true ? undefined : onlyKey(onKeys, watched);
  const onView = () => runTransaction(session, onKeys, watched, { ...input, scripts });
  const committed = await (key === undefined
    ? onView()
    : runSequence(session, onKeys, key, watched.get(key), input).catch((error: unknown) => {
        if (!(error instanceof KvError && error.definite && error.code === 'TOO_LARGE')) throw error;
        return onView();
      }));
  if (committed === undefined) return CHANGED;
  for (const [i, queued] of onKeys.entries()) replies.set(queued, committed[i]!);
  await runAfterCommit(session, commands, replies);
  session.store.database = lastDatabase;
  return (reply) => {
    reply.array(commands.length);
    for (const queued of commands) reply.ownedRaw(replies.get(queued)!.bytes);
  };
}

/** Follows the SELECTs. As in Redis, one with an invalid index fails alone. */
async function placed(
  { store, host }: Session,
  queuedCommands: readonly QueuedCommand<CommandContext>[],
): Promise<{ commands: PlacedCommand[]; lastDatabase: number }> {
  let { database } = store;
  const commands: PlacedCommand[] = [];
  await host.service.work.forEachOfMany(queuedCommands, ({ command, name, args, keys: names }) => {
    const keys = database === 0 ? names : names.map((key) => storedName(database, key));
    // A short value would keep a whole shared buffer alive.
    const lendsArguments = args.size > ARENA_BYTES_MAX;
    commands.push({ command, name, args, keys, database, lendsArguments });
    const next = name === 'select' ? databaseAt(args, 1) : undefined;
    if (typeof next === 'number') {
      requireSelectable(store, next);
      database = next;
    }
  });
  return { commands, lastDatabase: database };
}

/** If only the SELECT failed, the commands after it would use the wrong database. */
function requireSelectable(store: ServiceSession, database: number): void {
  const problem = store.access.commandProblem(SELECT) ?? store.databaseProblem(database);
  if (problem !== undefined) throw discarded(problem);
}

function requireRoomForMessages({ host }: Session): void {
  try {
    host.notify.pubsub.requireRoom();
  } catch (error) {
    throw discarded(requireKvError(error));
  }
}

/** The replies that wait for the rest of the transaction's. */
class Replies extends Map<PlacedCommand, BufferedReply> {
  /** Their total size. */
  bytes = 0;
  readonly bytesMax: number;
  readonly #account: MemoryAccount;
  #countedBytes = 0;

  constructor(account: MemoryAccount) {
    super();
    this.#account = account;
    this.bytesMax = Math.min(SEQUENCE_BYTES_MAX, account.arbiter.ledger.requestBytesMax);
  }

  override set(queued: PlacedCommand, reply: BufferedReply): this {
    if (!this.has(queued)) this.bytes += reply.bytes.length;
    return super.set(queued, reply);
  }

  /** Counts them against the memory budget before another command runs. @returns whether there is room for its reply. */
  hold(): boolean {
    if (this.bytes > UNRESERVED_BYTES_MAX) {
      this.#account.addReordered(this.bytes - this.#countedBytes, 0);
      this.#countedBytes = this.bytes;
    }
    return this.bytes <= this.bytesMax;
  }

  release(): void {
    if (this.#countedBytes > 0) this.#account.addReordered(-this.#countedBytes, 0);
  }

  get excess(): string {
    return `the transaction's replies exceed ${this.bytesMax} bytes; split it`;
  }

  get omitted(): BufferedReply {
    const text = `ERR the command has run, but its reply is omitted: ${this.excess}`;
    return { bytes: latin1Bytes(`-${text}\r\n`), hasFailed: true };
  }
}

/**
 * Runs the commands that have no reply yet, in order. Messages keep their order without waiting, and so share a round trip.
 * It is too late to discard the transaction, so beyond the limit of its replies, only the long ones are left out.
 */
async function runAfterCommit(
  session: Session,
  commands: readonly PlacedCommand[],
  replies: Replies,
): Promise<void> {
  const publishing: Promise<unknown>[] = [];
  const keyless = new KeylessWork(session.host.service.work);
  let unpaidBytes = 0;
  for (const queued of commands) {
    if (replies.has(queued)) continue;
    if (keyless.pause !== undefined) await keyless.pause;
    const hasRoom = replies.hold();
    // The limit no longer bounds the work for replies that no client will read.
    const isPointless = !hasRoom && !session.outbox.isOpen && queued.command.order !== 'publish';
    const refusal = isPointless ? CLOSED : refusalNow(session, queued);
    const keep = (reply: BufferedReply): void => {
      unpaidBytes += reply.bytes.length;
      replies.set(queued, hasRoom || reply.bytes.length <= COMMAND_BYTES ? reply : replies.omitted);
    };
    session.store.database = queued.database;
    let done!: Promise<unknown>;
    // A reply arrives in a microtask at the earliest, so each command pays for the one before it.
    keyless.run(queued.args.count, () => {
      done = run(session, queued, new OperationRunner(session), refusal).then(keep);
      return unpaidBytes;
    });
    unpaidBytes = 0;
    if (queued.command.order === 'publish') publishing.push(done);
    else await done;
  }
  await Promise.all(publishing);
}

/** Takes the command's preparatory step (`execution/preparation.ts`), unless the user may no longer run it. */
async function prepared(exec: CommandContext, queued: PlacedCommand): Promise<PlacedCommand> {
  const { command, args } = queued;
  const refusal = refusalNow(exec.session, queued);
  if (refusal !== undefined) return { ...queued, refusal };
  const begin = await command.prepare!(exec, args);
  return { ...queued, command: { ...command, begin }, refusal: begin.errorText };
}

function isRead({ command }: PlacedCommand): boolean {
  return command.flags.includes('readonly');
}

/** Such as KEYS and SCAN. */
function readsAllKeys(queued: PlacedCommand): boolean {
  return queued.command.keys === undefined && isRead(queued);
}

/** Not if the messages would exceed the limit of a run, or overtake a command such as SUBSCRIBE. */
function mayPublishOnView(commands: readonly PlacedCommand[]): boolean {
  let bytes = 0;
  for (const { command, args } of commands) {
    if (command.order === 'publish') bytes += MESSAGE_OVERHEAD_BYTES + args.size;
    else if (command.group === 'pubsub') return false;
  }
  return bytes <= RUN_BYTES_MAX;
}

/** The key on which the commands can run as a sequence, if there is one. */
function onlyKey(commands: readonly PlacedCommand[], watched: Watches): string | undefined {
  const key = commands[0]?.keys[0];
  if (key === undefined || watched.size > Number(watched.has(key))) return undefined;
  // In a sequence, an MGET that repeats the key would learn the size of its reply only after the commit.
  const isPlain = ({ command, args, keys }: PlacedCommand) =>
    !command.needsView && keys[0] === key && keyIndexes(command, args).length === 1;
  return commands.every(isPlain) ? key : undefined;
}

/** The user's rules may have changed since the command was queued. As in Redis, only that command then fails. */
function refusalNow(
  session: Session,
  { command, args, database, refusal }: PlacedCommand,
): string | undefined {
  return refusal ?? refusalOf(session.store.access, command, args, database, true);
}

function run(
  session: Session,
  { command, name, args }: PlacedCommand,
  runner: OperationRunner,
  refusal: string | undefined,
): Promise<BufferedReply> {
  let resolve: (reply: BufferedReply) => void;
  const replied = new Promise<BufferedReply>((settle) => {
    resolve = settle;
  });
  const onReply = (reply: BufferedReply): void => {
    session.host.statistics.onCommand(name, 0, reply.hasFailed ? 'failed' : 'done');
    resolve(reply);
  };
  // Outside the promise, so that a bug stops EXEC before it commits the other commands.
  const exchange = new BufferedExchange(command, session.protocol, onReply);
  exchange.run(session, runner, args, refusal);
  return replied;
}

/** Runs the commands as one atomic operation on their key. Returns undefined if the key was watched and has changed. */
async function runSequence(
  session: Session,
  commands: readonly PlacedCommand[],
  key: string,
  watch: Watch | undefined,
  input: InputSize,
): Promise<readonly BufferedReply[] | undefined> {
  const sequence = new KeySequence();
  const runner = new OperationRunner(session, sequence);
  const replies = commands.map((queued) => run(session, queued, runner, refusalNow(session, queued)));
  const target = { store: session.store, key: latin1Bytes(key), context: commitContext(session) };
  // A sequence may write more than a transaction.
  const mayGiveUp = input.bytes <= session.host.service.transactionLimits.small.writtenBytesMax;
  const isCommitted = await sequence.commit(target, watch, mayGiveUp);
  return isCommitted ? Promise.all(replies) : undefined;
}

/** Runs the commands on a view of their keys. Returns undefined if a watched key has changed. */
async function runTransaction(
  session: Session,
  commands: readonly PlacedCommand[],
  watched: Watches,
  inputSize: InputSize,
): Promise<readonly BufferedReply[] | undefined> {
  if (commands.length === 0 && watched.size === 0) return [];
  const checked: PlacedCommand[] = [];
  const names = new Set<string>();
  let isReadOnly = true;
  let publishes = false;
  let script: Prepared['script'];
  await session.host.service.work.forEachOfMany(commands, (queued) => {
    const refusal = refusalNow(session, queued);
    checked.push(refusal === undefined ? queued : { ...queued, refusal });
    if (refusal !== undefined) return;
    isReadOnly &&= isRead(queued);
    publishes ||= queued.command.order === 'publish';
    script ??= (queued.command.begin as Prepared).script;
    for (const name of queued.keys) names.add(name);
  });
  const areMany = names.size > session.host.service.transactionLimits.small.keysMax;
  const list = { commands: checked, isPipelined: false };
  const context = commitContext(session);
  try {
    return await transactCounted(
      session,
      {
        keys: areMany ? [] : Array.from(names, latin1Bytes),
        keyNames: areMany ? names : undefined,
        watched,
        isReadOnly,
        publishes,
        inputSize,
        script,
        run: (view) => runList(session, view, list),
        program: listProgram(session, list, context.database),
      },
      context,
    );
  } catch (error) {
    throw error instanceof KvError && error.definite ? discarded(error) : error;
  }
}

/**
 * Reads a key for WATCH.
 * @param key in Latin-1, one character per byte.
 * @throws KvError
 */
export async function readWatch(watch: CommandContext, key: string): Promise<Watch> {
  const { store } = watch.session;
  const context = watch.callContext();
  const since = store.recentVersionTime();
  // Use the default R: a lower R set on the connection could miss a write.
  const { result, version } = await store.execute(latin1Bytes(key), { op: 'describe' }, { context, r: 0 });
  return { if: pairOf(version), absentSince: result.exists ? undefined : since };
}
