/** The peer RPCs about legacy request ids, and their part of the BARRIER reply. */

import { REPLICAS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import { keySchema, slotSchema } from '../replication/slot-schemas.js';
import type { Version } from '../version/version.js';
import { peerRpc } from '../wire/peer-rpc.js';
import * as s from '../wire/schema.js';
import { type Attempt, type AttemptedBatch, CHECKED_ID_BYTES } from './attempt-table.js';

const MALFORMED = 'malformed CALL_NOTE or CALL_FATE';

const pair = s.where(s.array(s.integer()), ({ length }) => length === 2);
const version = s.convert(
  pair,
  ([time, node]): Version => ({ time: time!, node: node! }),
  ({ time, node }) => [time, node],
);
const checkedIds = s.array(s.where(s.bytes, ({ length }) => length === CHECKED_ID_BYTES));
/** Undefined is an unknown reply. */
const answer = s.lenient(s.bytes);
const replicaCount = s.fallback(s.integer(1, REPLICAS_MAX), 0);
const coverageMs = s.fallback(s.integer(0, REQUEST_TIMEOUT_MS_MAX), 0);
const attempt = s.convert(
  s.tuple(s.number, s.number, answer, s.boolean, replicaCount),
  ([time, node, reply, isIdReused, replicas]): Attempt => ({ time, node, reply, isIdReused, replicas }),
  ({ time, node, reply, isIdReused, replicas }) => [time, node, reply, isIdReused, replicas] as const,
);
const query = { ballot: version, calls: checkedIds, slot: slotSchema };
/** `tries` has the other attempts, per request. */
const report = { knownFor: s.optional(coverageMs), tries: s.optional(s.arrayOrEmpty(s.array(attempt))) };

/**
 * Without `answers`, it announces an attempt and returns the other attempts with the same ids. With `answers`, it records the
 * attempt's replies, and the sender expects no response.
 */
export const CALL_NOTE = peerRpc('CALL_NOTE', 0x6c, {
  request: s.described(
    MALFORMED,
    s.map({ ...query, answers: s.lenient(s.array(answer)), replicas: replicaCount }),
  ),
  reply: s.map(report),
});

/** Asks whether the replica ever accepted the version of an earlier attempt. */
export const CALL_FATE = peerRpc('CALL_FATE', 0x6d, {
  request: s.described(MALFORMED, s.map({ ...query, version, key: keySchema, hash: pair })),
  reply: s.map({ ...report, fate: s.fallback(s.oneOf('taken', 'never', 'unsure'), 'unsure') }),
});

const batch = s.convert(
  s.tuple(slotSchema, s.integer(), s.integer(), checkedIds, s.array(answer), replicaCount),
  ([slot, time, node, requests, replies, replicas]): AttemptedBatch => ({
    slot,
    ballot: { time, node },
    requests,
    replies,
    replicas,
  }),
  ({ slot, ballot, requests, replies = [], replicas }) =>
    [slot, ballot.time, ballot.node, requests, replies, replicas] as const,
);

export const attemptTransfer = s.map({ callsKnownFor: coverageMs, calls: s.arrayOrEmpty(batch) });
