/** Numbers and bytes as text, in the same forms as `kvcli` prints them. */

import { formatDuration } from '../../src/base/duration.js';
import { formatCount } from '../../src/base/quantity.js';
import { escapeBytes } from '../text/byte-encoding.js';

export { formatBytes, formatShare, plural } from '../../src/base/quantity.js';
export { escapeBytes, formatCount, formatDuration };

const encoder = new TextEncoder();

/** Text on one line, with its control and bidirectional characters escaped. */
export function escapeText(text: string): string {
  return escapeBytes(encoder.encode(text));
}
