/** LPOS. */
import { atLeast, badArgument, keyword, negatable, type Ranks, syntaxError } from './arguments.ts';
import { CHUNK_BYTES_MAX, CHUNK_GROWTH, FIRST_CHUNK_BYTES } from './chunks.ts';
import { searchReply } from './long-replies.ts';
import type { Reply } from './reply.ts';
import type { Workspace } from './workspace.ts';

const RANK_IS_ZERO =
  "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

interface Query {
  readonly key: string;
  readonly element: string;
  readonly isFromTail: boolean;
  /** How many elements are compared. */
  readonly lengthMax: number;
  /** The matches before the first that is returned. */
  readonly skipped: number;
  /** Including the skipped ones. */
  readonly matchesMax: number;
}

interface Progress {
  readonly compared: number;
  readonly matches: number;
  readonly chunkBytes: number;
}

const START: Progress = { compared: 0, matches: 0, chunkBytes: FIRST_CHUNK_BYTES };

export function findPositions([key, element, ...args]: readonly string[], keys: Workspace): Reply {
  let [rank, lengthMax] = [1, 0];
  let count: number | undefined;
  for (let i = 0; i < args.length; i += 2) {
    const [option, value] = [keyword(args[i]), args[i + 1]];
    if (value === undefined) throw syntaxError();
    if (option === 'RANK') rank = negatable(value);
    else if (option === 'COUNT') count = atLeast(0, value, "COUNT can't be negative");
    else if (option === 'MAXLEN') lengthMax = atLeast(0, value, "MAXLEN can't be negative");
    else throw syntaxError();
    if (rank === 0) throw badArgument(RANK_IS_ZERO);
  }
  const skipped = Math.abs(rank) - 1;
  const query = {
    key: key!,
    element: element!,
    isFromTail: rank < 0,
    lengthMax: lengthMax || Number.POSITIVE_INFINITY,
    skipped,
    matchesMax: count === 0 ? Number.POSITIVE_INFINITY : skipped + (count ?? 1),
  };
  const ofFew = count === undefined ? (indexes: readonly Reply[]) => indexes[0] : undefined;
  return searchReply(keys, (each, progress) => search(each, query, progress), START, ofFew);
}

/** The chunks grow, so that an early match costs little. */
function search(keys: Workspace, query: Query, { compared, matches, chunkBytes }: Progress) {
  const { element, isFromTail } = query;
  const list = keys.open(query.key, 'list');
  const { size } = list;
  const length = Math.min(size, query.lengthMax);
  const pieceBytes = keys.pieceBytes ?? Number.POSITIVE_INFINITY;
  const ranksOf = (end: number): Ranks => (isFromTail ? [size - end, size - compared] : [compared, end]);
  const rows: number[] = [];
  for (let readBytes = 0; compared < length;) {
    if (readBytes >= pieceBytes) return { rows, next: { compared, matches, chunkBytes } };
    const end = compared + list.countAtEnd(ranksOf(length), chunkBytes, isFromTail);
    const indexes = list.indexesOf(element, ranksOf(end));
    list.forgetReads();
    for (const index of isFromTail ? indexes.reverse() : indexes) {
      if (++matches > query.skipped) rows.push(index);
      if (matches === query.matchesMax) return { rows, next: undefined };
    }
    compared = end;
    readBytes += chunkBytes;
    chunkBytes = Math.min(CHUNK_GROWTH * chunkBytes, CHUNK_BYTES_MAX, pieceBytes);
  }
  return { rows, next: undefined };
}
