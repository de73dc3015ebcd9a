/** The log engine's {@link EntrySizes}. The index has the length of every entry, so a sample can favour the large ones. */
import type { EntryHead, EntrySizes, SampledEntry, SampleInterval } from '../../ports/entry-sizes.ts';
import { type EntryReader, headOf, type IndexEntry, indexEntryAt } from './entry-reader.ts';
import type { FilePins } from './file-pins.ts';
import type { KeyReader } from './key-reader.ts';
import { ENTRY_WORDS, type KeyTable } from './key-table.ts';
import { lengthAt } from './location.ts';
import type { LogState } from './log-state.ts';

/** Their heads take at most 2 MiB. */
const ENTRIES_PER_READ = 128;
/** Each round of disk reads takes an event-loop turn, and turns are long on a busy node. */
const PARALLEL_READERS = 4;

interface Parts {
  readonly state: LogState;
  readonly reader: EntryReader;
  readonly keyReader: KeyReader;
  readonly pins: FilePins;
}

export class IndexSizes implements EntrySizes {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  totalOf(group: Uint8Array): { entries: number; bytes: number } {
    const table = this.#tableOf(group);
    return { entries: table?.count ?? 0, bytes: 4 * (table?.totalLength ?? 0) };
  }

  candidatesIn(group: Uint8Array, interval: SampleInterval): number {
    const table = this.#tableOf(group);
    return table === undefined ? 0 : candidatesOf(table, interval).length / ENTRY_WORDS;
  }

  async *sample(groups: readonly Uint8Array[], interval: SampleInterval): AsyncGenerator<SampledEntry[]> {
    const chosen = groups
      .flatMap((group) => this.#tableOf(group) ?? [])
      .flatMap((table) => choose(table, interval));
    while (chosen.length > 0) {
      // A merge may have moved the entries since they were chosen.
      const entries = chosen.splice(0, ENTRIES_PER_READ).flatMap(({ table, a, b }) => {
        const at = table.find(a, b);
        return at < 0 ? [] : indexEntryAt(table.words, at);
      });
      yield (await this.#read(entries)).map((entry) => {
        const { key, head, valueBytes } = headOf(entry);
        return {
          key,
          head,
          valueBytes,
          draw: drawOf(entry.a),
          chance: chanceOf(lengthAt(entry.extent), interval),
        };
      });
    }
  }

  async heads(keys: readonly Uint8Array[]): Promise<EntryHead[]> {
    const { keyReader } = this.#parts;
    const entries = keys.flatMap((key) => (keyReader.find(key) ? keyReader.indexEntry() : []));
    return (await this.#read(entries)).map(headOf);
  }

  #tableOf(group: Uint8Array) {
    const { index } = this.#parts.state;
    return index.table(index.groupOf(group, 0, group.length));
  }

  /** Returns the readable entries. */
  async #read(entries: readonly IndexEntry[]): Promise<IndexEntry[]> {
    const { state, reader, pins } = this.#parts;
    const pin = pins.begin(state.nextNumber);
    try {
      const share = Math.ceil(entries.length / PARALLEL_READERS);
      await Promise.all(
        Array.from({ length: PARALLEL_READERS }, (_, i) =>
          reader.read(entries.slice(i * share, (i + 1) * share)),
        ),
      );
      return entries.filter(({ key }) => key !== undefined);
    } finally {
      pins.end(pin);
    }
  }
}

/** The table is roughly ordered by draw, so the search ends where even its longest entry would not be chosen. */
function candidatesOf(table: KeyTable, interval: SampleInterval): Int32Array {
  return table.view(chanceOf(table.lengthMax, interval));
}

function choose(table: KeyTable, interval: SampleInterval) {
  const words = candidatesOf(table, interval);
  const chosen: { table: KeyTable; a: number; b: number }[] = [];
  for (let at = 0; at < words.length; at += ENTRY_WORDS) {
    const extent = words[at + 3]!;
    if (extent !== 0 && drawOf(words[at]!) < chanceOf(lengthAt(extent), interval))
      chosen.push({ table, a: words[at]!, b: words[at + 1]! });
  }
  return chosen;
}

function drawOf(hash: number): number {
  return (hash >>> 0) * 2 ** -32;
}

function chanceOf(length: number, { entries, bytes }: SampleInterval): number {
  return Math.min(1, Math.max(1 / entries, (4 * length) / bytes));
}
