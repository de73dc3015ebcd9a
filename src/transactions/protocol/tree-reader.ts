/** Reads the writes in the tree of a paged transaction record. It keeps no page between two reads, and fails if one is missing. */

import { latin1 } from '../../base/bytes.ts';
import { type Collection, decodeValue } from '../../collections/collection.ts';
import type { SectionEditor } from '../../collections/section-editor.ts';
import { plain } from '../../collections/strings.ts';
import { type NamedPage, PAGE_NAME_BYTES } from '../../collections/tree/page-source.ts';
import type { CommittedWrites } from './committed-writes.ts';
import {
  malformedRecord,
  type NewPages,
  NO_WRITES,
  type Writes,
  type WrittenState,
} from './transaction-record.ts';
import { CHUNK_FIELD, decodeHead, fieldOf, type Head, KEY_FIELD, PAGE_FIELD } from './tree-format.ts';
import { PAGES_PER_SLICE } from './tree-writer.ts';

/** Repeats `read` on the bound tree until it has its pages. @throws KvError */
export type Evaluate = <T>(read: (tree: Collection) => T) => Promise<T>;

const SLICE_ENTRIES_MAX = 1024;

export class TreeReader implements CommittedWrites {
  readonly #evaluate: Evaluate;
  readonly #sliceBytes: number;

  constructor(evaluate: Evaluate, pageBytes: number) {
    this.#evaluate = evaluate;
    this.#sliceBytes = PAGES_PER_SLICE * pageBytes;
  }

  async lookUp(key: Uint8Array): Promise<Writes> {
    const name = latin1(key);
    const head = await this.#read((entries) => entries.get(KEY_FIELD + name));
    return head === undefined ? NO_WRITES : new Map([[name, await this.#stateOf(decodeHead(bytesOf(head)))]]);
  }

  async *batches(skipped = 0): AsyncIterable<Writes> {
    for await (const strings of this.#slices(KEY_FIELD, PAGE_FIELD, skipped)) {
      let batch = new Map<string, WrittenState>();
      for (let at = 0, chunkedBytes = 0; at < strings.length; at += 2) {
        const head = decodeHead(bytesOf(strings[at + 1]!));
        batch.set(strings[at]!.slice(KEY_FIELD.length), await this.#stateOf(head));
        if (typeof head.value === 'number') chunkedBytes += head.value;
        if (chunkedBytes < this.#sliceBytes && at + 2 < strings.length) continue;
        yield batch;
        [batch, chunkedBytes] = [new Map(), 0];
      }
    }
  }

  async #stateOf({ value, number, expiryMs, isCollection, hasPages }: Head): Promise<WrittenState> {
    const bytes = typeof value === 'number' ? await this.#join(number, value) : value;
    const state = { value: bytes && decodeValue(bytes, isCollection), expiryMs };
    return hasPages ? { ...state, newPages: this.#pagesOf(number) } : state;
  }

  async #join(number: number, length: number): Promise<Uint8Array> {
    const value = Buffer.allocUnsafe(length);
    let filled = 0;
    for await (const strings of this.#slices(fieldOf(CHUNK_FIELD, number), fieldOf(CHUNK_FIELD, number + 1)))
      for (let at = 1; at < strings.length; at += 2) filled += value.write(strings[at]!, filled, 'latin1');
    if (filled !== length) throw malformedRecord();
    return plain(value);
  }

  #pagesOf(number: number): NewPages {
    const prefix = fieldOf(PAGE_FIELD, number);
    return {
      slices: () => pagesIn(this.#slices(prefix, fieldOf(PAGE_FIELD, number + 1))),
      find: (refs) =>
        this.#read((entries) => {
          const fields = refs.map(({ name }) => prefix + name);
          entries.prefetch(fields);
          return fields.map((field) => entries.get(field)).map((page) => (page ? bytesOf(page) : undefined));
        }),
    };
  }

  /** The strings of the entries with fields in [from, to), except the first `skipped`. */
  async *#slices(from: string, to: string, skipped = 0): AsyncIterable<string[]> {
    const [start, end] = await this.#read(
      (entries) => [entries.countBelow(from), entries.countBelow(to)] as const,
    );
    for (let rank = start + skipped; rank < end;) {
      const strings = await this.#read((entries) =>
        entries.slice(
          rank,
          Math.min(end, rank + SLICE_ENTRIES_MAX, entries.endWithin(rank, this.#sliceBytes)),
        ),
      );
      rank += strings.length / 2;
      yield strings;
    }
  }

  #read<T>(read: (entries: SectionEditor) => T): Promise<T> {
    return this.#evaluate((tree) => read(tree.open(0)));
  }
}

async function* pagesIn(slices: AsyncIterable<string[]>): AsyncIterable<NamedPage[]> {
  for await (const strings of slices)
    yield Array.from({ length: strings.length / 2 }, (_, i) => ({
      name: strings[2 * i]!.slice(-PAGE_NAME_BYTES),
      bytes: bytesOf(strings[2 * i + 1]!),
    }));
}

function bytesOf(text: string): Uint8Array {
  return plain(Buffer.from(text, 'latin1'));
}
