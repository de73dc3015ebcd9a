/**
 * A *fragment* holds some *rows* of a stream: its state, groups, consumers, pending entries or entries. It need not be a valid
 * stream, and its counts and its index by consumer mean nothing. They are derived once all rows are together.
 */
import { Collection, WIDTHS } from '../collection.ts';
import { EMPTY_SECTION, Entries } from '../entries.ts';
import { type Entry, requireEntrySize } from '../section-editor.ts';
import {
  decodeAll,
  decodeConsumer,
  decodeGroup,
  decodePending,
  encodeConsumer,
  encodeGroup,
  ownedKey,
  prefixOf,
  SECTION,
} from './layout.ts';

/** The sections with rows, in the order that users see. */
export const ROW_SECTIONS: readonly number[] = [
  SECTION.state,
  SECTION.groups,
  SECTION.consumers,
  SECTION.pending,
  SECTION.entries,
];

export class FragmentBuilder {
  readonly #sections = WIDTHS.stream.map((width) => new Entries(EMPTY_SECTION, width));

  /** @returns false if it has replaced a row. @throws KvError `TOO_LARGE` */
  add(section: number, row: Entry): boolean {
    requireEntrySize(row);
    return this.#sections[section]!.put(row);
  }

  addAll(section: number, strings: readonly string[]): this {
    const width = WIDTHS.stream[section]!;
    for (let at = 0; at < strings.length; at += width) this.add(section, strings.slice(at, at + width));
    return this;
  }

  seal(): Collection {
    return Collection.of(
      'stream',
      this.#sections.map((entries) => entries.seal()),
    );
  }

  /** Call it instead of {@link seal} if these are all rows of the stream. It does not validate them. */
  complete(): Collection {
    const counts = new StreamCounts();
    const stringsOf = (section: number) => this.#sections[section]!.slice();
    counts.addConsumers(stringsOf(SECTION.consumers));
    this.addAll(SECTION.owned, counts.addPending(stringsOf(SECTION.pending)));
    for (const section of [SECTION.groups, SECTION.consumers])
      this.addAll(section, counts.fillIn(section, stringsOf(section)));
    return this.seal();
  }
}

/** Counts the consumers of each group, and the pending entries of each consumer. */
export class StreamCounts {
  readonly #consumers = new Map<string, number>();
  readonly #pending = new Map<string, number>();

  addConsumers(strings: readonly string[]): void {
    for (const { group } of decodeAll(strings, decodeConsumer)) increment(this.#consumers, group);
  }

  /** @returns their strings in the index by consumer, unsorted. */
  addPending(strings: readonly string[]): string[] {
    const pending = decodeAll(strings, decodePending);
    for (const { group, consumer } of pending) increment(this.#pending, prefixOf(group) + consumer);
    return pending.map(ownedKey);
  }

  /** The same rows of any section, with their counts. */
  fillIn(section: number, strings: readonly string[]): readonly string[] {
    if (section === SECTION.groups)
      return decodeAll(strings, (key, value) =>
        encodeGroup({ ...decodeGroup(key, value), consumerCount: this.#consumers.get(key) ?? 0 }),
      ).flat();
    if (section !== SECTION.consumers) return strings;
    return decodeAll(strings, (key, value) =>
      encodeConsumer({ ...decodeConsumer(key, value), pendingCount: this.#pending.get(key) ?? 0 }),
    ).flat();
  }
}

/**
 * The consumer that owns the entries which Redis's XNACK has released. It has the empty name, as Redis shows it, unless that is
 * taken. A real consumer must not get the entries, because it would find them in its history.
 */
export function holderName(taken: ReadonlySet<string>): string {
  let name = '';
  for (let i = 1; taken.has(name); i++) name = `released-${i}`;
  return name;
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
