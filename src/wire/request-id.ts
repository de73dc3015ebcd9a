/** The `request` field of CHANGE and CHANGES, which makes an atomic operation safe to retry, and the reply fields that go with it. */
import { definite } from '../base/errors.js';
import type { ClockReading } from '../version/hybrid-clock.js';
import { arrayField, type Body } from './body.js';
import * as s from './schema.js';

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

export function requestIdField({ client, sequence, acknowledged, stamp, isRetry }: RequestId): unknown[] {
  return [client, sequence, acknowledged, stamp, isRetry];
}

/** Undefined when the body has no `request` field. @throws KvError `BAD_REQUEST` when the field is malformed. */
export function parseRequestId(body: Body): RequestId | undefined {
  if (body.request === undefined) return undefined;
  const request = requestIdOf(body.request);
  if (request === undefined) throw definite('BAD_REQUEST', MALFORMED);
  return request;
}

export const requestIdSchema = s.described(MALFORMED, s.convert(s.opaque, requestIdOf, requestIdField));

function requestIdOf(field: unknown): RequestId | undefined {
  const [client, sequence, acknowledged, stamp, isRetry]: readonly unknown[] = Array.isArray(field)
    ? field
    : [];
  const areNumbers = isCount(client) && isCount(sequence) && isCount(acknowledged) && isCount(stamp);
  if (areNumbers && sequence <= SEQUENCE_MAX && acknowledged <= sequence && typeof isRetry === 'boolean')
    return { client, sequence, acknowledged, stamp, isRetry };
  return undefined;
}

/** The `clock` field, from which clients choose stamps. A node sends it only if it accepts request ids. */
export function clockField({ physical, logical }: ClockReading): unknown[] {
  return [physical, logical];
}

/** Undefined when the field is absent or malformed. */
export function parseClock(body: Body): ClockReading | undefined {
  if (body.clock === undefined) return undefined;
  const [physical, logical] = arrayField(body, 'clock') ?? [];
  return isCount(physical) && isCount(logical) ? { physical, logical } : undefined;
}

/** The time of the `version` in a reply; 0 if there is none. */
export function replyTime(reply: Body): number {
  const time = arrayField(reply, 'version')?.[0];
  return isCount(time) ? time : 0;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
