/** XREAD and XREADGROUP. A read that finds nothing writes only its consumer's time, and that seldom (`stream-consumers.ts`). */

import type { StreamEditor } from '../../collections/stream/editor.ts';
import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import { formatId, ID_MIN, justAfter, type StreamId } from '../../collections/stream/id.ts';
import type { GroupPosition } from '../../collections/stream/layout.ts';
import { badArgument, integer, keyword, syntaxError } from './arguments.ts';
import { inGroup } from './command.ts';
import { keyedReply, NIL_ARRAY, type Pair, type Reply } from './reply.ts';
import { entryReply, idArgument, idReply, requireGroup, STREAM_COMMAND } from './stream-arguments.ts';
import { recordPoll } from './stream-consumers.ts';
import { Progress } from './stream-progress.ts';
import type { Source, Wait } from './wait.ts';
import type { Workspace } from './workspace.ts';

interface StreamRead {
  readonly keys: readonly string[];
  /** As they were given, one for each key. */
  readonly ids: readonly string[];
  /** For each stream; infinite without COUNT. */
  readonly count: number;
  /** Undefined without BLOCK, and 0 for no timeout. */
  readonly blockMs: number | undefined;
  /** Only for XREADGROUP. */
  readonly reader: { readonly group: string; readonly consumer: string } | undefined;
  readonly needsAck: boolean;
}

interface Cursor {
  readonly key: string;
  readonly stream: StreamEditor;
  /** Undefined for XREADGROUP's `>`, and for XREAD's `+`, which is the last entry at the time of the reply. */
  readonly after: StreamId | undefined;
}

const IN_XREADGROUP = ' in XREADGROUP with GROUP option';
const STREAMS_SYNTAX = '<streams: STREAMS key [key ...] id [id ...]>';
/** Without these bounds, a consumer that gives no COUNT would exceed the work limit on a backlog, and never reduce it. */
const DELIVERED_ENTRIES_MAX = 5000;
const DELIVERED_BYTES_MAX = 4 * 1024 * 1024;

export const STREAM_READ_COMMANDS = inGroup('stream', [
  {
    ...STREAM_COMMAND,
    name: 'xread',
    syntax: `[COUNT count] [BLOCK milliseconds] ${STREAMS_SYNTAX}`,
    access: 'read',
    keyUse: 'read',
    summary: 'Returns the entries after an id in each stream, and can wait for some.',
    run: (args, keys) => readStreams(parseStreamRead('xread', args), keys),
    wait: (args) => waitOf('xread', args),
  },
  {
    ...STREAM_COMMAND,
    name: 'xreadgroup',
    syntax: `<GROUP group consumer> [COUNT count] [BLOCK milliseconds] [NOACK] ${STREAMS_SYNTAX}`,
    access: 'write',
    keyUse: 'pop',
    summary: 'Delivers new or pending entries to a consumer, and can wait for new ones.',
    run: (args, keys) => readStreams(parseStreamRead('xreadgroup', args), keys),
    wait: (args) => waitOf('xreadgroup', args),
  },
]);

/** @param args those after the name. The ids are checked only together with their streams. @throws KvError */
function parseStreamRead(name: string, args: readonly string[]): StreamRead {
  let [at, count, needsAck] = [0, 0, true];
  let blockMs: number | undefined;
  let reader: StreamRead['reader'];
  for (; keyword(args[at]) !== 'STREAMS' || at + 1 === args.length; at++) {
    const [option, left] = [keyword(args[at]), args.length - at - 1];
    if (option === 'COUNT' && left > 0) count = integer(args[++at]!);
    else if (option === 'BLOCK' && left > 0) blockMs = parseTimeout(args[++at]!);
    else if (option === 'GROUP' && left > 1) reader = { group: args[++at]!, consumer: args[++at]! };
    else if (option === 'NOACK') needsAck = false;
    else throw syntaxError();
    if (name === 'xread' && (option === 'GROUP' || option === 'NOACK'))
      throw badArgument(`The ${option} option is only supported by XREADGROUP. You called XREAD instead.`);
  }
  const keyCount = (args.length - at - 1) / 2;
  if (!Number.isInteger(keyCount))
    throw badArgument(
      `Unbalanced '${name}' list of streams: for each stream key an ID or '${name === 'xread' ? '$' : '>'}' must be specified.`,
    );
  if (name !== 'xread' && reader === undefined) throw badArgument('Missing GROUP option for XREADGROUP');
  const [keys, ids] = [args.slice(at + 1, -keyCount), args.slice(-keyCount)];
  return { keys, ids, count: count > 0 ? count : Number.POSITIVE_INFINITY, blockMs, reader, needsAck };
}

/** The arguments with each `$` replaced by the stream's last id, so that a later run returns what was added since. @throws KvError */
function resolveLastIds(name: string, args: readonly string[], keys: Workspace): string[] {
  const read = parseStreamRead(name, args);
  const ids = cursorsOf(read, keys).map(({ after }, i) =>
    after === undefined ? read.ids[i]! : formatId(after),
  );
  return [...args.slice(0, -ids.length), ...ids];
}

function waitOf(name: string, args: readonly string[]): Wait | undefined {
  const { keys: names, ids, count, blockMs, reader } = parseStreamRead(name, args);
  // A read of pending entries always has a reply.
  if (blockMs === undefined || (reader !== undefined && ids.some((id) => id !== '>'))) return undefined;
  return {
    type: 'stream',
    timeoutMs: blockMs,
    usesAll: true,
    needsKeys: reader !== undefined,
    count: reader === undefined ? 0 : count,
    sources: names.map((key, i) =>
      reader === undefined ? entriesAfter(key, ids[i]!) : undelivered(key, reader.group),
    ),
    poll: reader && ((keys) => pollAll(names, reader, keys)),
    pin: ids.includes('$') ? (keys) => resolveLastIds(name, args, keys) : undefined,
  };
}

