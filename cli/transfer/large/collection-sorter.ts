/** Joins the pieces of a collection in bounded memory. Except in a list, they may come in any order, and overlap. */

import { type Collection, type CollectionType, WIDTHS } from '../../../src/collections/collection.ts';
import { deadlineKey, splitTimedValue, timedValue } from '../../../src/collections/hash/layout.ts';
import { NUMBER_BYTES } from '../../../src/collections/number-key.ts';
import { encodePart } from '../../../src/collections/parts.ts';
import { ROW_SECTIONS, StreamCounts } from '../../../src/collections/stream/fragment.ts';
import { SECTION } from '../../../src/collections/stream/layout.ts';
import { SectionSorter } from './section-sorter.ts';
import { isTimed, SpooledCollection, stringsOf } from './spooled-collection.ts';
import { plainPairs } from './timed-hash.ts';

const MEMORY_BYTES = 16 * 1024 * 1024;

/** The sections that are read from the pieces. {@link CollectionSorter.finish} must derive the others. */
const GIVEN_SECTIONS: Readonly<Record<CollectionType, readonly number[]>> = {
  hash: [0],
  set: [0],
  zset: [0],
  list: [0],
  stream: ROW_SECTIONS,
};

export class CollectionSorter {
  /** Whether a piece had field TTLs. */
  isTimed = false;
  /** The only piece so far, if it is a hash with an order, which sorting would lose. Redis sends a small hash in one piece. */
  orderedHash: Collection | undefined;
  #isEmpty = true;
  readonly #memoryBytes: number;
  readonly #type: CollectionType;
  readonly #sections: readonly SectionSorter[];

  /** The caller must close it. */
  constructor(type: CollectionType, memoryBytes = MEMORY_BYTES) {
    this.#type = type;
    this.#memoryBytes = memoryBytes;
    this.#sections = WIDTHS[type].map((_, section) => new SectionSorter(type, section, memoryBytes));
  }

  add(piece: Collection): void {
    this.isTimed ||= isTimed(piece);
    this.orderedHash = this.#isEmpty && piece.hasOrder ? piece : undefined;
    this.#isEmpty = false;
    // A later piece may have the first TTL, so every hash is sorted in the timed form.
    const lacksDeadlines = this.#type === 'hash' && !isTimed(piece);
    for (const section of GIVEN_SECTIONS[this.#type])
      for (const strings of stringsOf(piece, section))
        this.#sections[section]!.add(lacksDeadlines ? timedPairs(strings) : strings);
  }

  /** @param pause is awaited between steps, and may throw to stop. */
  finish(pause: () => Promise<void>): Promise<SpooledCollection> {
    const type = this.#type;
    return SpooledCollection.build({ type, isTimed: this.isTimed }, async (result) => {
      if (result.isTimed) return this.#fillTimed(result, pause);
      const counts = type === 'stream' ? await this.#indexStream(pause) : undefined;
      for (const [section, sorter] of this.#sections.entries()) {
        for await (const strings of sorter.sorted(pause)) {
          const entries =
            type === 'hash' ? plainPairs(strings) : (counts?.fillIn(section, strings) ?? strings);
          result.sections[section]!.add(encodePart(type, section, entries));
          if (section > 0) continue;
          result.size += strings.length / WIDTHS[type][0]!;
          // Only now is each member's final score known.
          if (type === 'zset') this.#sections[1]!.add(byScore(strings));
        }
        result.length += result.sections[section]!.bytes;
        sorter.close();
      }
    });
  }

  close(): void {
    for (const sorter of this.#sections) sorter.close();
  }

  async #fillTimed(hash: SpooledCollection, pause: () => Promise<void>): Promise<void> {
    const [fields, deadlines] = [hash.sections[0]!, hash.sections[1]!];
    const byDeadline = new SectionSorter('set', 0, this.#memoryBytes);
    let ttls = 0;
    try {
      for await (const strings of this.#sections[0]!.sorted(pause)) {
        const keys = deadlineKeys(strings);
        fields.add(encodePart('hash', 0, strings, true));
        byDeadline.add(keys);
        hash.size += strings.length / 2;
        ttls += keys.length;
      }
      this.close();
      for await (const keys of byDeadline.sorted(pause)) deadlines.add(encodePart('hash', 1, keys, true));
    } finally {
      byDeadline.close();
    }
    // A node stores the values without their flags and deadlines, and indexes each TTL by field as well.
    const plainBytes = fields.bytes - hash.size - ttls * NUMBER_BYTES;
    hash.length = plainBytes + 2 * deadlines.bytes + ttls;
  }

  /** The result takes memory for each group, and for each consumer with pending entries. */
  async #indexStream(pause: () => Promise<void>): Promise<StreamCounts> {
    const [counts, sections] = [new StreamCounts(), this.#sections];
    for await (const strings of sections[SECTION.consumers]!.sorted(pause)) counts.addConsumers(strings);
    for await (const strings of sections[SECTION.pending]!.sorted(pause))
      sections[SECTION.owned]!.add(counts.addPending(strings));
    return counts;
  }
}

function byScore(byMember: readonly string[]): string[] {
  return Array.from({ length: byMember.length / 2 }, (_, i) => byMember[2 * i + 1]! + byMember[2 * i]!);
}

function timedPairs(pairs: readonly string[]): string[] {
  return pairs.map((text, i) => (i % 2 === 0 ? text : timedValue(text, 0)));
}

function deadlineKeys(timed: readonly string[]): string[] {
  const keys: string[] = [];
  for (let i = 0; i < timed.length; i += 2) {
    const [, deadlineMs] = splitTimedValue(timed[i + 1]!);
    if (deadlineMs !== 0) keys.push(deadlineKey(deadlineMs, timed[i]!));
  }
  return keys;
}
