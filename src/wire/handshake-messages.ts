/**
 * The fields that the receivers of HELLO and WELCOME read (`FORMAT.md`). Most are lenient, so that the receiver can give a better
 * reason for a refusal than a malformed message.
 */
import { PROTOCOL_VERSION } from './message-type.ts';
import * as s from './schema.ts';

const text = s.lenient(s.string);
const epoch = s.integer(0, 0xffffffff);
const features = s.fallback(s.validItems(s.string), []);

/** The client knows the code `WRONG_TYPE`, the type `stream`, replies in pieces, the reply `tooLong`, and timed and ordered hashes. */
export const CLIENT_HELLO = s.map({
  fieldTtls: s.flag,
  fieldOrder: s.flag,
});

/** Read only from a HELLO that has a password. */
export const CREDENTIALS = s.map({
  username: s.optional(s.string),
  password: s.matching((wire) => typeof wire === 'string' || wire instanceof Uint8Array),
});

export const CLIENT_WELCOME = s.map({
  protocol: s.integer(PROTOCOL_VERSION, PROTOCOL_VERSION),
  node: s.string,
  clusterId: s.string,
  epoch,
  features,
});

/** Who the dialler is, and whom it means to reach. */
export const PEER_HELLO = s.map({
  protocol: s.lenient(s.count),
  name: s.fallback(s.string, ''),
  identity: text,
  clusterId: s.fallback(s.string, ''),
  epoch: s.fallback(epoch, 0),
  address: text,
  to: text,
  toIdentity: text,
});
export type PeerHello = s.Infer<typeof PEER_HELLO>;

/** What a link keeps of its peer's HELLO or WELCOME. */
export const LINK_FIELDS = s.map({
  time: s.fallback(s.count, 0),
  features,
  epoch: s.fallback(epoch, 0),
  http: s.fallback(s.string, ''),
});
