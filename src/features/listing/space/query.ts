/** The key ranges and folders of a space query. */
import { latin1 } from '../../../base/bytes.ts';
import { type KeyRange, prefixRange } from '../../../base/key-range.ts';
import type { SpaceQuery } from './rpc.ts';

/** A delimiter that comes later after the prefix ends no folder. This bounds the memory of the rows. */
const FOLDER_BYTES_MAX = 128;

/** One for each database. */
export function rangesOf({ databases, prefix }: SpaceQuery): KeyRange[] {
  return databases.map((database) => prefixRange(String.fromCharCode(database) + latin1(prefix)));
}

/** By how many bytes the folder of a position extends the query's prefix; 0 if the key is in no folder. */
export function folderLength(position: string, { prefix, delimiters }: SpaceQuery): number {
  const start = 1 + prefix.length;
  const end = Math.min(position.length, start + FOLDER_BYTES_MAX);
  for (let at = start; at < end; at++)
    for (let i = 0; i < delimiters.length; i++)
      if (position.charCodeAt(at) === delimiters[i]) return at + 1 - start;
  return 0;
}

export function folderAt(position: string, query: SpaceQuery): KeyRange | undefined {
  const length = folderLength(position, query);
  return length === 0 ? undefined : prefixRange(position.slice(0, 1 + query.prefix.length + length));
}

export function isInRanges(position: string, ranges: readonly KeyRange[]): boolean {
  return ranges.some(({ from, to }) => position >= from && position < to);
}
