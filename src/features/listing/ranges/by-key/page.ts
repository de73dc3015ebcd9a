/** Turns merged keys into a page of bounded size. The keys that the runs leave undecided are read, several at a time. */
import { boundaryPast } from '../../../../base/key-range.ts';
import type { Value } from '../../../../collections/collection.ts';
import { type FoundKey, foundByRead } from '../../../../ops/key-view.ts';
import type { Version } from '../../../../version/version.ts';
import type { KeyVotes } from './merge.ts';
import { LISTED_BYTES_MAX } from './rpc.ts';

const PAGE_READS_MAX = 256;
const READS_IN_FLIGHT_MAX = 16;

export interface RangeEntry {
  readonly position: string;
  /** In a listing without values, only its type may be read. */
  readonly value: Value;
  readonly expiryMs: number;
  /** As clients see it. */
  readonly version: Version;
}

export interface RangePage {
  readonly entries: readonly RangeEntry[];
  /** The positions of keys that are corrupt on too many replicas. */
  readonly unreadable: readonly string[];
  /** Undefined after the last page. */
  readonly boundary: string | undefined;
}

export type ReadResult = FoundKey | 'unreadable';

export interface PageOptions {
  readonly limit: number;
  readonly isReverse: boolean;
  readonly nowMs: number;
  readonly read: (key: KeyVotes) => Promise<ReadResult>;
}

/** @param boundary where the keys end. @throws what a read throws, if the page reaches its key. */
export async function buildPage(
  keys: readonly KeyVotes[],
  boundary: string | undefined,
  { limit, isReverse, nowMs, read }: PageOptions,
): Promise<RangePage> {
  const entries: RangeEntry[] = [];
  const unreadable: string[] = [];
  const reads = new ReadAhead(
    keys.filter((key) => key.needsRead(nowMs)),
    read,
  );
  let [done, bytes] = [0, 0];
  for (; done < keys.length && entries.length < limit && reads.taken < PAGE_READS_MAX; done++) {
    const key = keys[done]!;
    const { position, newest } = key;
    const found = reads.isNext(key)
      ? await reads.take()
      : foundByRead(newest!.bytes, newest!.start, newest!.length);
    bytes += position.length + (found === 'unreadable' ? 0 : (found.value?.length ?? 0));
    if (bytes > LISTED_BYTES_MAX && done > 0) break;
    if (found === 'unreadable') unreadable.push(position);
    else if (found.value !== undefined)
      entries.push({ position, value: found.value, expiryMs: found.expiryMs, version: found.version });
  }
  const end = done === keys.length ? boundary : boundaryPast(keys[done - 1]!.position, isReverse);
  return { entries, unreadable, boundary: end };
}

/** Its window grows with use, so that a page that is full after one key does not load many large values. */
class ReadAhead {
  taken = 0;
  readonly #keys: readonly KeyVotes[];
  readonly #read: PageOptions['read'];
  readonly #started: Promise<ReadResult>[] = [];

  constructor(keys: readonly KeyVotes[], read: PageOptions['read']) {
    this.#keys = keys;
    this.#read = read;
  }

  isNext(key: KeyVotes): boolean {
    return this.taken < this.#keys.length && this.#keys[this.taken] === key;
  }

  take(): Promise<ReadResult> {
    const end = Math.min(PAGE_READS_MAX, this.taken + Math.min(READS_IN_FLIGHT_MAX, 2 * this.taken + 2));
    for (const key of this.#keys.slice(this.#started.length, end)) {
      const result = this.#read(key);
      // The page may end before this key.
      result.catch(() => {});
      this.#started.push(result);
    }
    return this.#started[this.taken++]!;
  }
}