function pollAll(names: readonly string[], reader: NonNullable<StreamRead['reader']>, keys: Workspace): void {
  for (const key of names)
    if (recordPoll(keys, requireGroup(keys, key, reader.group), reader.consumer))
      keys.notify(key, 'xgroup-createconsumer');
}

/** One entry serves any number of readers. */
function entriesAfter(key: string, id: string): Source {
  return {
    key,
    line: `after ${id}`,
    onlyReads: true,
    supply: (keys) =>
      countAfter(keys.open(key, 'stream'), id === '+' ? ID_MIN : idArgument(id)) > 0
        ? Number.POSITIVE_INFINITY
        : 0,
  };
}

function undelivered(key: string, name: string): Source {
  return {
    key,
    line: `group ${name}`,
    supply(keys) {
      const { lastId } = requireGroup(keys, key, name, IN_XREADGROUP).state;
      return countAfter(keys.open(key, 'stream'), lastId);
    },
  };
}

function countAfter(stream: StreamEditor, id: StreamId): number {
  return stream.size - stream.countBelow(justAfter(id));
}

function parseTimeout(text: string): number {
  const ms = integer(text, 'timeout is not an integer or out of range');
  if (ms < 0) throw badArgument('timeout is negative');
  return ms;
}

function cursorsOf({ keys: names, ids, reader }: StreamRead, keys: Workspace): Cursor[] {
  return names.map((key, i) => {
    const [stream, id] = [keys.open(key, 'stream'), ids[i]!];
    if (reader !== undefined) requireGroup(keys, key, reader.group, IN_XREADGROUP);
    if (reader !== undefined && (id === '$' || id === '+'))
      throw badArgument(
        `The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying ` +
          `a proper ID, or use the > ID to get new messages. The ${id} ID would just return an empty result set.`,
      );
    if (reader === undefined && id === '>')
      throw badArgument(
        'The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
      );
    if (id === (reader === undefined ? '+' : '>')) return { key, stream, after: undefined };
    return { key, stream, after: id === '$' ? stream.state.lastId : idArgument(id) };
  });
}

function readStreams(read: StreamRead, keys: Workspace): Reply {
  const pairs = cursorsOf(read, keys)
    .map((cursor): Pair => [cursor.key, readFrom(read, cursor, keys)])
    .filter(([, entries]) => entries !== undefined);
  return pairs.length === 0 ? NIL_ARRAY : keyedReply(pairs);
}

/** Undefined leaves the stream out of the reply. */
function readFrom(read: StreamRead, { key, stream, after }: Cursor, keys: Workspace): Reply {
  if (read.reader === undefined) {
    const from = after === undefined ? Math.max(0, stream.size - 1) : stream.countBelow(justAfter(after));
    return from === stream.size ? undefined : stream.range(from, from + read.count).map(entryReply);
  }
  const group = stream.group(read.reader.group)!;
  const { consumerCount } = group.state;
  const delivery = { stream, group, consumer: read.reader.consumer, keys };
  const reply = after === undefined ? deliverNew(delivery, read) : deliverAgain(delivery, after, read.count);
  if (group.state.consumerCount > consumerCount) keys.notify(key, 'xgroup-createconsumer');
  return reply;
}

interface Delivery {
  readonly stream: StreamEditor;
  readonly group: GroupEditor;
  readonly consumer: string;
  readonly keys: Workspace;
}

function deliverNew(
  { stream, group, consumer, keys }: Delivery,
  { keys: names, count, needsAck }: StreamRead,
): Reply {
  const { nowMs } = keys;
  const from = stream.countBelow(justAfter(group.state.lastId));
  if (from === stream.size) return void recordPoll(keys, group, consumer);
  const to = from + Math.min(count, Math.ceil(DELIVERED_ENTRIES_MAX / names.length));
  const entries = stream.range(
    from,
    count === 1 ? to : Math.min(to, stream.endWithin(from, DELIVERED_BYTES_MAX / names.length)),
  );
  const progress = new Progress(stream);
  group.moveTo(
    entries.reduce<GroupPosition>((position, { id }) => progress.advance(position, id), group.state),
  );
  group.touchConsumer(consumer, nowMs);
  if (needsAck)
    group.putPending(
      entries.map(({ id }) => ({ group: group.name, id, consumer, deliveredMs: nowMs, deliveries: 1 })),
    );
  return entries.map(entryReply);
}

function deliverAgain({ stream, group, consumer, keys }: Delivery, after: StreamId, count: number): Reply {
  const { nowMs } = keys;
  const pending = group.pending({ from: justAfter(after), count, consumer });
  recordPoll(keys, group, consumer, pending.length > 0 ? 0 : undefined);
  stream.prefetch(pending.map(({ id }) => id));
  const entries = pending.map(({ id }) => stream.get(id));
  const delivered = pending.filter((_, i) => entries[i] !== undefined);
  group.putPending(
    delivered.map((each) => ({ ...each, deliveredMs: nowMs, deliveries: each.deliveries + 1 })),
  );
  return pending.map(({ id }, i) => [idReply(id), entries[i]?.fields ?? NIL_ARRAY]);
}
