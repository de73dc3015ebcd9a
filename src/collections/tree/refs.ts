/** What storage and replication need to know about trees: the names of pages, and which pages refer to which. */
import { latin1, setU32At, viewOf } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { Inner } from './inner.ts';
import { PAGE_NAME_BYTES, type PageName, type PageRef } from './page-source.ts';
import { topPages } from './root.ts';

const CRC_AT = 8;
const LOOK_AHEAD = 4;
const nameBytes = new Uint8Array(PAGE_NAME_BYTES);

/** The pages to which a root refers directly. @throws KvError if it is malformed. */
export function rootRefs(root: Uint8Array): PageRef[] {
  return ([] as PageRef[]).concat(...topPages(root).map(childRefs));
}

/** A leaf has none. @throws KvError if the page is malformed. */
export function childRefs(page: Uint8Array): PageRef[] {
  return page[0] === 0 ? [] : Inner.children(page).refs();
}

/**
 * The children of two pages, without most of those that both have. That leaves one or two each after most writes, and saves building
 * the other names. @throws KvError if a page is malformed.
 */
export function differingRefs(
  page: Uint8Array | undefined,
  other: Uint8Array | undefined,
): [PageRef[], PageRef[]] {
  if (!page?.[0] || !other?.[0]) return [page ? childRefs(page) : [], other ? childRefs(other) : []];
  const [a, b] = [Inner.children(page), Inner.children(other)];
  const [view, otherView] = [viewOf(page), viewOf(other)];
  const isShared = (index: number, otherIndex: number): boolean => {
    const at = a.nameOffsetAt(index);
    const otherAt = b.nameOffsetAt(otherIndex);
    for (let i = 0; i < PAGE_NAME_BYTES; i += 4)
      if (view.getInt32(at + i) !== otherView.getInt32(otherAt + i)) return false;
    return true;
  };
  const size = Math.min(a.size, b.size);
  let [head, tail] = [0, 0];
  while (head < size && isShared(head, head)) head++;
  while (head + tail < size && isShared(a.size - 1 - tail, b.size - 1 - tail)) tail++;
  // Edits at several places leave the children between them in order, so a short look ahead pairs those.
  const [added, dropped, end]: [PageRef[], PageRef[], number] = [[], [], b.size - tail];
  let next = head;
  for (let i = head; i < a.size - tail; i++) {
    const limit = Math.min(end, next + LOOK_AHEAD);
    let match = next;
    while (match < limit && !isShared(i, match)) match++;
    if (match === limit) added.push(a.refAt(i));
    else for (next++; next <= match; next++) dropped.push(b.refAt(next - 1));
  }
  for (; next < end; next++) dropped.push(b.refAt(next));
  return [added, dropped];
}

/** The total size of the pages below a root. @throws KvError if it is malformed. */
export function treeBytes(root: Uint8Array): number {
  return topPages(root).reduce((sum, page) => sum + (page[0] === 0 ? 0 : Inner.decode(page).bytesBelow), 0);
}

/** @param hashLo the low half of the key's hash. */
export function pageName(serialHi: number, serialLo: number, bytes: Uint8Array, hashLo: number): PageName {
  setU32At(nameBytes, 0, serialHi);
  setU32At(nameBytes, 4, serialLo);
  setU32At(nameBytes, CRC_AT, crc32(bytes, hashLo >>> 0));
  return latin1(nameBytes);
}

/** Whether the bytes have the CRC in the name. */
export function checkPage(name: PageName, bytes: Uint8Array, hashLo: number): boolean {
  let crc = 0;
  for (let i = CRC_AT; i < PAGE_NAME_BYTES; i++) crc = (crc << 8) | name.charCodeAt(i);
  return name.length === PAGE_NAME_BYTES && crc === (crc32(bytes, hashLo >>> 0) | 0);
}
