/** The commands on the entries of one stream. */
import {
  firstIdAt,
  ID_MAX,
  ID_MIN,
  ID_PART_MAX,
  idOf,
  justAfter,
  nextId,
  partsOfId,
  type StreamId,
} from '../../collections/stream/id.ts';
import { badArgument, integer, keyword, type Ranks, syntaxError, wrongArity } from './arguments.ts';
import { inGroup } from './command.ts';
import { type RankedRows, rangeReply } from './long-replies.ts';
import { NIL_ARRAY, OK, type Reply } from './reply.ts';
import {
  entryReply,
  idArgument,
  idReply,
  lowerBound,
  STREAM_COMMAND,
  upperBound,
} from './stream-arguments.ts';
import { TRIM_SYNTAX, Trimming } from './stream-trimming.ts';
import type { Workspace } from './workspace.ts';

/** The lowest and the highest id that XADD may choose. */
type IdChoice = readonly [lowest: StreamId, highest: StreamId];

const ENTRIES: RankedRows<'stream'> = {
  type: 'stream',
  shape: 'array',
  read: (stream, from, to) => stream.range(from, to).map(entryReply),
};

export const STREAM_COMMANDS = inGroup('stream', [
  {
    ...STREAM_COMMAND,
    name: 'xadd',
    syntax: `key [NOMKSTREAM] [${TRIM_SYNTAX}] <id-selector: *|id> field value [field value ...]`,
    access: 'blind',
    isFast: true,
    grows: true,
    summary: 'Appends an entry to a stream, and returns its id.',
    run: add,
  },
  {
    ...STREAM_COMMAND,
    name: 'xtrim',
    syntax: `key <${TRIM_SYNTAX}>`,
    access: 'blind',
    summary: 'Removes the oldest entries of a stream.',
    run(args, keys) {
      const trimming = new Trimming();
      if (trimming.parse(args, 1) < args.length) throw syntaxError();
      trimming.validate('xtrim');
      return trimming.apply(keys.open(args[0]!, 'stream'));
    },
  },
  {
    ...STREAM_COMMAND,
    name: 'xdel',
    syntax: 'key id [id ...]',
    access: 'blind',
    isFast: true,
    summary: 'Deletes entries from a stream.',
    run([key, ...texts], keys) {
      const stream = keys.open(key!, 'stream');
      if (!stream.exists) return 0;
      const ids = texts.map((text) => idArgument(text));
      stream.prefetch(ids);
      return ids.filter((id) => stream.delete(id)).length;
    },
  },
  {
    ...STREAM_COMMAND,
    name: 'xlen',
    syntax: 'key',
    access: 'read',
    isFast: true,
    summary: 'Counts the entries of a stream.',
    run: ([key], keys) => keys.open(key!, 'stream').size,
  },
  {
    ...STREAM_COMMAND,
    name: 'xrange',
    syntax: 'key start end [COUNT count]',
    access: 'read',
    summary: 'Returns the entries between two ids, oldest first.',
    run: (args, keys) => range(args, keys, false),
  },
  {
    ...STREAM_COMMAND,
    name: 'xrevrange',
    syntax: 'key end start [COUNT count]',
    access: 'read',
    summary: 'Returns the entries between two ids, newest first.',
    run: (args, keys) => range(args, keys, true),
  },
  {
    ...STREAM_COMMAND,
    name: 'xsetid',
    syntax: 'key last-id [ENTRIESADDED entries-added:integer] [MAXDELETEDID max-deleted-id]',
    access: 'blind',
    isFast: true,
    grows: true,
    summary: 'Sets the last id and the counters of a stream.',
    run: setId,
  },
]);

