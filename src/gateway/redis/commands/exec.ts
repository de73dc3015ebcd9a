/**
 * EXEC. The commands on keys take effect together: as one sequence if they are plain commands on one key, which can be
 * forwarded while the key is contended, and otherwise on the view of a transaction.
 *
 * The other commands run once, outside the transaction. Those that read the whole keyspace, such as KEYS, run before
 * it, and only if it does not write. The rest run after the commit. Beside a script, PUBLISH runs on the view too, so
 * that its message keeps its place among the script's (`run-messages.ts`).
 */

import { latin1Bytes } from '../../../base/bytes.js';
import { definite, KvError } from '../../../base/errors.js';
import { allOf } from '../../../base/key-window.js';
import { pairOf } from '../../../ops/keys.js';
import { SEQUENCE_BYTES_MAX, TOO_MUCH_COPIED, type Watch } from '../../../ops/sequence.js';
import type { TransactionView } from '../../../transactions/view.js';
import { refusalOf } from '../authorization.js';
import { BufferedContext, type BufferedReply } from '../buffered-context.js';
import type { CommandContext, Keys, Reply } from '../command-context.js';
import { errorText, ReplyError } from '../errors.js';
import { KeySequence } from '../key-sequence.js';
import { transactCounted } from '../run-statistics.js';
import type { RedisSession } from '../session.js';
import {
  discardedBecause,
  type EndedTransaction,
  type QueuedCommand,
  type WatchedKeys,
} from '../transaction.js';
import { runOnView } from '../view-commands.js';

/** Redis's reply when a watched key has changed. */
const CHANGED: Reply = (reply) => reply.nilArray();
const NO_ROOM_FOR_REPLY = `ERR not executed, because the transaction's replies exceed ${SEQUENCE_BYTES_MAX} bytes; split it`;

type Watches = ReadonlyMap<string, Watch>;

/**
 * Executes the queued commands.
 * @throws KvError or ReplyError if the transaction fails as a whole.
 */
export async function execute(
  { session }: CommandContext,
  { commands: queuedCommands, watched }: EndedTransaction,
): Promise<Reply> {
  const commands = [...queuedCommands];
  for (const [i, queued] of commands.entries())
    if (queued.command.prepare !== undefined) commands[i] = await prepared(session, queued);
  const hasScript = commands.some(({ command }) => command.group === 'scripting' && command.needsView);
  const onKeys = commands.filter(
    ({ command }) => command.keys !== undefined || (hasScript && command.order === 'publish'),
  );
  const scans = commands.filter(readsAllKeys);
  if (scans.length > 0 && !onKeys.every(isRead))
    throw new ReplyError(discardedBecause(cannotScan(scans[0]!)));
  // A watched key that could not be read counts as changed.
  if (!areAllRead(watched)) return CHANGED;

  const replies = new Replies();
  if (scans.length > 0) await allOf(scans, (queued) => readAlone(session, queued, replies));
  const key = onlyKey(onKeys, watched);
  const committed = await (key === undefined
    ? runTransaction(session, onKeys, watched, replies)
    : runSequence(session, onKeys, key, watched.get(key)));
  if (committed === undefined) return CHANGED;
  for (const [i, queued] of onKeys.entries()) replies.set(queued, committed[i]!);
  await runAfterCommit(session, commands, replies);
  return (reply) => {
    reply.array(commands.length);
    for (const queued of commands) reply.raw(replies.get(queued)!.bytes);
  };
}

class Replies extends Map<QueuedCommand, BufferedReply> {
  /** Their total size. */
  bytes = 0;

  override set(queued: QueuedCommand, reply: BufferedReply): this {
    if (!this.has(queued)) this.bytes += reply.bytes.length;
    return super.set(queued, reply);
  }
}

/** Runs the commands that have no reply yet, in order. Messages keep their order without waiting, and so share a round trip. */
async function runAfterCommit(
  session: RedisSession,
  commands: readonly QueuedCommand[],
  replies: Replies,
): Promise<void> {
  const publishing: Promise<unknown>[] = [];
  for (const queued of commands) {
    if (replies.has(queued)) continue;
    const refusal = replies.bytes > SEQUENCE_BYTES_MAX ? NO_ROOM_FOR_REPLY : refusalNow(session, queued);
    const done = run(session, queued, session.store, refusal).then((reply) => replies.set(queued, reply));
    if (queued.command.order === 'publish') publishing.push(done);
    else await done;
  }
  await Promise.all(publishing);
}

/** Takes the command's preparatory step (`preparation.ts`), unless the user may no longer run it. */
async function prepared(session: RedisSession, queued: QueuedCommand): Promise<QueuedCommand> {
  const { command, args } = queued;
  const refusal = refusalNow(session, queued);
  if (refusal === undefined)
    return { ...queued, command: { ...command, begin: await command.prepare!(session, args) } };
  // The refusal is final, and has been recorded.
  const begin = (context: CommandContext) => context.fail(refusal);
  return { ...queued, keys: [], command: { ...command, needsLogin: false, begin } };
}

function isRead({ command }: QueuedCommand): boolean {
  return command.flags.includes('readonly');
}

