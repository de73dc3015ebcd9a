/**
 * Replies that grow with their collection. If the caller can stream, a long one is made in *pieces*: the command's run replies nothing
 * and leaves a continuation, which makes the next piece from the same state and leaves another. A piece ends between two rows.
 */
import type { CollectionType } from '../../collections/collection.ts';
import type { EditorOf } from '../../collections/editors.ts';
import type { Ranks } from './arguments.ts';
import { inSequence, NOTHING, type Reply, SHAPES, type Shape } from './reply.ts';
import type { Workspace } from './workspace.ts';

/** A piece reads about this many bytes of leaves. */
export const PIECE_BYTES_DEFAULT = 256 * 1024;
/** Short elements cost far more than their bytes. */
const PIECE_ROWS_MAX = 4096;
/** A search with more rows runs a second time, once their number is known. */
const KEPT_ROWS_MAX = 64;
/** A pop of more elements decodes them in pieces, while it encodes its reply. */
const POPPED_ROWS_MAX = 256;

/** A reply with one row for each element in a range of ranks. */
export interface RankedRows<Type extends CollectionType> {
  readonly type: Type;
  readonly shape: Shape;
  /** The rows of the ranks in [from, to), in ascending order. */
  read(editor: EditorOf<Type>, from: number, to: number): Reply[];
  /** All rows of a small collection, for which Redis has an order of its own. Undefined leaves them in the order of their ranks. */
  readSmall?(editor: EditorOf<Type>): Reply[] | undefined;
}

export interface Selection {
  readonly ranks: Ranks;
  readonly isReversed?: boolean;
}

type Piece = [rows: Reply, rest: Selection | undefined];

/** @param selection by default, all elements. A hash takes none, because its hidden fields have ranks but no rows. */
export function rangeReply<Type extends CollectionType>(
  keys: Workspace,
  key: string,
  rows: RankedRows<Type>,
  selection?: Selection,
): Reply {
  const editor = keys.open(key, rows.type);
  const shape = SHAPES[rows.shape];
  const small = selection === undefined && !keys.isSorted ? rows.readSmall?.(editor) : undefined;
  if (small !== undefined) return shape.whole(small);
  const all = selection ?? { ranks: [0, editor.rankCount] };
  const [from, to] = all.ranks;
  const pieceBytes = keys.pieceBytes ?? PIECE_BYTES_DEFAULT;
  if (!editor.isPaged || editor.countAtEnd(all.ranks, pieceBytes, all.isReversed) === to - from)
    return shape.whole(readRows(editor, rows, all));
  const header = shape.header(selection === undefined ? editor.size : to - from);
  if (keys.pieceBytes !== undefined) {
    const piece = (later: Workspace, left: Selection, before: Reply): Reply => {
      const [reply, rest] = takePiece(later.open(key, rows.type), rows, left, pieceBytes);
      if (rest !== undefined) later.continueWith((next) => piece(next, rest, NOTHING));
      return inSequence([before, reply]);
    };
    return keys.continueWith((later) => piece(later, all, header));
  }
  // As objects, all rows at once would take many times the size of the reply.
  editor.prefetchRange(all.ranks);
  return inSequence(
    (function* () {
      yield header;
      for (let left: Selection | undefined = all; left !== undefined;) {
        const [reply, rest]: Piece = takePiece(editor, rows, left, pieceBytes);
        yield reply;
        editor.forgetReads();
        left = rest;
      }
    })(),
  );
}

/** The reply of a pop with a count. It is made from the state before the run, so call it before the elements are removed. */
export function poppedReply<Type extends CollectionType>(
  keys: Workspace,
  key: string,
  rows: RankedRows<Type>,
  selection: Selection,
): Reply {
  const [from, to] = selection.ranks;
  if (to - from > POPPED_ROWS_MAX) return rangeReply(keys.unchanged(), key, rows, selection);
  return SHAPES[rows.shape].whole(readRows(keys.open(key, rows.type), rows, selection));
}

function takePiece<Type extends CollectionType>(
  editor: EditorOf<Type>,
  rows: RankedRows<Type>,
  { ranks, isReversed = false }: Selection,
  pieceBytes: number,
): Piece {
  const [from, to] = ranks;
  const next = (rowCount: number): Ranks => (isReversed ? [to - rowCount, to] : [from, from + rowCount]);
  const count = editor.countAtEnd(next(Math.min(to - from, PIECE_ROWS_MAX)), pieceBytes, isReversed);
  const left: Ranks = isReversed ? [from, to - count] : [from + count, to];
  return [
    SHAPES[rows.shape].rows(readRows(editor, rows, { ranks: next(count), isReversed })),
    count < to - from ? { ranks: left, isReversed } : undefined,
  ];
}

function readRows<Type extends CollectionType>(
  editor: EditorOf<Type>,
  rows: RankedRows<Type>,
  { ranks, isReversed }: Selection,
): Reply[] {
  const read = rows.read(editor, ranks[0], ranks[1]);
  return isReversed ? read.reverse() : read;
}

/** Reads up to about `keys.pieceBytes` from a cursor on, or without that limit to the end. `next` is undefined at the end. */
export type Search<Cursor> = (keys: Workspace, cursor: Cursor) => { rows: Reply[]; next: Cursor | undefined };

/**
 * An array of the rows that a search finds.
 * @param ofFew replaces the array if there are few rows.
 */
export function searchReply<Cursor>(
  keys: Workspace,
  search: Search<Cursor>,
  start: Cursor,
  ofFew: (rows: readonly Reply[]) => Reply = SHAPES.array.whole,
): Reply {
  const send = (later: Workspace, cursor: Cursor): Reply => {
    const { rows, next } = search(later, cursor);
    if (next !== undefined) later.continueWith((each) => send(each, next));
    return SHAPES.array.rows(rows);
  };
  const count = (later: Workspace, cursor: Cursor, before: number, kept: readonly Reply[]): Reply => {
    const { rows, next } = search(later, cursor);
    if (before === 0 && next === undefined) return ofFew(rows);
    const total = before + rows.length;
    const few = total <= KEPT_ROWS_MAX ? [...kept, ...rows] : [];
    if (next !== undefined) return later.continueWith((each) => count(each, next, total, few));
    if (few.length === total) return ofFew(few);
    later.continueWith((each) => send(each, start));
    return SHAPES.array.header(total);
  };
  return count(keys, start, 0, []);
}
