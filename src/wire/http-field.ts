/** The optional `http` field of handshakes and member lists. */
import type { Body } from './body.js';

/** The handshake field for a node's HTTP address; empty if it has none. */
export function httpField(address: string): Body {
  return address === '' ? {} : { http: address };
}
