/** The handshake field for a node's HTTP address; empty if it has none. */
export function httpField(address: string): { http?: string } {
  return address === '' ? {} : { http: address };
}
