/** Numbers and bytes as text, in the same forms as `kvcli` prints them. */

import { formatDuration } from '../../src/base/duration.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { escapeBytes } from '../text/byte-encoding.ts';

export { formatBytes, formatShare, plural } from '../../src/base/quantity.ts';
export { escapeBytes, formatCount, formatDuration };

const encoder = new TextEncoder();

/** Text on one line, with its control and bidirectional characters escaped. */
export function escapeText(text: string): string {
  return escapeBytes(encoder.encode(text));
}
