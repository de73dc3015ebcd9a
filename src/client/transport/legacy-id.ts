/** The id by which nodes below feature level 2 deduplicate a retried atomic operation. */
import { setU32At } from '../../base/bytes.js';
import type { Random } from '../../ports/random.js';
import type { Body } from '../../wire/body.js';

export interface LegacyId {
  /** Random, 16 bytes. */
  readonly id: Uint8Array;
  /** When the first attempt was sent (monotonic). */
  readonly sinceMs: number;
  /** A node has admitted a fallback attempt, so the request did begin below feature level 2. */
  isNeeded: boolean;
}

const ID_BYTES = 16;

export function newLegacyId(random: Random, nowMs: number): LegacyId {
  const id = new Uint8Array(ID_BYTES);
  for (let at = 0; at < ID_BYTES; at += 4) setU32At(id, at, random.u32());
  return { id, sinceMs: nowMs, isNeeded: false };
}

/** The fields of one attempt. An `age` marks a retry. */
export function legacyIdFields({ id, sinceMs }: LegacyId, isRetry: boolean, nowMs: number): Body {
  return isRetry ? { id, age: Math.max(1, Math.ceil(nowMs - sinceMs)) } : { id };
}

/**
 * Whether a node with receipts must refuse the current attempt. The first retry is exempt, so that a lost first attempt
 * costs no certainty. It is then the only attempt that such nodes can run, however late the others arrive.
 */
export function isFallback(request: { legacyId: LegacyId | undefined; attemptsInDoubt: number }): boolean {
  return request.legacyId?.isNeeded === false && request.attemptsInDoubt !== 1;
}
