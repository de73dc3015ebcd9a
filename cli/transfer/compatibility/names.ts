/** Shows names that a server has supplied. */
import { latin1Bytes } from '../../../src/base/bytes.ts';
import { formatCount } from '../../../src/base/quantity.ts';
import { escapeBytes } from '../../text/byte-encoding.ts';

const NAME_BYTES_MAX = 64;
const LISTED_MAX = 10;

/** Cuts a name in Latin-1, and makes it safe on a terminal. */
export function showName(name: string): string {
  return escapeBytes(latin1Bytes(name.slice(0, NAME_BYTES_MAX))) + (name.length > NAME_BYTES_MAX ? '…' : '');
}

/** Joins texts that are already safe, and counts those beyond the first few. */
export function showList(texts: readonly string[]): string {
  const rest = texts.length - LISTED_MAX;
  return texts.slice(0, LISTED_MAX).join(', ') + (rest > 0 ? ` and ${formatCount(rest)} more` : '');
}
