/** The prefixes that watches list together. Every page carries them, so their number and size are bounded. */
import { latin1Bytes } from '../../../base/bytes.ts';
import { type KeyRange, positionOf, prefixRange } from '../../../base/key-range.ts';
import { commonLength, type Target } from '../../../base/target-index.ts';
import { LISTED_PREFIXES_MAX } from '../../../replication/replica/scan-rpc.ts';

const LISTED_BYTES_MAX = 256 * 1024;

export interface ListedPrefixes {
  /** What all the prefixes start with. */
  readonly prefix: Uint8Array;
  readonly watched: readonly Uint8Array[];
}

/** Splits listings into passes. Each has neighbouring prefixes, so that it searches only a narrow range of the index. */
export function inPasses<T extends { readonly target: Target }>(listings: readonly T[]): T[][] {
  const passes: T[][] = [];
  let bytes = 0;
  for (const listing of [...listings].sort((a, b) => (a.target.text < b.target.text ? -1 : 1))) {
    const [pass, { length }] = [passes.at(-1), listing.target.text];
    bytes += length;
    if (pass !== undefined && pass.length < LISTED_PREFIXES_MAX && bytes <= LISTED_BYTES_MAX)
      pass.push(listing);
    else {
      passes.push([listing]);
      bytes = length;
    }
  }
  return passes;
}

/** The prefixes of a pass as ascending, disjoint ranges, for REPLICA_LIST. */
export function listedRanges(texts: readonly string[]): KeyRange[] {
  const ranges: KeyRange[] = [];
  for (const position of texts.map((text) => positionOf(latin1Bytes(text))).sort())
    if (position >= (ranges.at(-1)?.to ?? '')) ranges.push(prefixRange(position));
  return ranges;
}

/** The one or more prefixes of a pass, for REPLICA_SCAN. */
export function listedPrefixes(texts: readonly string[]): ListedPrefixes {
  return {
    prefix: latin1Bytes(texts.reduce((common, text) => common.slice(0, commonLength(common, text)))),
    watched: texts.map(latin1Bytes),
  };
}
