/** Joins the pieces of a collection in bounded memory. Except in a list, they may come in any order, and overlap. */
import { type Collection, type CollectionType, WIDTHS } from '../../../src/collections/collection.js';
import { encodePart } from '../../../src/collections/parts.js';
import { ROW_SECTIONS, StreamCounts } from '../../../src/collections/stream/fragment.js';
import { SECTION } from '../../../src/collections/stream/layout.js';
import { SectionSorter } from './section-sorter.js';
import { SpooledCollection, stringsOf } from './spooled-collection.js';

const MEMORY_BYTES = 16 * 1024 * 1024;

export class CollectionSorter {
  readonly #type: CollectionType;
  readonly #sections: readonly SectionSorter[];

  /** The caller must close it. */
  constructor(type: CollectionType, memoryBytes = MEMORY_BYTES) {
    this.#type = type;
    this.#sections = WIDTHS[type].map((_, section) => new SectionSorter(type, section, memoryBytes));
  }

  add(piece: Collection): void {
    for (const section of this.#type === 'stream' ? ROW_SECTIONS : [0])
      for (const strings of stringsOf(piece, section)) this.#sections[section]!.add(strings);
  }

  /** @param pause is awaited between steps, and may throw to stop. */
  finish(pause: () => Promise<void>): Promise<SpooledCollection> {
    const type = this.#type;
    return SpooledCollection.build(type, async (result) => {
      const counts = type === 'stream' ? await this.#indexStream(pause) : undefined;
      for (const [section, sorter] of this.#sections.entries()) {
        for await (const strings of sorter.sorted(pause)) {
          result.sections[section]!.add(
            encodePart(type, section, counts?.fillIn(section, strings) ?? strings),
          );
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
