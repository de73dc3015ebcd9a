/** The start of an element's name or value, on one line. */
import { formatBytes } from '../../../format.ts';
import { escapeKey } from '../escapes.ts';
import { startOf } from '../value-formats.ts';
import type { Element } from './element.ts';

export const EXCERPT_BYTES_MAX = 160;

export function Excerpt({ bytes }: { bytes: Uint8Array }) {
  if (bytes.length === 0) return <i class="muted">empty</i>;
  return (
    <span class="excerpt">
      <bdi dir="ltr" class="mono">
        {excerptOf(bytes)}
      </bdi>
      {bytes.length > EXCERPT_BYTES_MAX && <span class="muted small">{formatBytes(bytes.length)}</span>}
    </span>
  );
}

export function excerptOf(bytes: Uint8Array): string {
  return `${escapeKey(startOf(bytes, EXCERPT_BYTES_MAX))}${bytes.length > EXCERPT_BYTES_MAX ? '…' : ''}`;
}

/** What identifies an element: its name, or else its index. */
export function titleOf({ name, rank }: Element): string {
  return name === undefined ? String(rank) : excerptOf(name);
}
