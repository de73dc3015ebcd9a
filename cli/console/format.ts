/** Numbers and bytes as text, in the same forms as `kvcli` prints them. */

import { formatDuration } from '../../src/base/duration.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { escapeBytes } from '../text/byte-encoding.ts';

export { formatBytes, formatShare, plural } from '../../src/base/quantity.ts';
export { escapeBytes, formatCount, formatDuration };

const encoder = new TextEncoder();
/** Converting bytes one by one takes seconds for a large value, and all at once overflows the stack. */
const CALL_ARGUMENTS_MAX = 8192;

/** Text on one line, with its control and bidirectional characters escaped. */
export function escapeText(text: string): string {
  return escapeBytes(encoder.encode(text));
}

/** Standard base64, with padding. The oldest supported browsers lack the methods of `Uint8Array` for it. */
export function toBase64(bytes: Uint8Array): string {
  let units = '';
  for (let at = 0; at < bytes.length; at += CALL_ARGUMENTS_MAX)
    units += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CALL_ARGUMENTS_MAX));
  return btoa(units);
}

export function fromBase64(base64: string): Uint8Array {
  const units = atob(base64);
  const bytes = new Uint8Array(units.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = units.charCodeAt(i);
  return bytes;
}
