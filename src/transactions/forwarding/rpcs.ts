/** The peer RPCs that take a contended transaction to the arbiter, and its result back, and those of `inquiries.ts`. */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { DELETED_PREFIX_BYTES_MAX } from '../../base/deleted-keys.ts';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.ts';
import { type EventOnKey, isKeyEvent } from '../../ops/key-events.ts';
import { peerRpc, type ReplyOf } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { PROGRAM_BYTES_MAX } from '../program.ts';
import { ID_BYTES } from '../protocol/intent.ts';

const bounded = s.where(s.bytes, ({ length }) => length <= PROGRAM_BYTES_MAX);
const watch = s.map({ if: s.tuple(s.count, s.count), absentSince: s.optional(s.number) });
const event = s.convert(
  s.tuple(s.bytes, s.string),
  ([key, name]): EventOnKey | undefined => (isKeyEvent(name) ? [latin1(key), name] : undefined),
  ([key, name]) => [latin1Bytes(key), name] as const,
);

/** A forwarded request's session and number, and the lowest number that its sender may still ask about. */
export const ticketSchema = s.tuple(s.string, s.integer(1), s.integer(1));
export type Ticket = s.Infer<typeof ticketSchema>;

const deletedKeys = s.map({
  count: s.count,
  prefix: s.where(s.string, ({ length }) => length <= DELETED_PREFIX_BYTES_MAX),
});

export const FORWARD = peerRpc('FORWARD', 0x7e, {
  mayWait: true,
  request: s.map({
    call: s.string,
    program: bounded,
    keys: s.array(s.bytes, TRANSACTION_KEYS_MAX),
    watched: s.array(s.tuple(s.bytes, watch), TRANSACTION_KEYS_MAX),
    returnsVersions: s.flag,
    repeats: s.flag,
    mayPublish: s.flag,
    timeoutMs: s.integer(1),
    ticket: s.optional(ticketSchema),
  }),
  reply: s.steps({
    done: { result: bounded, contended: s.flag, deleted: s.optional(deletedKeys) },
    changed: { contended: s.flag },
    returned: {},
    unknown: {},
  }),
});

export const OFFER = peerRpc('OFFER', 0x7f, {
  request: s.map({
    call: s.string,
    id: s.where(s.bytes, ({ length }) => length === ID_BYTES),
    round: s.count,
    result: bounded,
    events: s.optional(s.array(event)),
  }),
  reply: s.map({ accepted: s.boolean }),
});

export const OPEN_SESSION = peerRpc('OPEN_SESSION', 0x98, {
  request: s.empty,
  reply: s.map({ session: s.string }),
});

export const INQUIRE = peerRpc('INQUIRE', 0x99, {
  mayWait: true,
  request: s.map({ sender: s.string, target: s.string, session: s.string, number: s.integer(1) }),
  reply: s.steps({ replied: { reply: s.bytes }, never: {}, unknown: {} }),
});

export type Outcome = ReplyOf<typeof INQUIRE>;
