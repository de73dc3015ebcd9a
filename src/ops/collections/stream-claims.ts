/** XCLAIM and XAUTOCLAIM, which give pending entries to another consumer. Both drop those that have left the stream. */

import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import { ID_MIN, type StreamId } from '../../collections/stream/id.ts';
import type { Pending } from '../../collections/stream/layout.ts';
import { atLeast, badArgument, integer, keyword, syntaxError } from './arguments.ts';
import { inGroup } from './command.ts';
import type { Reply } from './reply.ts';
import {
  entryReply,
  idArgument,
  idleMs,
  idReply,
  lowerBound,
  optionalId,
  quoted,
  requireGroup,
  STREAM_COMMAND,
} from './stream-arguments.ts';
import { recordPoll } from './stream-consumers.ts';
import type { Workspace } from './workspace.ts';

interface ClaimOptions {
  readonly consumer: string;
  readonly idleMsMin: number;
  deliveredMs: number;
  /** Replaces the count of deliveries, unless it is negative. */
  deliveries: number;
  isIdOnly: boolean;
}

const CLAIM = { ...STREAM_COMMAND, access: 'write', isFast: true, quotesKey: true } as const;
const COUNT_DEFAULT = 100;
const COUNT_MAX = 2 ** 59;
const BAD_COUNT = 'COUNT must be > 0';
/** XAUTOCLAIM examines at most this many pending entries for each one that it may claim. */
const EXAMINED_PER_CLAIM = 10;
/** Examining an entry loads its page, so large entries end a call early, and its cursor continues. */
const EXAMINED_BYTES_MAX = 8 * 1024 * 1024;

export const STREAM_CLAIM_COMMANDS = inGroup('stream', [
  {
    ...CLAIM,
    name: 'xclaim',
    syntax:
      'key group consumer min-idle-time id [id ...] [IDLE ms:integer] [TIME unix-time-milliseconds] [RETRYCOUNT count] ' +
      '[FORCE] [JUSTID] [LASTID last-id]',
    summary: 'Gives the named pending entries to a consumer, if they have been idle.',
    run: claim,
  },
  {
    ...CLAIM,
    name: 'xautoclaim',
    syntax: 'key group consumer min-idle-time start [COUNT count] [JUSTID]',
    since: '6.2.0',
    summary: 'Finds idle pending entries, and gives them to a consumer.',
    run: autoClaim,
  },
]);

function claim(args: readonly string[], keys: Workspace): Reply {
  const [stream, group] = [keys.open(args[0]!, 'stream'), requireGroup(keys, args[0]!, args[1]!)];
  const { ids, isForced, lastId, ...options } = parseClaim(args, keys.nowMs);
  if (lastId > group.state.lastId) group.moveTo({ ...group.state, lastId });
  stream.prefetch(ids);
  const found = new Map(group.findPending(ids).map((pending) => [pending.id, pending]));
  const claimed = new Map<StreamId, Pending>();
  const [replies, deleted]: [Reply[], StreamId[]] = [[], []];
  for (const id of ids) {
    const [entry, pending] = [stream.get(id), claimed.get(id) ?? found.get(id)];
    if (entry === undefined) deleted.push(id);
    else if (pending === undefined ? isForced : idleMs(keys, pending.deliveredMs) >= options.idleMsMin) {
      claimed.set(id, afterClaim(pending ?? { group: group.name, id, deliveries: 1 }, options));
      replies.push(options.isIdOnly ? idReply(id) : entryReply(entry));
    }
  }
  store(group, [...claimed.values()], deleted, keys, args);
  return replies;
}

