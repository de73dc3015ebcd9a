/** The keys of one backup, or of one moment of a continuous backup. */
import { equalBytes } from '../../src/base/bytes.ts';
import { type Collection, encodeValue } from '../../src/collections/collection.ts';
import { collectionToJson } from '../../src/collections/json.ts';
import { isFollowed } from '../../src/features/backup/notes/followers.ts';
import type { BackupRecord } from '../../src/wire/backup-records.ts';
import { valueText } from '../support/watch-recorder.ts';
import { cellsIn } from './fields/cells.ts';
import type { Keys } from './keys.ts';
import { nameOf } from './values.ts';

export class BackupState {
  /** The keys that the pages of this backup or increment have named more than once. */
  readonly repeated: string[] = [];
  readonly #records: Map<string, BackupRecord>;
  readonly #named = new Set<string>();

  /** @param previous the moment that an increment starts from. */
  constructor(previous?: BackupState) {
    this.#records = new Map(previous === undefined ? [] : previous.#records);
  }

  /** Only the first part of a large collection is kept. Of the keys of a run, only those of jobs grow that large. */
  set(record: BackupRecord): void {
    if (record.part?.isFirst === false) return;
    this.#records.set(this.#name(record.key), record);
  }

  delete(key: Uint8Array): void {
    this.#records.delete(this.#name(key));
  }

  /** As the checkers know keys and values. */
  entries({ jobs, hashes }: Keys): [string, string][] {
    return [...this.#records].flatMap(([name, { value }]): [string, string][] => {
      if (!hashes.includes(name)) return jobs.includes(name) ? [] : [[name, nameOf(valueText({ value }))]];
      const json = collectionToJson(value as Collection) as { value: Record<string, string> };
      return cellsIn(name, json.value);
    });
  }

  /** The keys that differ, including those that no checker knows. Of a collection in parts, only the expiry is compared. */
  differingKeys(other: BackupState): string[] {
    return [...new Set([...this.#records.keys(), ...other.#records.keys()])].filter((name) => {
      const [a, b] = [this.#records.get(name), other.#records.get(name)];
      // A full backup also lists the marker of a restore.
      if (!isFollowed((a ?? b)!.key)) return false;
      if (a === undefined || b === undefined || a.expiryMs !== b.expiryMs) return true;
      return (a.part ?? b.part) === undefined && !equalBytes(encodeValue(a.value), encodeValue(b.value));
    });
  }

  #name(key: Uint8Array): string {
    const name = Buffer.from(key).toString();
    if (this.#named.has(name)) this.repeated.push(name);
    this.#named.add(name);
    return name;
  }
}
