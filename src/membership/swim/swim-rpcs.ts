/** The peer RPCs of the failure detector. */
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { IDENTITY_LENGTH_MAX, nameSchema } from '../config/cluster-config.ts';
import type { Claim } from './member-claim.ts';
import { HEALTH_MAX, PROBE_INTERVAL_MS } from './swim-timing.ts';

const SUSPECTORS_MAX = 64;
const MALFORMED = 'malformed failure detector message';

const claim = s.convert(
  s.map({
    name: nameSchema,
    identity: s.where(s.string, ({ length }) => length <= IDENTITY_LENGTH_MAX),
    incarnation: s.count,
    state: s.oneOf('alive', 'suspect', 'faulty'),
    by: s.optional(s.array(nameSchema, SUSPECTORS_MAX)),
  }),
  ({ by = [], ...rest }): Claim => ({ ...rest, by: rest.state === 'suspect' ? by : [] }),
  ({ name, identity, incarnation, state, by }) => ({
    name,
    identity,
    incarnation,
    state,
    ...(by.length > 0 && { by }),
  }),
);
const claims = s.described(
  `${MALFORMED}: missing claims`,
  s.array(s.described(`${MALFORMED}: invalid claim`, claim)),
);
/** With the sender's incarnation. */
const probe = s.described(`${MALFORMED}: invalid incarnation`, s.map({ incarnation: s.count, claims }));

/** A malformed reply still shows that the member is alive. */
export const PROBE = peerRpc('PROBE', 0x45, { request: probe, reply: s.lenient(probe) });

/** The helper probes `target`, and waits for `timeoutMs` before it sends a nack. */
export const PROBE_REQUEST = peerRpc('PROBE_REQUEST', 0x46, {
  request: s.described(
    `${MALFORMED}: invalid target or timeout`,
    s.map({ target: s.string, timeoutMs: s.integer(1, PROBE_INTERVAL_MS * HEALTH_MAX), claims }),
  ),
  reply: s.map({ isAnswered: s.flag, incarnation: s.lenient(s.count) }),
});

export const GOSSIP = peerRpc('GOSSIP', 0x47, { request: s.map({ claims }), reply: s.empty });

export const PUSH_PULL = peerRpc('PUSH_PULL', 0x48, { request: s.map({ claims }), reply: s.map({ claims }) });
