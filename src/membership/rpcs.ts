/** The peer RPCs that change and spread the cluster configuration. */
import { peerRpc } from '../wire/peer-rpc.ts';
import * as s from '../wire/schema.ts';
import { acceptedSchema, ballotSchema } from './ballot.ts';
import { configSchema, memberSchema } from './config/cluster-config.ts';
import { levelSchema, supportFields } from './config/feature-level.ts';

const u32OrZero = s.fallback(s.integer(0, 0xffffffff), 0);
/** A node that is still joining has no configuration. */
const withConfig = s.map({ config: s.lenient(configSchema) });

/** Sent on a connection of its own, because the sender has no links yet. */
export const JOIN = peerRpc('JOIN', 0x40, {
  request: s.map({
    member: s.described('malformed JOIN: invalid member', memberSchema),
    /** The identity of the member to replace. */
    replaces: s.lenient(s.string),
    ...supportFields,
  }),
  reply: withConfig,
});

export const CONFIG_PUSH = peerRpc('CONFIG_PUSH', 0x41, {
  request: withConfig,
  reply: s.map({ epoch: u32OrZero }),
});

export const CONFIG_PULL = peerRpc('CONFIG_PULL', 0x42, { request: s.empty, reply: withConfig });

const MALFORMED_PROPOSAL = 'malformed proposal: invalid base or ballot';
const proposal = {
  base: configSchema,
  ballot: ballotSchema,
  /** The proposer needs the vote of every acceptor that is not lost. */
  isUnanimous: s.flag,
};
const acceptorReply = s.map({
  agreed: s.fallback(s.boolean, false),
  promised: s.lenient(ballotSchema),
  accepted: s.lenient(acceptedSchema),
  /** The acceptor has a newer configuration than the base. */
  isNewer: s.flag,
  /** The acceptor may have lost votes, and takes part only in unanimous ballots. */
  abstains: s.flag,
});

export type AcceptorReply = s.Infer<typeof acceptorReply>;

export const CONFIG_PREPARE = peerRpc('CONFIG_PREPARE', 0x49, {
  request: s.described(MALFORMED_PROPOSAL, s.map(proposal)),
  reply: acceptorReply,
});

export const CONFIG_ACCEPT = peerRpc('CONFIG_ACCEPT', 0x4a, {
  request: s.described(MALFORMED_PROPOSAL, s.map({ ...proposal, config: s.lenient(configSchema) })),
  reply: acceptorReply,
});

export const MOVE_PROGRESS = peerRpc('MOVE_PROGRESS', 0x4b, {
  request: s.map({ status: s.flag }),
  reply: s.map({
    epoch: u32OrZero,
    /** Bit masks of parts. */
    copied: u32OrZero,
    voted: u32OrZero,
    records: s.lenient(s.integer(0, 2 ** 50)),
    /** The number of slots that the member is recovering. An invalid number must not permit a forced removal. */
    voteless: s.fallback(s.optional(s.number), 1),
    isEmpty: s.flag,
    status: s.lenient(s.nullable(s.opaqueMap)),
  }),
});

export const LEVEL_PREPARE = peerRpc('LEVEL_PREPARE', 0x4c, {
  request: s.map({ level: levelSchema }),
  reply: s.map({ identity: s.lenient(s.string) }),
});
