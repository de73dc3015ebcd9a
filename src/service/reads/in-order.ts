/** Answers readers one after another, while their pages load together. `shared-read.ts` explains why. */
import type { Responder } from '../../replication/peer.ts';
import { holdsPagedString, holdsRoot } from '../../version/record.ts';
import { OperationRead } from './operation-read.ts';

export interface Reader extends Responder {
  /** For a GET. The result reads a paged string, and replies in place of this reader. It stays the same until the GET is answered. */
  stringReader?(): OperationRead;
}

export interface Offer {
  readonly reader: Reader;
  /** Empty for a key without a record. It must not change. */
  readonly record: Uint8Array;
}

/**
 * It is synchronous up to the first reader that must wait.
 * @param upcoming offers that will probably follow. Their pages load meanwhile.
 * @returns the first offer whose reader needs a newer record, and all behind it. None of them has been answered.
 */
export async function answerInOrder<O extends Offer>(
  offers: readonly O[],
  upcoming: readonly Offer[] = [],
): Promise<O[]> {
  let hasWaited = false;
  for (const [i, { reader, record }] of offers.entries()) {
    const treeReader = treeReaderOf(reader, record);
    if (treeReader === undefined) {
      reader.onRead(0, record, 0, record.length);
      continue;
    }
    const isAnswered = treeReader.offer(record);
    if (isAnswered === undefined) continue;
    if (!hasWaited) for (const later of [...offers.slice(i + 1), ...upcoming]) runAhead(later);
    hasWaited = true;
    if (!(await isAnswered)) return offers.slice(i);
  }
  return [];
}

function runAhead({ reader, record }: Offer): void {
  if (reader instanceof OperationRead) treeReaderOf(reader, record)?.runAhead(record);
}

function treeReaderOf(reader: Reader, record: Uint8Array): OperationRead | undefined {
  if (record.length === 0 || !holdsRoot(record)) return undefined;
  if (reader instanceof OperationRead) return reader;
  return holdsPagedString(record) ? reader.stringReader?.() : undefined;
}
