import type { ClockReading } from '../version/hybrid-clock.ts';
import type { Body } from './body.ts';
import * as s from './schema.ts';

export const SEQUENCE_MAX = 0xffffffff;
const MALFORMED = 'request must be [client, sequence, acknowledged, stamp, retry]';

/** Identifies one attempt of a request. All attempts share `client`, `sequence` and `stamp`. */
export interface RequestId {
  /** A random safe integer. */
  readonly client: number;
  readonly sequence: number;
  /** The client no longer waits for any request on this key with a lower sequence number. */
  readonly acknowledged: number;
  /** A version time. The request writes at or above it, and is refused if the key's horizon has reached it. */
  readonly stamp: number;
  /** Another attempt has been sent, and its outcome is indeterminate. */
  readonly isRetry: boolean;
}

export function requestIdField({
  client,
  sequence,
  acknowledged,
  stamp,
  isRetry,
}: RequestId): [number, number, number, number, boolean] {
  return [client, sequence, acknowledged, stamp, isRetry];
}

export const requestIdSchema = s.described(
  MALFORMED,
  s.convert(
    s.tuple(s.count, s.integer(0, SEQUENCE_MAX), s.count, s.count, s.boolean),
    ([client, sequence, acknowledged, stamp, isRetry]): RequestId | undefined =>
      acknowledged <= sequence ? { client, sequence, acknowledged, stamp, isRetry } : undefined,
    requestIdField,
  ),
);

const CLOCK = s.tuple(s.count, s.count);
const VERSION_TIME = s.tuple(s.count);

/** The `clock` field, from which clients choose stamps. */
export function clockField({ physical, logical }: ClockReading): unknown[] {
  return [physical, logical];
}

/** Undefined when the field is absent or malformed. */
export function parseClock(body: Body): ClockReading | undefined {
  const reading = s.parse(CLOCK, body.clock);
  return reading && { physical: reading[0], logical: reading[1] };
}

/** The time of the `version` in a reply; 0 if there is none. */
export function replyTime(reply: Body): number {
  return s.parse(VERSION_TIME, reply.version)?.[0] ?? 0;
}
