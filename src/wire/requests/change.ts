/** CHANGE, an atomic operation on one key. */
import { CHANGE } from '../message-type.ts';
import { requestIdSchema } from '../request-id.ts';
import * as s from '../schema.ts';
import { budget, version } from './fields.ts';

/** The number of a round, the request's position in it, and the sequence number of the request before it or 0. */
export const ROUND = s.optional(s.tuple(s.count, s.count, s.count));

/**
 * The request is what surrounds the operation, whose own fields `ops/table.ts` reads. `../request-id.ts` reads the fields that
 * every reply may have.
 */
export const CHANGE_RPC = {
  type: CHANGE,
  request: s.map({
    budget,
    redirect: s.flag,
    long: s.flag,
    round: ROUND,
    request: s.optional(requestIdSchema),
  }),
  replies: {
    done: s.map({ done: s.boolean }),
    stored: s.map({ done: s.boolean, version: s.lenient(version) }),
    previous: s.map({ before: s.nullable(s.map({ value: s.bytes })) }),
    found: s.map({ entry: s.nullable(s.map({ value: s.bytes })) }),
    /** Decimal text, because it may need 64 bits. */
    sum: s.map({ value: s.where(s.string, (text) => /^-?\d{1,19}$/.test(text)) }),
    length: s.map({ length: s.count }),
    renewal: s.map({ done: s.boolean, exists: s.boolean }),
  },
};
