/** Reads a stream with many small replies. */
import { formatId, nextId, type StreamId } from '../../../src/collections/stream/id.js';
import type { Pending } from '../../../src/collections/stream/layout.js';
import type { Piece, PieceReader } from './piece-reader.js';
import { builderOf, describeStream, entryIn, pendingIn, rowsIn, type StreamRows } from './stream-replies.js';

/** The items of a row in a whole reply, which lists each pending entry twice. */
const ENTRY_ITEMS = 3;
const OTHER_ITEMS = 10;

export async function* streamPieces(reader: PieceReader): AsyncGenerator<Piece> {
  const head = await readHead(reader);
  yield pieceOf(head);
  for (const { id } of head.entries) yield* entriesAfter(reader, id, head.state.lastId);
  for (const first of head.pending) yield* pendingAfter(reader, first);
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
async function readHead(reader: PieceReader): Promise<StreamRows> {
  return rowsIn(await reader.ask(describeStream(reader.key, 1)));
}

async function* entriesAfter(
  reader: PieceReader,
  firstId: StreamId,
  lastId: StreamId,
): AsyncGenerator<Piece> {
  for (let id = firstId, count = 1; id < lastId; ) {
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
    if (entries.length < count) return;
    [id, count] = [entries.at(-1)!.id, reader.nextCount(count, piece)];
  }
}

/** XPENDING gives idle times. Each page repeats an entry whose delivery time is known, which reveals the source's clock. */
async function* pendingAfter(reader: PieceReader, first: Pending): AsyncGenerator<Piece> {
  const { group } = first;
  for (let known = first, count = 1; ; ) {
    const items = await reader.ask([
      'XPENDING',
      reader.key,
      group,
      formatId(known.id),
      '+',
      String(count + 1),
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
