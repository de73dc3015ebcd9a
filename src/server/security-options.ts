/** The options that secure a node. An empty path means that the option is not set. */

export interface AuthOptions {
  /** A file with the cluster secret, or two of them during a rotation. */
  readonly clusterSecretFile: string;
  /** A file with the password of the `default` user, or two of them during a rotation. */
  readonly passwordFile: string;
  /** Also accepts peers and clients without credentials. */
  readonly authOptional: boolean;
  /** Serves `/metrics` without a login. */
  readonly publicMetrics: boolean;
}

export interface TlsOptions {
  /** PEM files: the node's certificate chain, its private key, and the authorities that it trusts. */
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly tlsCa: string;
  /** Clients must present a certificate too. */
  readonly tlsClientAuth: boolean;
  /** Also accepts and makes connections without TLS. */
  readonly tlsOptional: boolean;
}
