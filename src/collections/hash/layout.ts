/** The sections of a *timed hash*, which has fields with TTLs, and the encoding of their entries (`../FORMAT.md`). */
import { definite } from '../../base/errors.ts';
import { FIELD_DEADLINE_MS_MAX } from '../../base/limits.ts';
import { decodeNumber, encodeNumber, NUMBER_BYTES } from '../number-key.ts';
import { malformed } from '../strings.ts';

export const HASH_SECTION = { values: 0, byField: 1, byDeadline: 2, state: 3 } as const;

/** Times are in Unix ms, and 0 means none. */
export interface FieldState {
  /** The fields with deadlines up to this one have expired. They are *hidden* until they are purged. */
  readonly horizonMs: number;
  readonly hiddenCount: number;
  /** The earliest deadline of a visible field. */
  readonly nextMs: number;
}

export const FIELD_STATE_BYTES = 3 * NUMBER_BYTES;

/** Expiry reads the names around the horizon, and must stay within every limit, or the key could not be read again. */
export const TIMED_NAME_BYTES_MAX = 64 * 1024;
const WITHOUT_TTL = '\0';
const WITH_TTL = '\x01';

export function encodeFieldState({ horizonMs, hiddenCount, nextMs }: FieldState): string {
  return encodeNumber(horizonMs) + encodeNumber(hiddenCount) + encodeNumber(nextMs);
}

export function decodeFieldState(text: string): FieldState {
  return {
    horizonMs: decodeNumber(text),
    hiddenCount: decodeNumber(text, NUMBER_BYTES),
    nextMs: decodeNumber(text, 2 * NUMBER_BYTES),
  };
}

export function withNothingHidden(nextMs: number): FieldState {
  return { horizonMs: 0, hiddenCount: 0, nextMs };
}

export function isDeadline(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= FIELD_DEADLINE_MS_MAX;
}

/** @throws KvError `TOO_LARGE` */
export function requireTimedName(field: string): void {
  if (field.length > TIMED_NAME_BYTES_MAX)
    throw definite(
      'TOO_LARGE',
      `the name of a field with a TTL may have at most ${TIMED_NAME_BYTES_MAX} bytes`,
    );
}

export function deadlineKey(deadlineMs: number, field: string): string {
  return encodeNumber(deadlineMs) + field;
}

/** @throws KvError `BAD_REQUEST` */
export function parseDeadline(text: string): number {
  const deadlineMs = decodeNumber(text);
  if (text.length === NUMBER_BYTES && isDeadline(deadlineMs)) return deadlineMs;
  throw malformed('the deadline of a field is invalid');
}

/** A part carries a value together with its deadline, so that it cannot hold a TTL without a field. */
export function timedValue(value: string, deadlineMs: number): string {
  return (deadlineMs === 0 ? WITHOUT_TTL : WITH_TTL + encodeNumber(deadlineMs)) + value;
}

/** @throws KvError `BAD_REQUEST` */
export function splitTimedValue(text: string): [value: string, deadlineMs: number] {
  if (text[0] === WITHOUT_TTL) return [text.slice(1), 0];
  if (text[0] !== WITH_TTL) throw malformed('the TTL flag of a field is invalid');
  return [text.slice(1 + NUMBER_BYTES), parseDeadline(text.slice(1, 1 + NUMBER_BYTES))];
}
