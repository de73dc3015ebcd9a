/** XACK and XPENDING. */
import type { GroupEditor, PendingQuery } from '../../collections/stream/group-editor.ts';
import { justAfter } from '../../collections/stream/id.ts';
import { integer, keyword, syntaxError } from './arguments.ts';
import { inGroup } from './command.ts';
import { searchReply } from './long-replies.ts';
import { NIL_ARRAY, type Reply } from './reply.ts';
import {
  idArgument,
  idleMs,
  idReply,
  lowerBound,
  requireGroup,
  STREAM_COMMAND,
  upperBound,
} from './stream-arguments.ts';
import type { Workspace } from './workspace.ts';

type Listing = Required<PendingQuery> & { readonly idleMsMin: number };

const CHUNK_GROWTH = 4;
/** The estimated size of a pending entry. */
const ENTRY_BYTES = 64;

export const STREAM_PENDING_COMMANDS = inGroup('stream', [
  {
    ...STREAM_COMMAND,
    name: 'xack',
    syntax: 'key group id [id ...]',
    access: 'blind',
    isFast: true,
    summary: 'Acknowledges pending entries of a consumer group.',
    run([key, name, ...ids], keys) {
      const group = keys.open(key!, 'stream').group(name!);
      return group?.deletePending(ids.map((id) => idArgument(id))) ?? 0;
    },
  },
  {
    ...STREAM_COMMAND,
    name: 'xpending',
    syntax: 'key group [filters: [IDLE min-idle-time:integer] start end count [consumer]]',
    access: 'read',
    quotesKey: true,
    summary: 'Counts or lists the pending entries of a consumer group.',
    run([key, name, ...filters], keys) {
      const listing = filters.length === 0 ? undefined : parseListing(filters);
      if (listing === undefined) return summarize(requireGroup(keys, key!, name!));
      return searchReply(keys, (each, left) => list(requireGroup(each, key!, name!), left, each), listing);
    },
  },
]);

function parseListing(filters: readonly string[]): Listing {
  if (filters.length < 3 || filters.length > 6) throw syntaxError();
  const hasIdle = keyword(filters[0]) === 'IDLE';
  const idleMsMin = hasIdle ? integer(filters[1]!) : 0;
  const [start, end, count, consumer] = filters.slice(hasIdle ? 2 : 0);
  if (count === undefined) throw syntaxError();
  return { idleMsMin, count: integer(count), from: lowerBound(start!), to: upperBound(end!), consumer };
}

function summarize(group: GroupEditor): Reply {
  const count = group.countPending();
  if (count === 0) return [0, undefined, undefined, NIL_ARRAY];
  const owners = group.consumers().filter(({ pendingCount }) => pendingCount > 0);
  return [
    count,
    ...group.pendingEnds().map(idReply),
    owners.map(({ name, pendingCount }) => [name, String(pendingCount)]),
  ];
}

/** IDLE may skip any number of entries, so it reads growing chunks. */
function list(group: GroupEditor, listing: Listing, keys: Workspace) {
  const rows: Reply[] = [];
  let unread = Math.ceil((keys.pieceBytes ?? Number.POSITIVE_INFINITY) / ENTRY_BYTES);
  for (let { from, count } = listing; rows.length < listing.count; count *= CHUNK_GROWTH) {
    if (unread === 0) return { rows, next: { ...listing, from, count: listing.count - rows.length } };
    count = Math.min(count, unread);
    const chunk = group.pending({ ...listing, from, count });
    for (const { id, consumer, deliveredMs, deliveries } of chunk) {
      const idle = idleMs(keys, deliveredMs);
      if (idle >= listing.idleMsMin && rows.length < listing.count)
        rows.push([idReply(id), consumer, idle, deliveries]);
    }
    if (chunk.length < count) break;
    from = justAfter(chunk.at(-1)!.id);
    unread -= count;
  }
  return { rows, next: undefined };
}
