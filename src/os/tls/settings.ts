/** TLS settings for outgoing connections. Certificates and keys are PEM contents, not paths. */
export interface ClientTls {
  /** The trusted certificate authorities. Default: those of Node.js. */
  readonly ca?: string | Uint8Array | undefined;
  /** A certificate chain to present, and its private key. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** The name that the node's certificate must have. Default: the host of the address. */
  readonly servername?: string | undefined;
}

/** A node's certificate chain, private key and authorities: their PEM contents, or the paths of their files. */
export interface NodePem {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}
