/** Builds the tree of a transaction's writes, one slice at a time. */

import { varintBytes, writeLength, writeStrings } from '../../collections/strings.ts';
import { Appender } from '../../collections/tree/appender.ts';
import type { NamedPage, PageSource } from '../../collections/tree/page-source.ts';
import { encodeRoot } from '../../collections/tree/root.ts';
import { HASH_CODE, shapesOf } from '../../collections/types.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Writes } from './transaction-record.ts';
import { listEntries, type TreeEntry } from './tree-format.ts';

/** These are 256 KiB and 32 KiB with pages of the default size. */
export const PAGES_PER_SLICE = 128;
const PAGES_PER_CHUNK = 16;
const SLICE_ENTRIES_MAX = 2048;

export interface TreeSink {
  /** Names the pages. */
  readonly source: PageSource;
  put(pages: readonly NamedPage[]): Promise<void>;
  readonly clock: Pick<Clock, 'defer'>;
}

/**
 * It keeps only one slice of the encoding, and one packed collection, in memory.
 * @param packedBytesMax a collection with more new bytes gets an entry for each new page.
 * @returns the root. @throws what the sink throws.
 */
export async function writeTree(writes: Writes, sink: TreeSink, packedBytesMax: number): Promise<Uint8Array> {
  const { pageBytes } = sink.source;
  const pages: NamedPage[] = [];
  const appender = new Appender(shapesOf(HASH_CODE)[0]!, sink.source, (page) => pages.push(page));
  const slice: TreeEntry[] = [];
  let sliceBytes = 0;
  const append = (): void => {
    appender.add(encodeEntries(slice.splice(0), sliceBytes));
    sliceBytes = 0;
  };
  const add = (entry: TreeEntry): Promise<void> | undefined => {
    const [fieldLength, valueLength] = [entry[0].length, valueLengthOf(entry)];
    slice.push(entry);
    sliceBytes += varintBytes(fieldLength) + fieldLength + varintBytes(valueLength) + valueLength;
    if (sliceBytes < PAGES_PER_SLICE * pageBytes && slice.length < SLICE_ENTRIES_MAX) return undefined;
    append();
    return sink.put(pages.splice(0));
  };
  await listEntries(writes, { chunkBytes: PAGES_PER_CHUNK * pageBytes, packedBytesMax }, add, sink.clock);
  append();
  const root = encodeRoot(HASH_CODE, [appender.finish()]);
  await sink.put(pages);
  return root;
}

function valueLengthOf([, first, second]: TreeEntry): number {
  return first.length + (second?.length ?? 0);
}

function encodeEntries(entries: readonly TreeEntry[], bytes: number): Uint8Array {
  const run = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const entry of entries) {
    const [field, first, second] = entry;
    at = writeLength(run, writeStrings(run, at, [field]), valueLengthOf(entry));
    run.set(first, at);
    if (second !== undefined) run.set(second, at + first.length);
    at += valueLengthOf(entry);
  }
  return run;
}