function add(args: readonly string[], keys: Workspace): Reply {
  const trimming = new Trimming();
  let mayCreate = true;
  let at = trimming.parse(args, 1);
  for (; keyword(args[at]) === 'NOMKSTREAM'; at = trimming.parse(args, at + 1)) mayCreate = false;
  const choice = parseIdChoice(args[at] ?? '*', keys.nowMs);
  trimming.validate('xadd');
  const fields = args.slice(at + 1);
  if (fields.length === 0 || fields.length % 2 !== 0) throw wrongArity('xadd');
  if (choice[1] === ID_MIN) throw badArgument('The ID specified in XADD must be greater than 0-0');
  const stream = keys.open(args[0]!, 'stream');
  if (!stream.exists && !mayCreate) return undefined;
  const id = chooseId(choice, stream.state.lastId);
  stream.append({ id, fields });
  keys.notify(args[0]!, 'xadd');
  if (trimming.apply(stream) > 0) keys.notify(args[0]!, 'xtrim');
  return idReply(id);
}

function parseIdChoice(text: string, nowMs: number): IdChoice {
  if (text === '*') return [firstIdAt(nowMs), ID_MAX];
  const hasSequence = !text.endsWith('-*');
  const id = idArgument(hasSequence ? text : `${text.slice(0, -1)}0`);
  return [id, hasSequence ? id : idOf(partsOfId(id)[0], ID_PART_MAX)];
}

/** The clock is only a lower bound, so ids grow under any skew. */
function chooseId([lowest, highest]: IdChoice, lastId: StreamId): StreamId {
  if (lastId === ID_MAX)
    throw badArgument('The stream has exhausted the last possible ID, unable to add more items');
  if (highest <= lastId)
    throw badArgument('The ID specified in XADD is equal or smaller than the target stream top item');
  return lowest > lastId ? lowest : nextId(lastId);
}

function range(args: readonly string[], keys: Workspace, isReversed: boolean): Reply {
  const [start, end] = [lowerBound(args[isReversed ? 2 : 1]!), upperBound(args[isReversed ? 1 : 2]!)];
  let count = Number.POSITIVE_INFINITY;
  for (let i = 3; i < args.length; i += 2) {
    if (keyword(args[i]) !== 'COUNT' || i + 1 === args.length) throw syntaxError();
    count = integer(args[i + 1]!);
  }
  const stream = keys.open(args[0]!, 'stream');
  if (count <= 0) return stream.exists ? NIL_ARRAY : [];
  const from = stream.countBelow(start);
  const to = Math.max(from, stream.countBelow(end));
  const ranks: Ranks = isReversed ? [Math.max(from, to - count), to] : [from, Math.min(to, from + count)];
  return rangeReply(keys, args[0]!, ENTRIES, { ranks, isReversed });
}

function setId(args: readonly string[], keys: Workspace): Reply {
  const lastId = idArgument(args[1]!);
  const given = parseCounters(args, lastId);
  const stream = keys.open(args[0]!, 'stream');
  if (!stream.exists) throw badArgument('no such key');
  const { entriesAdded = stream.state.entriesAdded, maxDeletedId = stream.state.maxDeletedId } = given;
  if (lastId < stream.state.maxDeletedId)
    throw badArgument('The ID specified in XSETID is smaller than current max_deleted_entry_id');
  if (stream.countBelow(justAfter(lastId)) < stream.size)
    throw badArgument('The ID specified in XSETID is smaller than the target stream top item');
  if (entriesAdded < stream.size)
    throw badArgument('The entries_added specified in XSETID is smaller than the target stream length');
  stream.setState({ lastId, maxDeletedId, entriesAdded });
  keys.notify(args[0]!, 'xsetid');
  return OK;
}

function parseCounters(args: readonly string[], lastId: StreamId) {
  let entriesAdded: number | undefined;
  let maxDeletedId = ID_MIN;
  for (let i = 2; i < args.length; i += 2) {
    const option = i + 1 < args.length ? keyword(args[i]) : '';
    if (option === 'ENTRIESADDED') entriesAdded = integer(args[i + 1]!);
    else if (option === 'MAXDELETEDID') maxDeletedId = idArgument(args[i + 1]!);
    else throw syntaxError();
    if ((entriesAdded ?? 0) < 0) throw badArgument('entries_added must be positive');
    if (lastId < maxDeletedId)
      throw badArgument('The ID specified in XSETID is smaller than the provided max_deleted_entry_id');
  }
  return { entriesAdded, maxDeletedId: maxDeletedId === ID_MIN ? undefined : maxDeletedId };
}
