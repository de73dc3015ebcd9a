/**
 * The flat encoding of a collection, which clients receive and a small collection's record holds:
 *
 *     u8 type · section …        section: u32 page count · (u8 entries · u32 bytes) … · page …
 */
import { setU32At, u32At } from '../base/bytes.ts';
import type { Section } from './entries.ts';
import { PAGE_BYTES_MAX, PAGE_ENTRIES_MAX, type Page, StoredPage } from './page.ts';
import type { Width } from './section-editor.ts';
import { entryEnd, malformed, type Target } from './strings.ts';

const TYPE_BYTES = 1;
const PAGE_COUNT_BYTES = 4;
const DIRECTORY_ENTRY_BYTES = 5;
const RUN_PAGES = 16;

export function flatLength(sections: readonly Section[]): number {
  let length = TYPE_BYTES;
  for (const { pages, bytes } of sections) length += directoryBytes(pages.length) + bytes;
  return length;
}

/** A close upper bound on {@link flatLength} for sections from {@link sectionOfRun}. */
export function flatLengthMax(sections: readonly Pick<Section, 'count' | 'bytes'>[]): number {
  let length = TYPE_BYTES;
  for (const { count, bytes } of sections)
    length += directoryBytes(1 + Math.floor(count / PAGE_ENTRIES_MAX + (2 * bytes) / PAGE_BYTES_MAX)) + bytes;
  return length;
}

export function directoryBytes(pageCount: number): number {
  return PAGE_COUNT_BYTES + pageCount * DIRECTORY_ENTRY_BYTES;
}

/** Cuts a run of entries into full pages, which refer to it. */
export function sectionOfRun(run: Uint8Array, width: Width): Section {
  const pages: Page[] = [];
  let count = 0;
  for (let start = 0, end = 0; start < run.length; start = end) {
    let entries = 0;
    for (; entries < PAGE_ENTRIES_MAX && end < run.length; entries++) {
      const next = entryEnd(run, end, width);
      if (entries > 0 && next - start > PAGE_BYTES_MAX) break;
      end = next;
    }
    pages.push(new StoredPage(run, start, end - start, entries, width));
    count += entries;
  }
  return { pages, count, bytes: run.length };
}

/** The inverse of {@link sectionOfRun}, a few pages at a time. */
export function* runsOfSection({ pages }: Section): Generator<Uint8Array> {
  for (let first = 0; first < pages.length; first += RUN_PAGES) {
    const some = pages.slice(first, first + RUN_PAGES);
    const run = Buffer.allocUnsafe(some.reduce((sum, { bytes }) => sum + bytes, 0));
    let at = 0;
    for (const page of some) {
      page.writeTo(run, at);
      at += page.bytes;
    }
    yield run;
  }
}

/** @param start the offset of the type, as in {@link writeSections}. */
export function readSections(bytes: Uint8Array, widths: readonly Width[], start = 0): Section[] {
  let at = start + TYPE_BYTES;
  const sections = widths.map((width): Section => {
    let entryAt = at + PAGE_COUNT_BYTES;
    const first = entryAt + u32At(bytes, at) * DIRECTORY_ENTRY_BYTES;
    if (entryAt > bytes.length || first > bytes.length) throw malformed('a directory is incomplete');
    const pages: Page[] = [];
    let count = 0;
    for (at = first; entryAt < first; entryAt += DIRECTORY_ENTRY_BYTES) {
      const entries = bytes[entryAt]!;
      const size = u32At(bytes, entryAt + 1);
      if (entries === 0 || entries > PAGE_ENTRIES_MAX || size < entries * width || at + size > bytes.length)
        throw malformed('a directory entry is out of range');
      pages.push(new StoredPage(bytes, at, size, entries, width));
      count += entries;
      at += size;
    }
    return { pages, count, bytes: at - first };
  });
  if (at !== bytes.length) throw malformed('bytes follow the last page');
  return sections;
}

export function writeSections(target: Target, code: number, sections: readonly Section[], start = 0): void {
  target[start] = code;
  let at = start + TYPE_BYTES;
  for (const { pages } of sections) {
    setU32At(target, at, pages.length);
    let entryAt = at + PAGE_COUNT_BYTES;
    at = entryAt + pages.length * DIRECTORY_ENTRY_BYTES;
    for (const page of pages) {
      target[entryAt] = page.count;
      setU32At(target, entryAt + 1, page.bytes);
      page.writeTo(target, at);
      entryAt += DIRECTORY_ENTRY_BYTES;
      at += page.bytes;
    }
  }
}
