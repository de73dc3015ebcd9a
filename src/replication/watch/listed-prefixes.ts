/** The prefixes that a listing names in REPLICA_SCAN. Every page carries them, so their number and length are bounded. */
import { latin1Bytes } from '../../base/bytes.js';
import { DATABASE_PREFIX_BYTES, databaseOf } from '../../base/databases.js';
import { commonLength } from './target-index.js';

export const LISTED_PREFIXES_MAX = 1024;
/** Not counting the database. */
const PREFIX_BYTES_MAX = 256;

export interface ListedPrefixes {
  /** What all the prefixes start with. */
  readonly prefix: Uint8Array;
  readonly watched: readonly Uint8Array[];
}

/** Covers one or more prefixes. If there are too many, it shortens them as little as possible, so that they coincide. */
export function listedPrefixes(texts: readonly string[]): ListedPrefixes {
  const starts = texts.map((text) => (databaseOf(latin1Bytes(text)) === 0 ? 0 : DATABASE_PREFIX_BYTES));
  const cutTo = (length: number) => new Set(texts.map((text, i) => text.slice(0, starts[i]! + length)));
  let [fits, tooLong] = [0, PREFIX_BYTES_MAX + 1];
  while (tooLong - fits > 1) {
    const length = (fits + tooLong) >>> 1;
    if (cutTo(length).size <= LISTED_PREFIXES_MAX) fits = length;
    else tooLong = length;
  }
  return {
    prefix: latin1Bytes(texts.reduce((common, text) => common.slice(0, commonLength(common, text)))),
    watched: [...cutTo(fits)].map(latin1Bytes),
  };
}
