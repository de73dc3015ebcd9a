/** REPLICA_PAGES: the new pages of a collection, sent ahead of the record that refers to them. It has no reply. */
import { latin1 } from '../base/bytes.ts';
import { type NamedPage, PAGE_NAME_BYTES } from '../collections/tree/page-source.ts';
import type { Frame } from './frame.ts';
import { REPLICA_PAGES } from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** A larger page has a frame of its own. */
const BODY_BYTES_MAX = 256 * 1024;
/** Before each page: its name · u32 length. */
const PREFIX_BYTES = PAGE_NAME_BYTES + 4;

export function writeReplicaPages(
  outbox: Outbox,
  key: { key(): Uint8Array },
  pages: readonly NamedPage[],
): void {
  let [from, bodyBytes] = [0, 0];
  for (let i = 0; i < pages.length; i++) {
    bodyBytes += PREFIX_BYTES + pages[i]!.bytes.length;
    const next = pages[i + 1];
    if (next !== undefined && bodyBytes + PREFIX_BYTES + next.bytes.length <= BODY_BYTES_MAX) continue;
    writeFrame(outbox, key.key(), pages.slice(from, i + 1), bodyBytes);
    [from, bodyBytes] = [i + 1, 0];
  }
}

function writeFrame(outbox: Outbox, key: Uint8Array, pages: readonly NamedPage[], bodyBytes: number): void {
  let at = outbox.begin(REPLICA_PAGES, 0, 0, key.length, bodyBytes);
  const { bytes: target, view } = outbox;
  target.set(key, at);
  at += key.length;
  for (const { name, bytes } of pages) {
    for (let i = 0; i < PAGE_NAME_BYTES; i++) target[at + i] = name.charCodeAt(i);
    view.setUint32(at + PAGE_NAME_BYTES, bytes.length);
    target.set(bytes, at + PREFIX_BYTES);
    at += PREFIX_BYTES + bytes.length;
  }
}

/** The pages are unverified views of the frame. @returns undefined if it is malformed. */
export function readReplicaPages({ bytes, view, bodyStart, bodyLength }: Frame): NamedPage[] | undefined {
  const pages: NamedPage[] = [];
  const end = bodyStart + bodyLength;
  for (let at = bodyStart; at < end;) {
    const start = at + PREFIX_BYTES;
    if (start > end || at - bodyStart > BODY_BYTES_MAX) return undefined;
    const name = latin1(bytes, at, PAGE_NAME_BYTES);
    at = start + view.getUint32(at + PAGE_NAME_BYTES);
    if (at === start || at > end) return undefined;
    pages.push({ name, bytes: bytes.subarray(start, at) });
  }
  return pages;
}
