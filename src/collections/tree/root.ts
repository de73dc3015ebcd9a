/**
 * The encodings of a tree. Their markers are where a flat collection has a page count.
 *
 *     root    u8 type · u32 0xffffffff · u32 flat length · (u32 length · top page) × sections · u32 length of the root
 *     packed  u8 type · u32 0xfffffffe · u32 flat length · (name · u32 length · page) … · root
 */
import { copyBytes, latin1, setU32At, u32At } from '../../base/bytes.ts';
import { flatLengthMax } from '../flat.ts';
import { malformed, plain, writeText } from '../strings.ts';
import { HEIGHT_BYTES, type Node } from './node.ts';
import type { PagesByName } from './node-reader.ts';
import { PAGE_NAME_BYTES, type PageName } from './page-source.ts';

const ROOT_MARKER = 0xffffffff;
const PACKED_MARKER = 0xfffffffe;
const MARKER_AT = 1;
const FLAT_LENGTH_AT = 5;
const HEADER_BYTES = 9;
const LENGTH_BYTES = 4;

/** What a page adds to the packed encoding, besides its own bytes. */
export const PACKED_PAGE_BYTES = PAGE_NAME_BYTES + LENGTH_BYTES;

export function isTreeEncoding(bytes: Uint8Array): boolean {
  return bytes.length > HEADER_BYTES && u32At(bytes, MARKER_AT) >= PACKED_MARKER;
}

export function isPacked(bytes: Uint8Array): boolean {
  return u32At(bytes, MARKER_AT) === PACKED_MARKER;
}

export function lengthOfTree(bytes: Uint8Array): number {
  return u32At(bytes, FLAT_LENGTH_AT);
}

/** The last bytes of the last section, in Latin-1. In a tree, that section must be a leaf in the root. */
export function tailOf(encoded: Uint8Array, length: number): string {
  return latin1(encoded, encoded.length - (isTreeEncoding(encoded) ? LENGTH_BYTES : 0) - length, length);
}

export function rootLength(tops: readonly Node[]): number {
  return tops.reduce((sum, { length }) => sum + LENGTH_BYTES + length, HEADER_BYTES + LENGTH_BYTES);
}

/** @param tops without drafts. */
export function encodeRoot(code: number, tops: readonly Node[]): Uint8Array {
  const root = Buffer.allocUnsafe(rootLength(tops));
  root[0] = code;
  setU32At(root, MARKER_AT, ROOT_MARKER);
  setU32At(root, FLAT_LENGTH_AT, flatLengthMax(tops));
  let at = HEADER_BYTES;
  for (const top of tops) {
    setU32At(root, at, top.length);
    root[at + LENGTH_BYTES] = top.height;
    at = top.writeItems(root, at + LENGTH_BYTES + HEIGHT_BYTES);
  }
  setU32At(root, at, root.length);
  return plain(root);
}

/** A view of each section's top page. @throws KvError if the root is malformed. */
export function topPages(root: Uint8Array): Uint8Array[] {
  const end = root.length - LENGTH_BYTES;
  if (end <= HEADER_BYTES || u32At(root, MARKER_AT) !== ROOT_MARKER || u32At(root, end) !== root.length)
    throw malformed('a root is incomplete');
  const pages: Uint8Array[] = [];
  for (let at = HEADER_BYTES; at < end;) {
    const page = pageAt(root, at, end);
    pages.push(page);
    at += LENGTH_BYTES + page.length;
  }
  return pages;
}

export function pack(root: Uint8Array, pages: PagesByName): Uint8Array {
  let length = HEADER_BYTES + root.length;
  for (const page of pages.values()) length += PACKED_PAGE_BYTES + page.length;
  const packed = Buffer.allocUnsafe(length);
  packed.set(root.subarray(0, HEADER_BYTES));
  setU32At(packed, MARKER_AT, PACKED_MARKER);
  let at = HEADER_BYTES;
  for (const [name, page] of pages) {
    setU32At(packed, writeText(packed, at, name), page.length);
    packed.set(page, at + PACKED_PAGE_BYTES);
    at += PACKED_PAGE_BYTES + page.length;
  }
  packed.set(root, at);
  return plain(packed);
}

/** The results are copies. @throws KvError if the encoding is malformed. */
export function unpack(packed: Uint8Array): { root: Uint8Array; pages: PagesByName } {
  const end = packed.length - u32At(packed, packed.length - LENGTH_BYTES);
  if (end < HEADER_BYTES) throw malformed('a root is incomplete');
  const pages = new Map<PageName, Uint8Array>();
  for (let at = HEADER_BYTES; at < end;) {
    const page = pageAt(packed, at + PAGE_NAME_BYTES, end);
    pages.set(latin1(packed, at, PAGE_NAME_BYTES), copyBytes(page));
    at += PACKED_PAGE_BYTES + page.length;
  }
  return { root: copyBytes(packed.subarray(end)), pages };
}

function pageAt(bytes: Uint8Array, lengthAt: number, end: number): Uint8Array {
  const start = lengthAt + LENGTH_BYTES;
  const length = u32At(bytes, lengthAt);
  if (length < HEIGHT_BYTES || start + length > end) throw malformed('a page is incomplete');
  return bytes.subarray(start, start + length);
}
