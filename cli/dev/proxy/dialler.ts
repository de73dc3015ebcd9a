/** Identifies the endpoint that opened a connection, from its first bytes. */
import { decodeBody } from '../../../src/wire/body.ts';
import { HEADER_BYTES, LENGTH_BYTES, TYPE_OFFSET } from '../../../src/wire/frame.ts';
import { HELLO } from '../../../src/wire/message-type.ts';

/**
 * Returns a server's name or one of the client names below; undefined while more bytes are needed. An etcd member, for example,
 * names itself in the HTTP header `X-PeerURLs`.
 */
export type DiallerOf = (head: Buffer) => string | undefined;

/** The names of endpoints that are not members: a client of the native protocol, and any other. */
export const LIBRARY = '(library)';
export const OTHER_CLIENT = '(other client)';

export function isClient(name: string): boolean {
  return name === LIBRARY || name === OTHER_CLIENT;
}

/** A node names itself in its HELLO. */
export const quoralDialler: DiallerOf = (head) => {
  // Redis and HTTP requests begin with a printable character.
  if (head[0] !== 0) return OTHER_CLIENT;
  if (head.length < HEADER_BYTES) return undefined;
  if (head[TYPE_OFFSET] !== HELLO) return LIBRARY;
  const end = LENGTH_BYTES + head.readUInt32BE(0);
  if (head.length < end) return undefined;
  const hello = decodeBody(head.subarray(HEADER_BYTES, end));
  return hello?.role === 'peer' && typeof hello.name === 'string' ? hello.name : LIBRARY;
};
