/** Validates the arguments of pub/sub and scripts. */
import { type BytesLike, toBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { isBytesLike } from '../requests/operations.ts';

/** A node closes the connection at an oversized frame, so the client checks sizes too. @throws KvError */
export function boundedBytes(given: BytesLike, noun: string, bytesMax: number): Uint8Array {
  if (!isBytesLike(given)) throw definite('BAD_REQUEST', `${noun} must be a string or a Uint8Array`);
  const bytes = toBytes(given);
  if (bytes.length <= bytesMax) return bytes;
  throw definite('TOO_LARGE', `${noun} may have at most ${bytesMax} bytes, got ${bytes.length}`);
}