function autoClaim(args: readonly string[], keys: Workspace): Reply {
  const { from, count, ...options } = parseAutoClaim(args, keys.nowMs);
  const [stream, group] = [keys.open(args[0]!, 'stream'), requireGroup(keys, args[0]!, args[1]!)];
  const averageBytes = stream.bytes / (stream.size || 1);
  const examinedMax = Math.min(count * EXAMINED_PER_CLAIM, Math.ceil(EXAMINED_BYTES_MAX / averageBytes));
  const candidates = group.pending({ from, count: examinedMax + 1 });
  const end = Math.min(candidates.length, examinedMax);
  const [claimed, deleted]: [Pending[], StreamId[]] = [[], []];
  let at = 0;
  for (; at < end && claimed.length + deleted.length < count; at++) {
    if (at % count === 0)
      stream.prefetch(candidates.slice(at, Math.min(end, at + count)).map(({ id }) => id));
    const pending = candidates[at]!;
    if (!stream.has(pending.id)) deleted.push(pending.id);
    else if (idleMs(keys, pending.deliveredMs) >= options.idleMsMin)
      claimed.push(afterClaim(pending, options));
  }
  store(group, claimed, deleted, keys, args);
  const replies = claimed.map(({ id }) => (options.isIdOnly ? idReply(id) : entryReply(stream.get(id)!)));
  return [idReply(candidates[at]?.id ?? ID_MIN), replies, deleted.map(idReply)];
}

function afterClaim(
  { group, id, deliveries: before }: Pick<Pending, 'group' | 'id' | 'deliveries'>,
  { consumer, deliveredMs, deliveries, isIdOnly }: ClaimOptions,
): Pending {
  return {
    group,
    id,
    consumer,
    deliveredMs,
    deliveries: deliveries >= 0 ? deliveries : before + (isIdOnly ? 0 : 1),
  };
}

function store(
  group: GroupEditor,
  claimed: readonly Pending[],
  deleted: readonly StreamId[],
  keys: Workspace,
  [key, , consumer]: readonly string[],
): void {
  const isNew =
    claimed.length > 0 ? group.touchConsumer(consumer!, keys.nowMs) : recordPoll(keys, group, consumer!);
  if (isNew) keys.notify(key!, 'xgroup-createconsumer');
  group.putPending(claimed);
  group.deletePending(deleted);
}

function parseCommon(command: string, args: readonly string[], nowMs: number): ClaimOptions {
  const idleMsMin = integer(args[3]!, `Invalid min-idle-time argument for ${command}`);
  return { consumer: args[2]!, idleMsMin, deliveredMs: nowMs, deliveries: -1, isIdOnly: false };
}

function parseClaim(args: readonly string[], nowMs: number) {
  const options = {
    ...parseCommon('XCLAIM', args, nowMs),
    ids: [] as StreamId[],
    isForced: false,
    lastId: ID_MIN,
  };
  let at = 4;
  for (let id = optionalId(args[at]!); id !== undefined; id = optionalId(args[++at] ?? ''))
    options.ids.push(id);
  for (; at < args.length; at++) {
    const [option, hasValue] = [keyword(args[at]), at + 1 < args.length];
    const value = () => integer(args[++at]!, `Invalid ${option} option argument for XCLAIM`);
    if (option === 'FORCE') options.isForced = true;
    else if (option === 'JUSTID') options.isIdOnly = true;
    else if (option === 'IDLE' && hasValue) options.deliveredMs = nowMs - value();
    else if (option === 'TIME' && hasValue) options.deliveredMs = value();
    else if (option === 'RETRYCOUNT' && hasValue) options.deliveries = value();
    else if (option === 'LASTID' && hasValue) options.lastId = idArgument(args[++at]!);
    else throw badArgument(`Unrecognized XCLAIM option ${quoted(args[at]!)}`);
  }
  if (options.deliveredMs < 0 || options.deliveredMs > nowMs) options.deliveredMs = nowMs;
  return options;
}

function parseAutoClaim(args: readonly string[], nowMs: number) {
  const options = {
    ...parseCommon('XAUTOCLAIM', args, nowMs),
    from: lowerBound(args[4]!),
    count: COUNT_DEFAULT,
  };
  for (let at = 5; at < args.length; at++) {
    const option = keyword(args[at]);
    if (option === 'JUSTID') options.isIdOnly = true;
    else if (option === 'COUNT' && at + 1 < args.length) options.count = atLeast(1, args[++at]!, BAD_COUNT);
    else throw syntaxError();
    if (options.count > COUNT_MAX) throw badArgument(BAD_COUNT);
  }
  return options;
}
