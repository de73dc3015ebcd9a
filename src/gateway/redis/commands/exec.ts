/**
 * EXEC. Commands that are all on one key take place together, as one atomic operation. Those that only read may be on several keys:
 * each reads for itself. Anything else is refused before anything has happened.
 */

import { definite } from '../../../base/errors.js';
import { recordVersion } from '../../../version/record.js';
import { compareVersions, NO_VERSION, type Version } from '../../../version/version.js';
import type { Change } from '../../atomic/change.js';
import { allOf, KeyStore } from '../../key-store.js';
import type { Call, Reply } from '../call.js';
import { ReplyError } from '../errors.js';
import { KeptCall, type KeptReply, OneKeyCall } from '../kept-call.js';
import { discardedBecause, type Ended, type QueuedCommand, type WatchedKeys } from '../transaction.js';
import { ONE_KEY_FORMS } from './one-key-forms.js';

/** Replies of one transaction, and values that its changes copy. */
const BYTES_MAX = 256 * 1024 * 1024;
const TOO_MUCH = `the transaction copies more than ${BYTES_MAX} bytes; split it`;
const SEVERAL_KEYS =
  'ERR this store changes keys in a transaction only when all its commands are on one and the same key';
const OTHER_WATCHED =
  'ERR this store can watch only the key that the transaction changes; send UNWATCH before MULTI to go on without';
/** As Redis says that a watched key has changed. */
const CHANGED: Reply = (reply) => reply.nilArray();

/** Carries out what was queued. @throws KvError, ReplyError when nothing of it was answered. */
export async function execute(call: Call, { commands, watched }: Ended): Promise<Reply> {
  const keys = new Set(commands.flatMap((queued) => queued.keys));
  const isOnOneKey = keys.size === 1 && !commands.some(readsAllKeys);
  const changes = commands.some(({ command }) => command.flags.includes('write'));
  if (changes && !isOnOneKey) throw new ReplyError(discardedBecause(SEVERAL_KEYS));
  const others = new Map([...watched].filter(([key]) => !isOnOneKey || !keys.has(key)));
  if (changes && others.size > 0) throw new ReplyError(discardedBecause(OTHER_WATCHED));

  const onKeys = commands.filter((queued) => queued.keys.length > 0 || readsAllKeys(queued));
  const replies = isOnOneKey ? await together(call, onKeys, watched) : await each(call, onKeys);
  if (replies === undefined || !(await areUnchanged(call, others))) return CHANGED;
  for (const queued of commands)
    if (!replies.has(queued)) replies.set(queued, await new KeptCall(call.session).run(queued));
  return (reply) => {
    reply.array(commands.length);
    for (const queued of commands) {
      const { bytes, hasFailed } = replies.get(queued)!;
      call.host.statistics.onCommand(queued.name, 0, hasFailed ? 'failed' : 'done');
      reply.raw(bytes);
    }
  };
}

type Replies = Map<QueuedCommand, KeptReply>;

/** Such as KEYS and SCAN. */
function readsAllKeys({ command, keys }: QueuedCommand): boolean {
  return keys.length === 0 && command.flags.includes('readonly');
}

/** One atomic operation on the one key that there is. Undefined: it was watched, and has changed. */
async function together(
  call: Call,
  commands: readonly QueuedCommand[],
  watched: WatchedKeys,
): Promise<Replies | undefined> {
  const [key] = commands[0]!.keys as [string];
  const change: Change<Replies | undefined> = (found, nowMs) => {
    if (watched.has(key) && !isSame(watched.get(key), found.version)) return { answer: undefined };
    const inMemory = new OneKeyCall(call.session, found, nowMs);
    const replies: Replies = new Map();
    let replyBytes = 0;
    for (const queued of commands) {
      const reply = inMemory.runNow(queued, ONE_KEY_FORMS.get(queued.name));
      replies.set(queued, reply);
      replyBytes += reply.bytes.length;
      if (replyBytes + inMemory.copiedBytes > BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH);
    }
    return { next: inMemory.changed, answer: replies };
  };
  return (await new KeyStore(call).change(bytesOf(key), change)).answer;
}

/** Commands that only read, each for itself. */
async function each(call: Call, commands: readonly QueuedCommand[]): Promise<Replies> {
  let bytes = 0;
  const replies = await allOf(commands, async (queued) => {
    if (bytes > BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH);
    const reply = await new KeptCall(call.session).run(queued);
    bytes += reply.bytes.length;
    return reply;
  });
  return new Map(commands.map((queued, i) => [queued, replies[i]!]));
}

/**
 * Whether watched keys are what they were. Asked after the transaction has read: then all that it has read of them was there at one
 * time.
 */
async function areUnchanged(call: Call, watched: WatchedKeys): Promise<boolean> {
  const same = await allOf([...watched], async ([key, version]) =>
    isSame(version, await versionOf(call, key)),
  );
  return same.every(Boolean);
}

/** The version of a key, a character for a byte. @throws KvError */
export function versionOf({ host, origin }: Call, key: string): Promise<Version> {
  // Not with the quorums that the connection has chosen: with those, a change could stay unseen.
  const store = new KeyStore({ host, origin, session: { r: 0, w: 0 } });
  return store.read(bytesOf(key), (bytes, start, length) =>
    length === 0 ? NO_VERSION : recordVersion(bytes, start),
  );
}

function isSame(watched: Version | undefined, now: Version): boolean {
  return watched !== undefined && compareVersions(watched.time, watched.node, now.time, now.node) === 0;
}

function bytesOf(key: string): Uint8Array {
  return Buffer.from(key, 'latin1');
}
