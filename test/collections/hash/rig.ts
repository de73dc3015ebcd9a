/** A hash under one key, on which a test runs commands and expiry without a node. */
import { Collection } from '../../../src/collections/collection.ts';
import { partCounts, readPart } from '../../../src/collections/parts.ts';
import { TreeBuilder } from '../../../src/collections/tree-builder.ts';
import { expireFields, NO_PURGE } from '../../../src/ops/field-expiry.ts';
import { CommandRunner } from '../command-runner.ts';
import { loading, PageShelf } from '../page-shelf.ts';

export class HashRunner extends CommandRunner {
  get hash(): Collection | undefined {
    return this.values.get('k');
  }

  /** @returns the events, or undefined if nothing has changed. */
  expire(cutoffMs: number, allowance = NO_PURGE): readonly string[] | undefined {
    const outcome = loading(() => expireFields({ value: this.hash, expiryMs: 0 }, cutoffMs, allowance));
    if (outcome !== undefined) this.values.set('k', outcome.next.value as Collection | undefined);
    return outcome?.events;
  }
}

export function fieldsOf(fields: readonly string[]): string[] {
  return ['FIELDS', String(fields.length), ...fields];
}

export function* partsOf(hash: Collection, withTtls: boolean): Generator<Uint8Array> {
  for (const [section, end] of partCounts(hash, withTtls).entries())
    for (let rank = 0; rank < end;) {
      const { part, count } = loading(() => readPart(hash, section, rank, 60, withTtls));
      yield part;
      rank += count;
    }
}

export function built(parts: Iterable<Uint8Array>, hasTtls: boolean): Collection {
  const shelf = new PageShelf(32);
  const builder = new TreeBuilder('hash', shelf, 7, hasTtls);
  for (const part of parts) shelf.put(builder.add(part));
  const { pages, root } = builder.finish();
  shelf.put(pages);
  return Collection.decode(root).bind(shelf);
}
