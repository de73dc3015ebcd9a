/**
 * The dialler's side of a peer login, which precedes a link's HELLO or a one-shot request. `inbound/peer-logins.ts` is
 * the other side, and `wire/PEERS.md` describes the exchange.
 */
import { definite, type KvError } from '../base/errors.ts';
import { type Body, frameBody, writeBody } from '../wire/body.ts';
import { readError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import type { FrameConnection } from '../wire/frame-connection.ts';
import { ERROR, PEER_CHALLENGE, PEER_PROOF, RESULT } from '../wire/message-type.ts';
import {
  type Challenge,
  type Party,
  parseParty,
  parseProofs,
  type Transcript,
} from '../wire/peer-login-messages.ts';
import type { PeerAuth } from './peer-auth.ts';

/** Not 0, because an ERROR with that id is fatal, and a node without a secret replies with one. */
const REQUEST_ID = 1;

export interface DiallerLoginOptions extends Pick<Challenge, 'to' | 'purpose'> {
  readonly auth: PeerAuth;
  readonly channel: FrameConnection;
  /** The message of `purpose` may now be sent. */
  readonly onReady: () => void;
  /** The owner must close the connection. */
  readonly onFailed: (error: KvError) => void;
}

export class DiallerLogin {
  /** Until the login has succeeded, the owner passes every frame to {@link onFrame}. */
  isPending = true;
  /** The node that has proved the secret; undefined if one of the two has none. */
  proved: Party | undefined;
  readonly #options: DiallerLoginOptions;
  /** Kept, because the file may change during the login. */
  readonly #secrets: readonly Uint8Array[];
  /** Set once the challenge has been sent, and once the proof has been. */
  #challenge: Challenge | undefined;
  #transcript: Transcript | undefined;
  #hasFailed = false;

  constructor(options: DiallerLoginOptions) {
    this.#options = options;
    this.#secrets = options.auth.secrets;
  }

  /** A node without a secret sends nothing, and is ready at once. */
  start(): void {
    if (this.#secrets.length === 0) return this.#finish();
    const { auth, channel, to, purpose } = this.#options;
    this.#challenge = { ...auth.newParty(), to, purpose };
    writeBody(channel.outbox, PEER_CHALLENGE, REQUEST_ID, this.#challenge);
  }

  onFrame(frame: Frame): void {
    if (this.#hasFailed) return;
    if (frame.type === ERROR) return this.#onError(readError(frame));
    const reply = frame.type === RESULT ? frameBody(frame) : undefined;
    if (this.#transcript === undefined) this.#sendProof(this.#challenge!, reply);
    else this.#checkProof(this.#transcript, reply);
  }

  #onError(error: KvError): void {
    const { auth, channel } = this.#options;
    if (error.code !== 'UNKNOWN_TYPE' || this.#transcript !== undefined) return this.#fail(error);
    if (auth.mode === 'optional') return this.#finish();
    const advice = 'start it with --cluster-secret-file, or start this node with --auth-optional';
    this.#fail(definite('AUTH_FAILED', `${channel.connection.remote} has no cluster secret: ${advice}`));
  }

  #sendProof(dialler: Challenge, reply: Body | undefined): void {
    const { auth, channel } = this.#options;
    const { remote, channelBinding } = channel.connection;
    const acceptor = parseParty(reply);
    if (acceptor === undefined)
      return this.#fail(definite('PROTOCOL', `${remote} sent an invalid reply to PEER_CHALLENGE`));
    if (dialler.to !== '' && acceptor.name !== dialler.to)
      return this.#fail(definite('NOT_A_MEMBER', `${remote} is not ${dialler.to}`));
    const transcript = { dialler, acceptor, channelBinding };
    const proofs = this.#secrets.map((secret) => auth.prove(secret, 'dialler', transcript));
    this.#transcript = transcript;
    writeBody(channel.outbox, PEER_PROOF, REQUEST_ID, { proofs });
  }

  #checkProof(transcript: Transcript, reply: Body | undefined): void {
    const { auth, channel } = this.#options;
    if (auth.provedSecret(this.#secrets, parseProofs(reply), 'acceptor', transcript) === undefined) {
      const cause = `${channel.connection.remote} did not prove the cluster secret`;
      return this.#fail(definite('AUTH_FAILED', `${cause}: check what listens at that address`));
    }
    this.proved = transcript.acceptor;
    this.#finish();
  }

  #finish(): void {
    this.isPending = false;
    this.#options.onReady();
  }

  /** Frames that have already arrived may still follow. None of them must complete the login. */
  #fail(error: KvError): void {
    this.#hasFailed = true;
    this.#options.onFailed(error);
  }
}
