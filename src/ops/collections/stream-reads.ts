/** XREAD and XREADGROUP. They check BLOCK but never wait, and a read that finds nothing writes nothing. */
import type { StreamEditor } from '../../collections/stream/editor.js';
import type { GroupEditor } from '../../collections/stream/group-editor.js';
import { formatId, justAfter, type StreamId } from '../../collections/stream/id.js';
import type { GroupPosition } from '../../collections/stream/layout.js';
import { badArgument, integer, keyword, syntaxError } from './arguments.js';
import { inGroup } from './command.js';
import { keyedReply, NIL_ARRAY, type Pair, type Reply } from './reply.js';
import { entryReply, idArgument, idReply, requireGroup, STREAM_COMMAND } from './stream-arguments.js';
import { Progress } from './stream-progress.js';
import type { Workspace } from './workspace.js';

export interface StreamRead {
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

interface Source {
  readonly key: string;
  readonly stream: StreamEditor;
  /** Undefined for `>`. */
  readonly after: StreamId | undefined;
}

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
  },
  {
    ...STREAM_COMMAND,
    name: 'xreadgroup',
    syntax: `<GROUP group consumer> [COUNT count] [BLOCK milliseconds] [NOACK] ${STREAMS_SYNTAX}`,
    access: 'write',
    keyUse: 'pop',
    summary: 'Delivers new or pending entries to a consumer, and can wait for new ones.',
    run: (args, keys) => readStreams(parseStreamRead('xreadgroup', args), keys),
  },
]);

/** @param args those after the name. The ids are checked only together with their streams. @throws KvError */
export function parseStreamRead(name: string, args: readonly string[]): StreamRead {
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
      "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.",
    );
  if (name !== 'xread' && reader === undefined) throw badArgument('Missing GROUP option for XREADGROUP');
  const [keys, ids] = [args.slice(at + 1, -keyCount), args.slice(-keyCount)];
  return { keys, ids, count: count > 0 ? count : Number.POSITIVE_INFINITY, blockMs, reader, needsAck };
}

/** The arguments with each `$` replaced by the stream's last id, so that a later run returns what was added since. @throws KvError */
export function resolveLastIds(name: string, args: readonly string[], keys: Workspace): string[] {
  const ids = sourcesOf(parseStreamRead(name, args), keys).map(({ after }) =>
    after === undefined ? '>' : formatId(after),
  );
  return [...args.slice(0, -ids.length), ...ids];
}

/** Whether the command would reply with more than nil. It changes nothing. @throws the errors of the command. */
export function hasUnread(read: StreamRead, keys: Workspace): boolean {
  return sourcesOf(read, keys).some(({ stream, after }) => {
    if (read.reader !== undefined && after !== undefined) return true;
    const lastRead = after ?? stream.group(read.reader!.group)!.state.lastId;
    return stream.countBelow(justAfter(lastRead)) < stream.size;
  });
}

function parseTimeout(text: string): number {
  const ms = integer(text, 'timeout is not an integer or out of range');
  if (ms < 0) throw badArgument('timeout is negative');
  return ms;
}

function sourcesOf({ keys: names, ids, reader }: StreamRead, keys: Workspace): Source[] {
  return names.map((key, i) => {
    const [stream, id] = [keys.open(key, 'stream'), ids[i]!];
    if (reader !== undefined) requireGroup(keys, key, reader.group, ' in XREADGROUP with GROUP option');
    if (reader !== undefined && id === '$')
      throw badArgument(
        'The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying ' +
          'a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.',
      );
    if (reader === undefined && id === '>')
      throw badArgument(
        'The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
      );
    return { key, stream, after: id === '>' ? undefined : id === '$' ? stream.state.lastId : idArgument(id) };
  });
}

function readStreams(read: StreamRead, keys: Workspace): Reply {
  const pairs = sourcesOf(read, keys)
    .map((source): Pair => [source.key, readSource(read, source, keys.nowMs)])
    .filter(([, entries]) => entries !== undefined);
  return pairs.length === 0 ? NIL_ARRAY : keyedReply(pairs);
}

/** Undefined leaves the stream out of the reply. */
function readSource(read: StreamRead, { stream, after }: Source, nowMs: number): Reply {
  if (read.reader === undefined) {
    const from = stream.countBelow(justAfter(after!));
    return from === stream.size ? undefined : stream.range(from, from + read.count).map(entryReply);
  }
  const delivery = { stream, group: stream.group(read.reader.group)!, consumer: read.reader.consumer, nowMs };
  return after === undefined ? deliverNew(delivery, read) : deliverAgain(delivery, after, read.count);
}

interface Delivery {
  readonly stream: StreamEditor;
  readonly group: GroupEditor;
  readonly consumer: string;
  readonly nowMs: number;
}

function deliverNew(
  { stream, group, consumer, nowMs }: Delivery,
  { keys, count, needsAck }: StreamRead,
): Reply {
  const from = stream.countBelow(justAfter(group.state.lastId));
  if (from === stream.size) return undefined;
  const to = from + Math.min(count, Math.ceil(DELIVERED_ENTRIES_MAX / keys.length));
  const entries = stream.range(
    from,
    count === 1 ? to : Math.min(to, stream.endWithin(from, DELIVERED_BYTES_MAX / keys.length)),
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

function deliverAgain({ stream, group, consumer, nowMs }: Delivery, after: StreamId, count: number): Reply {
  const pending = group.pending({ from: justAfter(after), count, consumer });
  if (pending.length > 0 || group.consumer(consumer) === undefined) group.touchConsumer(consumer, nowMs);
  stream.prefetch(pending.map(({ id }) => id));
  const entries = pending.map(({ id }) => stream.get(id));
  const delivered = pending.filter((_, i) => entries[i] !== undefined);
  group.putPending(
    delivered.map((each) => ({ ...each, deliveredMs: nowMs, deliveries: each.deliveries + 1 })),
  );
  return pending.map(({ id }, i) => [idReply(id), entries[i]?.fields ?? NIL_ARRAY]);
}
