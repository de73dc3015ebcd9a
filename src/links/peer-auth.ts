/** What both sides of a peer login share: this node's policy and identity, and proofs of the cluster secrets. */
import { type AuthMode, authMode } from '../base/security-status.ts';
import type { Identity } from '../membership/identity.ts';
import type { Credentials } from '../ports/credentials.ts';
import type { Crypto } from '../ports/crypto.ts';
import {
  NONCE_BYTES,
  type Party,
  type Prover,
  type Transcript,
  transcriptBytes,
} from '../wire/peer-login-messages.ts';

export interface PeerAuthOptions {
  readonly crypto: Crypto;
  readonly credentials: Credentials;
  /** Also accepts and dials peers that have no secret. */
  readonly isOptional: boolean;
  readonly identity: () => Identity;
}

export class PeerAuth {
  readonly #options: PeerAuthOptions;

  constructor(options: PeerAuthOptions) {
    this.#options = options;
  }

  get mode(): AuthMode {
    return authMode(this.secrets, this.#options.isOptional);
  }

  get secrets(): readonly Uint8Array[] {
    return this.#options.credentials.clusterSecrets;
  }

  /** This node's side of a new login. */
  newParty(): Party {
    const { name, id } = this.#options.identity();
    return { name, identity: id, nonce: this.#options.crypto.randomBytes(NONCE_BYTES) };
  }

  prove(secret: Uint8Array, prover: Prover, transcript: Transcript): Uint8Array {
    return this.#options.crypto.hmac(secret, transcriptBytes(prover, transcript));
  }

  /** The first of `secrets` that one of the proofs was made with. */
  provedSecret(
    secrets: readonly Uint8Array[],
    proofs: readonly Uint8Array[],
    prover: Prover,
    transcript: Transcript,
  ): Uint8Array | undefined {
    return secrets.find((secret) => {
      const expected = this.prove(secret, prover, transcript);
      return proofs.some((proof) => this.#options.crypto.isEqual(proof, expected));
    });
  }
}
