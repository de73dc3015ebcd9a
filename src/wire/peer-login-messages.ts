/** The bodies of a peer login (PEER_CHALLENGE, PEER_PROOF and their replies), and the bytes that a proof covers. */
import { type Body, frameBody } from './body.ts';
import type { Frame } from './frame.ts';
import { HELLO, PEER_CHALLENGE } from './message-type.ts';
import * as s from './schema.ts';

export const NONCE_BYTES = 32;
/** One proof for each of the dialler's secrets. */
const PROOFS_MAX = 2;
const LABEL = 'quoral peer login 1';

/** One side of a login. */
export type Party = {
  readonly name: string;
  readonly identity: string;
  readonly nonce: Uint8Array;
};

export type Challenge = Party & {
  /** The name that the dialler means to reach; empty if it knows only an address. */
  readonly to: string;
  /** The type of the message that follows the login: HELLO for a link. */
  readonly purpose: number;
};

/** Everything that both sides must agree on. */
export interface Transcript {
  readonly dialler: Challenge;
  readonly acceptor: Party;
  readonly channelBinding: Uint8Array | undefined;
}

export type Prover = 'dialler' | 'acceptor';

const partyFields = {
  name: s.string,
  identity: s.string,
  nonce: s.where(s.bytes, ({ length }) => length === NONCE_BYTES),
};
const PARTY = s.map(partyFields);
const CHALLENGE = s.map({ ...partyFields, to: s.string, purpose: s.integer(0, 0xff) });
const PROOFS = s.array(s.bytes, PROOFS_MAX);

export function parseParty(body: Body | undefined): Party | undefined {
  return s.parse(PARTY, body);
}

export function parseChallenge(body: Body | undefined): Challenge | undefined {
  return s.parse(CHALLENGE, body);
}

/** Empty if the body is malformed. */
export function parseProofs(body: Body | undefined): readonly Uint8Array[] {
  return s.parse(PROOFS, body?.proofs) ?? [];
}

/** The input of the prover's HMAC. Each field follows its length, so no two transcripts have the same bytes. */
export function transcriptBytes(
  prover: Prover,
  { dialler, acceptor, channelBinding }: Transcript,
): Uint8Array {
  const fields = [
    LABEL,
    prover,
    Uint8Array.of(dialler.purpose),
    dialler.to,
    ...[dialler, acceptor].flatMap(({ name, identity, nonce }) => [name, identity, nonce]),
    channelBinding ?? '',
  ];
  return Buffer.concat(
    fields.flatMap((field) => {
      const bytes = typeof field === 'string' ? Buffer.from(field) : field;
      const length = Buffer.alloc(4);
      length.writeUInt32BE(bytes.length);
      return [length, bytes];
    }),
  );
}

/** Whether the sender of this frame claims to be a member that opens a link. Nothing is proved yet. */
export function opensLink(frame: Frame): boolean {
  if (frame.type === HELLO) return frameBody(frame)?.role === 'peer';
  return frame.type === PEER_CHALLENGE && frameBody(frame)?.purpose === HELLO;
}
