/** Requests with legacy ids: a random 16-byte `id` in CHANGE, and the `age` of the request on a retry. */
import { setU32At } from '../base/bytes.js';
import { crc32 } from '../base/crc32.js';
import { definite } from '../base/errors.js';
import { CALL_MS_MAX, REQUEST_TIMEOUT_MS_DEFAULT } from '../base/limits.js';
import {
  ANSWER_BYTES_MAX,
  budgetOf,
  type ChangeHost,
  executeChange,
  stampClockField,
} from '../gateway/change-request.js';
import type { LegacyId } from '../replication/legacy-hooks.js';
import { type Body, bytesField, encodeBody, integerField } from '../wire/body.js';
import { CALL_BYTES, CALL_ID_BYTES, callId } from './known-calls.js';

/**
 * Executes a CHANGE that has a legacy id. The reply tells the client as soon as it can switch to request ids.
 * @param arrivedMs when the frame arrived, or began to wait to be read (monotonic).
 * @throws KvError
 */
export async function answerLegacyChange(
  body: Body,
  key: Uint8Array,
  host: ChangeHost,
  arrivedMs: number,
): Promise<Body> {
  const ageMs = integerField(body, 'age', 0, Number.MAX_SAFE_INTEGER) ?? 0;
  if (ageMs >= CALL_MS_MAX)
    throw definite('BAD_REQUEST', `a call can be sent again for ${CALL_MS_MAX} ms only`);
  const budgetMs = Math.min(budgetOf(body) || REQUEST_TIMEOUT_MS_DEFAULT, CALL_MS_MAX - ageMs);
  const { id: _id, age: _age, budget: _budget, ...asked } = body;
  const legacyId = legacyIdOf(idField(body), [key, asked], arrivedMs - ageMs, ageMs > 0);
  const reply = await executeChange(body, key, host, {
    budgetMs,
    identity: { legacyId, answerBytesMax: ANSWER_BYTES_MAX },
  });
  return { ...reply, ...stampClockField(host.coordinator) };
}

/** @throws KvError `BAD_REQUEST` */
export function idField(body: Body): Uint8Array {
  const id = bytesField(body, 'id');
  if (id?.length === CALL_ID_BYTES) return id;
  throw definite('BAD_REQUEST', `an id has ${CALL_ID_BYTES} bytes`);
}

/** @param asked the request's content. Its checksum reveals an id that was reused for another operation. */
export function legacyIdOf(
  id: Uint8Array,
  asked: readonly unknown[],
  sentMs: number,
  isRepeated: boolean,
): LegacyId {
  const bytes = new Uint8Array(CALL_BYTES);
  bytes.set(id);
  setU32At(bytes, CALL_ID_BYTES, crc32(encodeBody(asked)));
  return { bytes, text: callId(bytes), sentMs, isRepeated };
}
