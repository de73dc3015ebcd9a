/** Reads a stream with many small replies. */
import { formatId, nextId } from '../../../src/collections/stream/id.ts';
import type { Pending } from '../../../src/collections/stream/layout.ts';
import type { Piece, PieceReader } from './piece-reader.ts';
import type { Command } from './pipeline.ts';
import {
  builderOf,
  describeStream,
  entryIn,
  pendingIn,
  releasedIn,
  rowsIn,
  type StreamDescription,
  type StreamRows,
} from './stream-replies.ts';

/** The items of a row in a whole reply, which lists each pending entry twice. */
const ENTRY_ITEMS = 3;
const OTHER_ITEMS = 10;

export async function* streamPieces(reader: PieceReader): AsyncGenerator<Piece> {
  const head = await readHead(reader);
  yield pieceOf(head);
  yield* otherEntries(reader, head);
  yield* otherPending(reader, head);
}

/** The same without the entries, except the first. */
export async function* groupPieces(reader: PieceReader): AsyncGenerator<Piece> {
  const head = await readHead(reader);
  yield pieceOf(head);
  yield* otherPending(reader, head);
}

async function* otherPending(reader: PieceReader, head: StreamDescription): AsyncGenerator<Piece> {
  for (const first of head.pending) {
    const holder = head.holders.get(first.group);
    yield* holder === undefined ? pendingAfter(reader, first) : releasedAfter(reader, first, holder);
  }
  // A released entry has no idle time, and cannot reveal the clock. So the other entries of its group are read by consumer.
  const starts = head.firstOwned.filter(({ group }) => head.holders.has(group));
  if (starts.length > 0) yield pieceOf({ pending: starts });
  for (const first of starts) yield* pendingAfter(reader, first, first.consumer);
}

/** WATCH notices no delivery, claim or acknowledgement. This text changes with them, but not with an idle consumer's polls. */
export async function groupProgress(reader: PieceReader): Promise<string> {
  const { state, groups, consumers, pending } = await readHead(reader);
  return JSON.stringify([
    state,
    groups,
    consumers.map(({ name, pendingCount }) => [name, pendingCount]),
    pending,
  ]);
}

/** It has only the first entry, and the first pending entry of each group. */
async function readHead(reader: PieceReader): Promise<StreamDescription> {
  return rowsIn(await reader.ask(describeStream(reader.key, 1)));
}

/** It stops at the last id of the head, so that it ends even if the stream keeps growing. */
async function* otherEntries(reader: PieceReader, head: StreamDescription): AsyncGenerator<Piece> {
  const { lastId } = head.state;
  let missing = head.length - head.entries.length;
  for (let id = head.entries[0]?.id ?? lastId, count = 1; id < lastId;) {
    const items = await reader.ask([
      'XRANGE',
      reader.key,
      formatId(nextId(id)),
      formatId(lastId),
      'COUNT',
      String(count),
    ]);
    const entries = items.map(entryIn);
    const piece = pieceOf({ entries });
    yield piece;
    missing -= entries.length;
    if (entries.length < count) break;
    [id, count] = [entries.at(-1)!.id, reader.nextCount(count, piece)];
  }
  if (missing > 0) await requireValidEnd(reader);
}

/** Missing entries were either deleted meanwhile, or lie above the last id. @throws KeyProblem in the second case. */
async function requireValidEnd(reader: PieceReader): Promise<void> {
  const entries = (await reader.ask(['XREVRANGE', reader.key, '+', '-', 'COUNT', '1'])).map(entryIn);
  builderOf({ entries, state: (await readHead(reader)).state });
}

/**
 * XPENDING gives idle times. Each page repeats an entry whose delivery time is known, which reveals the server's clock.
 * @param consumer restricts the entries to those that it owns.
 */
async function* pendingAfter(reader: PieceReader, first: Pending, consumer?: string): AsyncGenerator<Piece> {
  const { group } = first;
  for (let known = first, count = 1; ;) {
    const items = await reader.ask([
      ...pageFrom(reader, known, count),
      ...(consumer === undefined ? [] : [consumer]),
    ]);
    const [repeated, ...others] = items.map((item) => pendingIn(group, item));
    const nowMs = known.deliveredMs + (repeated?.deliveredMs ?? 0);
    const pending = others.map((entry) => ({
      ...entry,
      deliveredMs: Math.max(0, nowMs - entry.deliveredMs),
    }));
    const piece = pieceOf({ pending });
    yield piece;
    if (pending.length < count) return;
    [known, count] = [pending.at(-1)!, reader.nextCount(count, piece, 0)];
  }
}

/** XPENDING cannot select the released entries, so this pages through all of the group. */
async function* releasedAfter(reader: PieceReader, first: Pending, holder: string): AsyncGenerator<Piece> {
  const { group } = first;
  for (let known = first, count = 1; ;) {
    const items = (await reader.ask(pageFrom(reader, known, count))).slice(1);
    yield pieceOf({ pending: releasedIn(group, holder, items) });
    if (items.length < count) return;
    const pending = items.map((item) => pendingIn(group, item));
    [known, count] = [pending.at(-1)!, reader.nextCount(count, pieceOf({ pending }), 0)];
  }
}

/** Asks for a known pending entry, and the `count` after it. */
function pageFrom(reader: PieceReader, { group, id }: Pending, count: number): Command {
  return ['XPENDING', reader.key, group, formatId(id), '+', String(count + 1)];
}

function pieceOf(rows: Partial<StreamRows>): Piece {
  const { groups = [], consumers = [], pending = [], entries = [] } = rows;
  const fragment = builderOf(rows).seal();
  const otherItems = OTHER_ITEMS * (groups.length + consumers.length + pending.length);
  return {
    bytesMin: fragment.sections.reduce((sum, { bytes }) => sum + bytes, 0),
    nestedItems: entries.reduce((sum, { fields }) => sum + ENTRY_ITEMS + fields.length, otherItems),
    convert: async () => fragment,
  };
}