/** Such as KEYS and SCAN. */
function readsAllKeys(queued: QueuedCommand): boolean {
  return queued.command.keys === undefined && isRead(queued);
}

function cannotScan({ name }: QueuedCommand): string {
  return `ERR ${name.toUpperCase()} cannot be part of a transaction that writes; send it before MULTI or after EXEC`;
}

function areAllRead(watched: WatchedKeys): watched is Watches {
  return ![...watched.values()].includes(undefined);
}

/** The key on which the commands can run as a sequence, if there is one. */
function onlyKey(commands: readonly QueuedCommand[], watched: Watches): string | undefined {
  const key = commands[0]?.keys[0];
  if (key === undefined || watched.size > Number(watched.has(key))) return undefined;
  const isPlain = ({ command, keys }: QueuedCommand) =>
    !command.needsView && keys.length === 1 && keys[0] === key;
  return commands.every(isPlain) ? key : undefined;
}

/** The user's rules may have changed since the command was queued. As in Redis, only that command then fails. */
function refusalNow(session: RedisSession, { command, args }: QueuedCommand): string | undefined {
  return refusalOf(session.store.access, command, args, true);
}

function run(
  session: RedisSession,
  { command, name, args }: QueuedCommand,
  keys: Keys,
  refusal: string | undefined,
): Promise<BufferedReply> {
  return new Promise((resolve) => {
    const onReply = (reply: BufferedReply): void => {
      session.host.statistics.onCommand(name, 0, reply.hasFailed ? 'failed' : 'done');
      resolve(reply);
    };
    new BufferedContext(session, keys, session.protocol, onReply).run(command, args, refusal);
  });
}

/** Runs a read-only command outside the transaction, and adds its reply. */
async function readAlone(session: RedisSession, queued: QueuedCommand, replies: Replies): Promise<void> {
  if (replies.bytes > SEQUENCE_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
  replies.set(queued, await run(session, queued, session.store, refusalNow(session, queued)));
}

/** Runs the commands as one atomic operation on their key. Returns undefined if the key was watched and has changed. */
async function runSequence(
  session: RedisSession,
  commands: readonly QueuedCommand[],
  key: string,
  watch: Watch | undefined,
): Promise<readonly BufferedReply[] | undefined> {
  const sequence = new KeySequence();
  const replies = commands.map((queued) => run(session, queued, sequence, refusalNow(session, queued)));
  return (await sequence.commit(session.store, latin1Bytes(key), watch)) ? Promise.all(replies) : undefined;
}

/**
 * Runs the commands on a view of their keys. Returns undefined if a watched key has changed.
 *
 * A snapshot holds the whole values of its keys, even for STRLEN. If they are too large, the commands read independently,
 * and the watched keys are checked afterwards.
 * @param earlier the replies that EXEC already holds.
 */
async function runTransaction(
  session: RedisSession,
  commands: readonly QueuedCommand[],
  watched: Watches,
  earlier: Replies,
): Promise<readonly BufferedReply[] | undefined> {
  if (commands.length === 0 && watched.size === 0) return [];
  const refusals = commands.map((queued) => refusalNow(session, queued));
  const permitted = commands.filter((_, i) => refusals[i] === undefined);
  const keys = [...new Set(permitted.flatMap((queued) => queued.keys))].map(latin1Bytes);
  const isReadOnly = permitted.every(isRead);
  let hasRun = false;
  const runAll = (view: TransactionView): BufferedReply[] => {
    hasRun = true;
    const replies: BufferedReply[] = [];
    let bytes = earlier.bytes;
    for (const [i, { command, args }] of commands.entries()) {
      if (view.hasExceededLimit) break;
      const reply = runOnView(session, view, command, args, session.protocol, { refusal: refusals[i] });
      bytes += reply.bytes.length;
      if (bytes > SEQUENCE_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
      replies.push(reply);
    }
    return replies;
  };
  try {
    return await transactCounted(session, {
      keys,
      watched,
      isReadOnly,
      run: runAll,
    });
  } catch (error) {
    if (!(error instanceof KvError && error.definite)) throw error;
    const areValuesTooLarge = error.code === 'TOO_LARGE' && isReadOnly && !hasRun && commands.length > 0;
    if (!areValuesTooLarge || commands.some(({ command }) => command.needsView))
      throw new ReplyError(discardedBecause(errorText(error.code, error.message, true)));
  }
  await allOf(commands, (queued) => readAlone(session, queued, earlier));
  const isUnchanged = (await runTransaction(session, [], watched, earlier)) !== undefined;
  return isUnchanged ? commands.map((queued) => earlier.get(queued)!) : undefined;
}

/**
 * Reads a key for WATCH.
 * @param key in Latin-1, one character per byte.
 * @throws KvError
 */
export async function readWatch({ session: { store } }: CommandContext, key: string): Promise<Watch> {
  const since = store.recentVersionTime();
  // Use the default R: a lower R set on the connection could miss a write.
  const { result, version } = await store.execute(latin1Bytes(key), { op: 'describe' }, { r: 0 });
  return { if: pairOf(version), absentSince: result.exists ? undefined : since };
}
