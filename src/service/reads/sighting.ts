/** Decides whether two quorum reads of a key show that it had one state all the time between them. */
import { FROM_NODE } from '../../base/origin.ts';
import type { KnownRecord } from '../../replication/peer.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import { isAbsent, recordNode, recordTime } from '../../version/record.ts';
import { NO_WATERMARK } from '../../wire/comparison-messages.ts';

export { type Step, Witness } from '../../replication/coordinator/witness.ts';

/** What a quorum read has found. `length` is 0 for no record. */
export interface Sighting extends KnownRecord {
  /** The GC watermark, if the key was absent and its replicas named the same one. Otherwise {@link NO_WATERMARK}. */
  readonly watermark: number;
}

/**
 * A version never returns, but an absence does: the key may have been written, deleted and collected in between. That raises the watermark
 * (`test/model/absent-reads.ts`). The other parameters describe the later read.
 */
export function isSeenAgain(
  earlier: Sighting,
  bytes: Uint8Array,
  start: number,
  length: number,
  watermark: number,
): boolean {
  if (isAbsent(bytes, start, length) && (watermark === NO_WATERMARK || watermark !== earlier.watermark))
    return false;
  if (length === 0 || earlier.length === 0) return length === earlier.length;
  return (
    recordTime(bytes, start) === recordTime(earlier.bytes, earlier.start) &&
    recordNode(bytes, start) === recordNode(earlier.bytes, earlier.start)
  );
}

/** The metrics count a repeated read as the node's own request, and so the client's only once. */
export function repeatedTerms<Terms extends RequestTerms>(terms: Terms): Terms {
  return terms.with({ origin: FROM_NODE }) as Terms;
}
