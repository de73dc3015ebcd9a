/**
 * EXEC. If all commands use one key, they run as a single atomic operation. A read-only transaction may use several
 * keys, which are read independently. Any other transaction is rejected before it has an effect.
 */

import { latin1Bytes } from '../../../base/bytes.js';
import { definite } from '../../../base/errors.js';
import { allOf } from '../../../base/key-window.js';
import { pairOf } from '../../../ops/keys.js';
import { SEQUENCE_BYTES_MAX, TOO_MUCH_COPIED, type Watch } from '../../../ops/sequence.js';
import { compareVersions } from '../../../version/version.js';
import { refusalOf } from '../authorization.js';
import { BufferedContext, type BufferedReply } from '../buffered-context.js';
import type { CommandContext, Keys, Reply } from '../command-context.js';
import { ReplyError } from '../errors.js';
import { KeySequence } from '../key-sequence.js';
import {
  discardedBecause,
  type EndedTransaction,
  type QueuedCommand,
  type WatchedKeys,
} from '../transaction.js';

const SEVERAL_KEYS = 'ERR a transaction that writes must have all its commands on one and the same key';
const OTHER_WATCHED =
  'ERR a transaction that writes can watch only the key that it writes; send UNWATCH before MULTI';
/** Redis's reply when a watched key has changed. */
const CHANGED: Reply = (reply) => reply.nilArray();

/**
 * Executes the queued commands.
 * @throws KvError or ReplyError if the transaction fails as a whole.
 */
export async function execute(
  context: CommandContext,
  { commands, watched }: EndedTransaction,
): Promise<Reply> {
  const keys = new Set(commands.flatMap((queued) => queued.keys));
  const isOnOneKey = keys.size === 1 && !commands.some(readsAllKeys);
  const writes = commands.some(({ command }) => command.flags.includes('write'));
  if (writes && !isOnOneKey) throw new ReplyError(discardedBecause(SEVERAL_KEYS));
  const others = new Map([...watched].filter(([key]) => !isOnOneKey || !keys.has(key)));
  if (writes && others.size > 0) throw new ReplyError(discardedBecause(OTHER_WATCHED));

  const onKeys = commands.filter((queued) => queued.keys.length > 0 || readsAllKeys(queued));
  const replies = isOnOneKey
    ? await runAtomically(context, onKeys, watched)
    : await runIndependently(context, onKeys);
  if (replies === undefined || !(await areUnchanged(context, others))) return CHANGED;
  for (const queued of commands) if (!replies.has(queued)) replies.set(queued, await run(context, queued));
  return (reply) => {
    reply.array(commands.length);
    for (const queued of commands) {
      const { bytes, hasFailed } = replies.get(queued)!;
      context.host.statistics.onCommand(queued.name, 0, hasFailed ? 'failed' : 'done');
      reply.raw(bytes);
    }
  };
}

type Replies = Map<QueuedCommand, BufferedReply>;

/** The user's rules may have changed since the command was queued. As in Redis, only that command then fails. */
function run({ session }: CommandContext, queued: QueuedCommand, keys?: Keys): Promise<BufferedReply> {
  const refusal = refusalOf(session.store.access, queued.command, queued.args, true);
  return new BufferedContext(session, keys).run(queued, refusal);
}

/** Such as KEYS and SCAN. */
function readsAllKeys({ command, keys }: QueuedCommand): boolean {
  return keys.length === 0 && command.flags.includes('readonly');
}

/** Runs the commands as one atomic operation on their key. Returns undefined if the key was watched and has changed. */
async function runAtomically(
  context: CommandContext,
  commands: readonly QueuedCommand[],
  watched: WatchedKeys,
): Promise<Replies | undefined> {
  const [key] = commands[0]!.keys as [string];
  const watch = watched.get(key);
  // A watched key that could not be read counts as changed.
  if (watched.has(key) && watch === undefined) return undefined;
  const sequence = new KeySequence();
  const replies = commands.map((queued) => run(context, queued, sequence));
  if (!(await sequence.commit(context.keys, latin1Bytes(key), watch))) return undefined;
  return byCommand(commands, await Promise.all(replies));
}

function byCommand(commands: readonly QueuedCommand[], replies: readonly BufferedReply[]): Replies {
  return new Map(commands.map((queued, i) => [queued, replies[i]!]));
}

/** Runs read-only commands independently. */
async function runIndependently(
  context: CommandContext,
  commands: readonly QueuedCommand[],
): Promise<Replies> {
  let bytes = 0;
  const replies = await allOf(commands, async (queued) => {
    if (bytes > SEQUENCE_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
    const reply = await run(context, queued);
    bytes += reply.bytes.length;
    return reply;
  });
  return byCommand(commands, replies);
}

/**
 * Whether the watched keys are unchanged. This is checked after the transaction's reads, so the values read from those
 * keys all existed at the same instant.
 */
async function areUnchanged(context: CommandContext, watched: WatchedKeys): Promise<boolean> {
  const same = await allOf([...watched], ([key, watch]) => isUnchanged(context, key, watch));
  return same.every(Boolean);
}

async function isUnchanged(context: CommandContext, key: string, watch: Watch | undefined): Promise<boolean> {
  if (watch === undefined) return false;
  // Only an atomic operation obtains the tombstone GC watermark.
  if (watch.absentSince !== undefined) return new KeySequence().commit(context.keys, latin1Bytes(key), watch);
  const now = await readWatch(context, key);
  return compareVersions(...watch.if, ...now.if) === 0;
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
