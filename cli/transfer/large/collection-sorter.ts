/** Joins the pieces of a collection in bounded memory. Except in a list, they may come in any order, and overlap. */
import { type Collection, type CollectionType, WIDTHS } from '../../../src/collections/collection.js';
import { encodePart } from '../../../src/collections/parts.js';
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
    for (const strings of stringsOf(piece, 0)) this.#sections[0]!.add(strings);
  }

  /** @param pause is awaited between steps, and may throw to stop. */
  finish(pause: () => Promise<void>): Promise<SpooledCollection> {
    const type = this.#type;
    return SpooledCollection.build(type, async (result) => {
      for (const [section, sorter] of this.#sections.entries()) {
        for await (const strings of sorter.sorted(pause)) {
          result.sections[section]!.add(encodePart(type, section, strings));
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
}

function byScore(byMember: readonly string[]): string[] {
  return Array.from({ length: byMember.length / 2 }, (_, i) => byMember[2 * i + 1]! + byMember[2 * i]!);
}
