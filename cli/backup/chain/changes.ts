/** The keys that differ between a moment and the one before it: from its increment if it has one, and otherwise by comparison. */
import { equalBytes } from '../../../src/base/bytes.ts';
import { RecencyMap } from '../../../src/base/recency-map.ts';
import { Collection, type CollectionType, type Value } from '../../../src/collections/collection.ts';
import { decodePart } from '../../../src/collections/parts.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import type { BackupRecord } from '../../../src/wire/backup-records.ts';
import type { Change } from '../change-block.ts';
import { type Chain, type ChainFile, fileOf, type Moment } from './chain.ts';
import { DELETED_DIGEST, DIGEST_BYTES, recordDigest } from './digest.ts';
import { KeyTable } from './key-table.ts';
import { blocksOfFiles, type Reading, recordsOf, requireFinished } from './moment.ts';
import { needsParts, type PageCache, TreeAssembler } from './tree-assembler.ts';

export type KeyChange = { readonly key: Uint8Array } & (
  | { readonly kind: 'deleted' }
  | { readonly kind: 'value'; readonly expiryMs: number; readonly value: Value }
  /** A collection that a backup holds in parts. */
  | {
      readonly kind: 'large';
      readonly expiryMs: number;
      readonly type: CollectionType;
      readonly bytes: number;
    }
);

const CACHE_BYTES_MAX = 128 * 1024 * 1024;
const CACHE_ENTRY_BYTES = 200;

export class ChangeReader {
  readonly #reading: Required<Pick<Reading, 'wants' | 'signal'>>;
  /** Without it, each change of a paged value would be a search through the earlier files. */
  readonly #cache = new RecentPages();

  constructor(reading: Required<Pick<Reading, 'wants' | 'signal'>>) {
    this.#reading = reading;
  }

  /** @throws UsageError */
  changes(chain: Chain, before: Moment, moment: Moment): AsyncGenerator<KeyChange> {
    const increment = fileOf(moment, 'increment');
    return increment === undefined
      ? this.#compare(chain, before, moment)
      : this.#read(chain, before, increment);
  }

  async *#read(chain: Chain, before: Moment, increment: ChainFile): AsyncGenerator<KeyChange> {
    const { wants } = this.#reading;
    const trees = new TreeAssembler(this.#cache);
    try {
      for await (const { block } of blocksOfFiles(chain, [increment], this.#reading))
        if ('records' in block) yield* block.records.filter(({ key }) => wants(key)).map(valueChange);
        else for (const change of block.changes) if (wants(change.key)) yield* keyChanges(change, trees);
      if (trees.unfinishedKey === undefined) return;
      // A full backup has no pages.
      for await (const { block } of blocksOfFiles(chain, chain.filesOf(before).slice(0, -1), this.#reading)) {
        if ('changes' in block)
          for (const change of block.changes) if (change.kind === 'page') yield* keyChanges(change, trees);
        if (trees.unfinishedKey === undefined) return;
      }
      requireFinished(chain, trees);
    } finally {
      trees.close();
    }
  }

  async *#compare(chain: Chain, before: Moment, moment: Moment): AsyncGenerator<KeyChange> {
    const earlier = new KeyTable(await loadKeyHasher(), DIGEST_BYTES);
    for await (const { change, digest } of this.#states(chain, before)) earlier.add(change.key, digest);
    for await (const { change, digest } of this.#states(chain, moment)) {
      const old = earlier.get(change.key);
      if (old === undefined || !equalBytes(old, digest)) yield change;
      // No record has this digest, so it can mark the keys that still exist.
      old?.set(DELETED_DIGEST);
    }
    for (const { key, payload } of earlier.entries())
      if (!equalBytes(payload, DELETED_DIGEST)) yield { kind: 'deleted', key };
  }

  /** Each key of a moment, with the digest of its state. */
  async *#states(chain: Chain, moment: Moment): AsyncGenerator<{ change: KeyChange; digest: Uint8Array }> {
    let [digest, bytes] = [DELETED_DIGEST, 0];
    for await (const batch of recordsOf(chain, moment, this.#reading))
      for (const record of batch) {
        const { key, expiryMs, value, part } = record;
        const continues = part?.isFirst === false;
        digest = recordDigest(record, continues ? digest : undefined);
        bytes = (continues ? bytes : 0) + value.length;
        if (part === undefined) yield { change: valueChange(record), digest };
        else if (part.isLast)
          yield {
            change: { kind: 'large', key, expiryMs, type: decodePart(value as Uint8Array).type, bytes },
            digest,
          };
      }
  }
}

function valueChange({ key, expiryMs, value }: BackupRecord): KeyChange {
  return { kind: 'value', key, expiryMs, value };
}

function keyChanges(change: Change, trees: TreeAssembler): Iterable<KeyChange> {
  if (change.kind === 'deleted') return [change];
  if (change.kind === 'page') return trees.addPage(change.key, change).map(valueChange);
  const tree = Collection.decode(change.root);
  if (!needsParts(tree)) return trees.addRoot(change).map(valueChange);
  return [{ kind: 'large', key: change.key, expiryMs: change.expiryMs, type: tree.type, bytes: tree.length }];
}

class RecentPages implements PageCache {
  readonly #pages = new RecencyMap<string, Uint8Array>();
  #bytes = 0;

  get(id: string): Uint8Array | undefined {
    const page = this.#pages.get(id);
    if (page !== undefined) this.#pages.set(id, page);
    return page;
  }

  set(id: string, page: Uint8Array): void {
    if (!this.#pages.has(id)) this.#bytes += CACHE_ENTRY_BYTES + id.length + page.length;
    this.#pages.set(id, page);
    while (this.#bytes > CACHE_BYTES_MAX) {
      const { key, value } = this.#pages.oldest!;
      this.#bytes -= CACHE_ENTRY_BYTES + key.length + value.length;
      this.#pages.delete(key);
    }
  }
}
