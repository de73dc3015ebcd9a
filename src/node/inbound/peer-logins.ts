/**
 * The acceptor's side of a peer login, and the check that a peer's HELLO or JOIN is the one that was proved. The
 * dialler proves the secret first, so a stranger who connects receives nothing to test guesses against.
 */
import { definite, type ErrorCode } from '../../base/errors.ts';
import type { NativeSession } from '../../gateway/native/session.ts';
import type { PeerAuth } from '../../links/peer-auth.ts';
import { nameProblem } from '../../membership/config/cluster-config.ts';
import type { DenialLog } from '../../service/access/denial-log.ts';
import { type Body, frameBody, writeBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { HELLO, RESULT, typeName } from '../../wire/message-type.ts';
import { parseChallenge, parseProofs, type Transcript } from '../../wire/peer-login-messages.ts';

interface Login {
  readonly transcript: Transcript;
  isProved: boolean;
}

export class PeerLogins {
  readonly #auth: PeerAuth;
  readonly #denials: DenialLog;
  /** A connection has at most one login, and every refusal closes it. */
  readonly #logins = new WeakMap<NativeSession, Login>();

  constructor(auth: PeerAuth, denials: DenialLog) {
    this.#auth = auth;
    this.#denials = denials;
  }

  /** False on a node without a secret, which treats the login messages as unknown types. */
  get isEnabled(): boolean {
    return this.#auth.mode !== 'open';
  }

  isProved(session: NativeSession): boolean {
    return this.#logins.get(session)?.isProved === true;
  }

  onChallenge(session: NativeSession, frame: Frame): void {
    const dialler = parseChallenge(frameBody(frame));
    const refuse = this.#refuser(session, frame, dialler?.name);
    if (dialler === undefined || this.#logins.has(session))
      return refuse('PROTOCOL', 'malformed or repeated PEER_CHALLENGE');
    const acceptor = this.#auth.newParty();
    // Only a link must name its target: a joining node knows nothing but the address of a seed.
    if (dialler.to !== acceptor.name && (dialler.to !== '' || dialler.purpose === HELLO))
      return refuse('NOT_A_MEMBER', `that address belongs to ${acceptor.name}`);
    const { connection, outbox } = session.channel;
    const transcript = { dialler, acceptor, channelBinding: connection.channelBinding };
    this.#logins.set(session, { transcript, isProved: false });
    writeBody(outbox, RESULT, frame.id, acceptor);
  }

  onProof(session: NativeSession, frame: Frame): void {
    const auth = this.#auth;
    const login = this.#logins.get(session);
    const refuse = this.#refuser(session, frame, login?.transcript.dialler.name);
    if (login === undefined || login.isProved) return refuse('PROTOCOL', 'PEER_PROOF without a challenge');
    const { transcript } = login;
    const secret = auth.provedSecret(auth.secrets, parseProofs(frameBody(frame)), 'dialler', transcript);
    if (secret === undefined) {
      const cause = `wrong cluster secret for ${transcript.acceptor.name}`;
      const advice =
        'give every node the same --cluster-secret-file, and let no proxy terminate TLS between them';
      return refuse('AUTH_FAILED', `${cause}: ${advice}`);
    }
    login.isProved = true;
    session.access.logInAsPeer();
    const proofs = [auth.prove(secret, 'acceptor', transcript)];
    writeBody(session.channel.outbox, RESULT, frame.id, { proofs });
  }

  /**
   * Whether a peer's HELLO, JOIN or FORM may be handled. If not, the connection is refused. A client's login never counts.
   * @param sender the HELLO, or the member in the JOIN or FORM.
   */
  admits(session: NativeSession, frame: Frame, sender: Body): boolean {
    const login = this.#logins.get(session);
    if (login === undefined && this.#auth.mode !== 'required') return true;
    const refuse = this.#refuser(session, frame, login?.transcript.dialler.name ?? sender.name);
    if (login?.isProved !== true) {
      const advice = "start the connecting node with the cluster's --cluster-secret-file";
      refuse('AUTH_REQUIRED', `peers must prove the cluster secret: ${advice}`);
      return false;
    }
    const { name, identity, to, purpose } = login.transcript.dialler;
    const isSender = sender.name === name && sender.identity === identity;
    if (isSender && frame.type === purpose && (purpose !== HELLO || sender.to === to)) return true;
    refuse('AUTH_FAILED', `this ${typeName(frame.type)} does not match the peer login before it`);
    return false;
  }

  /** @param name the name that the sender claims. */
  #refuser(session: NativeSession, frame: Frame, name: unknown): (code: ErrorCode, message: string) => void {
    return (code, message) => {
      const user = typeof name === 'string' && nameProblem(name) === undefined ? name : '(invalid name)';
      this.#denials.add({ reason: 'peer', object: message, user, address: session.access.address });
      session.channel.refuse(frame.id, definite(code, message));
    };
  }
}
