/** Builds the pages that a transaction reads (`transactions/listings/record-page.ts`). */

import { typeOf } from '../../../collections/collection.ts';
import type { SettledRecord, Stamps } from '../../../transactions/listings/record-page.ts';
import {
  hasFieldTtls,
  isProvisional,
  isTombstone,
  needsExpiry,
  recordExpiryMs,
  recordKeptVersion,
  recordVersion,
  typedValue,
} from '../../../version/record.ts';
import type { RangeMember, VotingRun } from './run-quorum.ts';

export function stampsOf<Member extends RangeMember>(
  runs: ReadonlyMap<Member, VotingRun>,
  generationOf: (member: Member) => number,
): Stamps {
  return new Map(
    [...runs].map(([member, run]) => [member.name, `${generationOf(member)} ${run.collections}`]),
  );
}

/** For a record that all voters hold. Its header and the type of a collection are enough. */
export function unanimousRecord(
  bytes: Uint8Array,
  start: number,
  length: number,
  nowMs: number,
): SettledRecord | 'unsettled' {
  if (isProvisional(bytes, start) || needsExpiry(bytes, start, nowMs)) return 'unsettled';
  return {
    version: recordVersion(bytes, start),
    keptVersion: recordKeptVersion(bytes, start),
    type: isTombstone(bytes, start) ? undefined : typeOf(typedValue(bytes, start, length)),
    expiryMs: recordExpiryMs(bytes, start),
    hasFieldTtls: hasFieldTtls(bytes, start),
  };
}
