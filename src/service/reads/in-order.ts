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
 * @returns undefined if all are answered. Otherwise a promise of the first offer whose reader needs a newer record, and all behind it.
 * None of them has been answered.
 */
export function answerInOrder(offers: readonly Offer[]): Promise<Offer[]> | undefined {
  for (const [i, offer] of offers.entries()) {
    const isAnswered = answer(offer);
    if (isAnswered !== undefined) return answerAfter(isAnswered, offers.slice(i));
  }
  return undefined;
}

/** @param isFirstAnswered the outcome of the first offer. */
async function answerAfter(isFirstAnswered: Promise<boolean>, offers: readonly Offer[]): Promise<Offer[]> {
  offers.slice(1).forEach(runAhead);
  for (const [i, offer] of offers.entries()) {
    const isAnswered = i === 0 ? isFirstAnswered : answer(offer);
    if (isAnswered !== undefined && !(await isAnswered)) return offers.slice(i);
  }
  return [];
}

/** @returns see {@link OperationRead.offer}. */
function answer({ reader, record }: Offer): Promise<boolean> | undefined {
  const treeReader = treeReaderOf(reader, record);
  if (treeReader !== undefined) return treeReader.offer(record);
  return void reader.onRead(0, record, 0, record.length);
}

/** Loads the pages of an offer that will probably follow. */
export function runAhead({ reader, record }: Offer): void {
  if (reader instanceof OperationRead) treeReaderOf(reader, record)?.runAhead(record);
}

function treeReaderOf(reader: Reader, record: Uint8Array): OperationRead | undefined {
  if (record.length === 0 || !holdsRoot(record)) return undefined;
  if (reader instanceof OperationRead) return reader;
  return holdsPagedString(record) ? reader.stringReader?.() : undefined;
}
