/** A peer login by hand. The proof follows FORMAT.md and shares no code with the product. */
import { createHmac, randomBytes } from 'node:crypto';
import { HELLO, PEER_CHALLENGE, PEER_PROOF } from '../../src/wire/message-type.ts';
import type { Challenge, Party } from '../../src/wire/peer-login-messages.ts';
import type { Answer, FrameClient } from './frame-client.ts';

export const SECRET = 'first-secret-'.padEnd(32, '1');
export const OTHER_SECRET = 'second-secret-'.padEnd(32, '2');

export function proofOf(
  secret: string,
  prover: 'dialler' | 'acceptor',
  dialler: Challenge,
  acceptor: Party,
  channelBinding: Uint8Array = new Uint8Array(0),
): Uint8Array {
  const hmac = createHmac('sha256', secret);
  const head = ['quoral peer login 1', prover, Uint8Array.of(dialler.purpose), dialler.to];
  const parties = [
    dialler.name,
    dialler.identity,
    dialler.nonce,
    acceptor.name,
    acceptor.identity,
    acceptor.nonce,
  ];
  for (const field of [...head, ...parties, channelBinding]) {
    const bytes = Buffer.from(field);
    hmac.update(Uint8Array.of(0, 0, bytes.length >> 8, bytes.length & 0xff)).update(bytes);
  }
  return new Uint8Array(hmac.digest());
}

/** A challenge with a fresh nonce, for a link by default. */
export function challengeOf(
  fields: Pick<Challenge, 'name' | 'identity' | 'to'> & Partial<Challenge>,
): Challenge {
  return { purpose: HELLO, nonce: new Uint8Array(randomBytes(32)), ...fields };
}

/** Resolves with the acceptor's side of the login. */
export async function sendChallenge(client: FrameClient, challenge: Challenge): Promise<Party> {
  const answer = await client.call(PEER_CHALLENGE, challenge);
  if (answer.kind !== 'result') throw new Error(`the challenge was refused: ${JSON.stringify(answer)}`);
  return answer.body as Party;
}

/** Resolves with the reply to the proof. */
export async function logInAsPeer(
  client: FrameClient,
  secret: string,
  challenge: Challenge,
): Promise<Answer> {
  const acceptor = await sendChallenge(client, challenge);
  return client.call(PEER_PROOF, { proofs: [proofOf(secret, 'dialler', challenge, acceptor)] });
}
