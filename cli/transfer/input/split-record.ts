/** Joins the consecutive records in which an export has written one large collection. */
import { equalBytes } from '../../../src/base/bytes.ts';
import { formatCount, plural } from '../../../src/base/quantity.ts';
import type { Collection } from '../../../src/collections/collection.ts';
import { shortKey } from '../../text/byte-encoding.ts';
import { CollectionSorter } from '../large/collection-sorter.ts';
import { Spool } from '../large/spool.ts';
import { closeValue, rowCount, type SpooledCollection } from '../large/spooled-collection.ts';
import { MalformedLine } from '../malformed-line.ts';
import type { RecordLine } from '../record-line.ts';
import type { Item } from './item.ts';

export type PartRecord = RecordLine & Required<Pick<RecordLine, 'part'>> & { readonly value: Collection };

export function isPart(record: Item['record']): record is PartRecord {
  return 'part' in record;
}

export class SplitRecord {
  /** The line or record number of the first part. */
  readonly number: number;
  readonly first: PartRecord;
  /** The text of the parts, for the rejects file. */
  readonly lines = new Spool();
  readonly #sorter: CollectionSorter;
  #count = 0;
  #problem: string | undefined;
  #joined: SpooledCollection | undefined;

  /** The caller must add the first part too, and close the result. */
  constructor(number: number, first: PartRecord) {
    this.number = number;
    this.first = first;
    this.#sorter = new CollectionSorter(first.value.type);
  }

  /** A part with the offset 0 starts another copy of the key. */
  isContinuedBy(record: Item['record']): boolean {
    const { key, db } = this.first;
    return isPart(record) && record.part.offset > 0 && record.db === db && equalBytes(record.key, key);
  }

  /** @param position such as `line 3`. */
  add(record: PartRecord, position: string): void {
    this.#problem ??= this.#problemOf(record, position);
    if (this.#problem !== undefined) return;
    this.#sorter.add(record.value);
    this.#count += rowCount(record.value);
  }

  /** The result is valid until {@link close}. @param pause is awaited between the steps of the sort. */
  async join(pause: () => Promise<void>): Promise<SpooledCollection | MalformedLine> {
    const { total } = this.first.part;
    if (this.#problem !== undefined) return this.#refusal(this.#problem);
    if (this.#count < total)
      return this.#refusal(
        `its parts end after ${formatCount(this.#count)} of ${plural(total, 'element')}, so the file looks truncated or reordered`,
      );
    this.#joined = await this.#sorter.finish(pause);
    return rowCount(this.#joined) === total ? this.#joined : this.#refusal('its parts repeat an element');
  }

  close(): void {
    this.#sorter.close();
    this.lines.close();
    closeValue(this.#joined);
  }

  #problemOf({ value, part, expiresAtMs }: PartRecord, position: string): string | undefined {
    const { first } = this;
    if (
      value.type !== first.value.type ||
      part.total !== first.part.total ||
      expiresAtMs !== first.expiresAtMs
    )
      return `${position} has another type, total or expiry than the first part`;
    if (part.offset === this.#count) return undefined;
    return `${position} has the offset ${part.offset} instead of ${this.#count}, so parts are missing or out of order`;
  }

  #refusal(problem: string): MalformedLine {
    const { key, value } = this.first;
    return new MalformedLine(`the ${value.type} ${shortKey(key)} was not stored: ${problem}`);
  }
}
