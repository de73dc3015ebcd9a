/** The state of a node's TLS, as its status reports it. */
export interface TlsStatus {
  /** `optional`: connections without TLS are accepted and made too. */
  readonly mode: 'required' | 'optional';
  readonly clientAuth: boolean;
  /** The SHA-256 fingerprint of the certificate in use. */
  readonly fingerprint: string;
  /** When the first certificate on the path to the root expires. Milliseconds since 1970. */
  readonly expiresAtMs: number;
  /** Negative once expired. */
  readonly expiresInMs: number;
  /** Renewal is due: less than 30 days and less than a quarter of the lifetime remain. */
  readonly expiresSoon: boolean;
  /** Open inbound connections that `optional` has admitted without TLS, on both ports. */
  readonly plaintextConnections: number;
  /** Why the files on disk are not in use, or what is wrong with those in use. Empty if all is well. */
  readonly problem: string;
}
