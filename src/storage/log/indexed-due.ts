/** The log engine's {@link DueEntries}. It finds records by their due marks, and reads their names from the log. */
import type { DueEntries, DueKind, DueQuery } from '../../ports/due-entries.ts';
import type { EntryHead } from '../../ports/entry-sizes.ts';
import { kindOfMark, markOf } from './due-marks.ts';
import { compareLocations, type EntryReader, headOf, type IndexEntry, indexEntryAt } from './entry-reader.ts';
import type { FilePins } from './file-pins.ts';
import type { KeyReader } from './key-reader.ts';
import type { LogState } from './log-state.ts';

/** Their heads take at most 2 MiB. */
const ENTRIES_PER_READ = 128;
/** Sorting more would take too long for one step. */
const SORTED_MAX = 8192;

interface Parts {
  readonly state: LogState;
  readonly reader: EntryReader;
  readonly keyReader: KeyReader;
  readonly pins: FilePins;
}

interface Chosen {
  readonly query: number;
  readonly slot: number;
  readonly entry: IndexEntry;
}

export class IndexedDue implements DueEntries {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get searched(): number {
    return this.#parts.state.marks.searched;
  }

  count(kind: DueKind, query: DueQuery): number {
    return this.#find(kind, query);
  }

  async read(
    kind: DueKind,
    queries: readonly DueQuery[],
    visit: (query: number, head: EntryHead | undefined) => void,
  ): Promise<void> {
    const { state, reader, pins } = this.#parts;
    const chosen: Chosen[] = [];
    for (const [query, { slot, untilMs }] of queries.entries()) {
      const found: number[] = [];
      this.#find(kind, { slot, untilMs }, found);
      for (const at of found)
        chosen.push({ query, slot, entry: indexEntryAt(state.index.table(slot)!.words, at) });
    }
    // Keys that are due together were often written together.
    if (chosen.length <= SORTED_MAX) chosen.sort((x, y) => compareLocations(x.entry, y.entry));
    const pin = pins.begin(state.nextNumber);
    try {
      while (chosen.length > 0) {
        const part = chosen.splice(-ENTRIES_PER_READ);
        await reader.read(part.map(({ entry }) => entry));
        for (const { query, slot, entry } of part) {
          const head = entry.key === undefined || entry.value?.length === 0 ? undefined : headOf(entry);
          if (head !== undefined) this.#correct(slot, entry, head.head);
          visit(query, head);
        }
      }
    } finally {
      pins.end(pin);
    }
  }

  kindOf(key: Uint8Array): DueKind | undefined {
    const { keyReader } = this.#parts;
    return keyReader.find(key) ? kindOfMark(keyReader.table!.markAt(keyReader.at)) : undefined;
  }

  /** A mark is at least as new as the record. A key without one may get a stale mark, which {@link read} corrects when it is due. */
  fill(key: Uint8Array, record: Uint8Array): void {
    const { keyReader, state } = this.#parts;
    const mark = markOf(record, 0, record.length);
    if (mark === 0 || !keyReader.find(key) || keyReader.table!.markAt(keyReader.at) !== 0) return;
    keyReader.table!.setMark(keyReader.at, mark);
    state.marks.onMarked(state.index.groupOf(key, 0, key.length), mark);
  }

  #find(kind: DueKind, { slot, untilMs }: DueQuery, found?: number[]): number {
    const { index, marks } = this.#parts.state;
    const table = index.table(slot);
    return table === undefined ? 0 : marks.find(table, slot, kind, untilMs, found);
  }

  #correct(slot: number, { a, b, location, extent }: IndexEntry, record: Uint8Array): void {
    if (markOf(record, 0, record.length) !== 0) return;
    const table = this.#parts.state.index.table(slot)!;
    const at = table.find(a, b);
    if (at >= 0 && table.words[at + 2] === location && table.words[at + 3] === extent) table.setMark(at, 0);
  }
}
