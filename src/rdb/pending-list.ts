/**
 * The pending entries of one consumer group. RDB lists them with their deliveries first, and then again by consumer with only
 * their ids. The list joins the two, in 33 bytes for each entry.
 */
import { spend } from '../base/work-meter.ts';
import { ID_BYTES } from '../collections/stream/id.ts';
import type { Pending } from '../collections/stream/layout.ts';
import { CUT_SHORT, type RdbReader } from './reader.ts';

const [TIME_AT, DELIVERIES_AT, CLAIMED_AT, ENTRY_BYTES] = [
  ID_BYTES,
  ID_BYTES + 8,
  ID_BYTES + 16,
  ID_BYTES + 17,
];
const INPUT_BYTES_MIN = ID_BYTES + 9;
const COMPARISON_STEPS = 4;

export class PendingList {
  unclaimed: number;
  readonly #reader: RdbReader;
  /** Sorted by id. */
  readonly #entries: Buffer;

  /** Reads the first list. */
  constructor(reader: RdbReader) {
    this.#reader = reader;
    this.unclaimed = reader.count();
    if (this.unclaimed * INPUT_BYTES_MIN > reader.remaining) throw reader.malformed(CUT_SHORT);
    reader.admit(this.unclaimed * ENTRY_BYTES);
    const entries = Buffer.alloc(this.unclaimed * ENTRY_BYTES);
    this.#entries = entries;
    for (let at = 0; at < entries.length; at += ENTRY_BYTES) {
      const id = reader.raw(ID_BYTES);
      if (at > 0 && this.#compare(id, at - ENTRY_BYTES) <= 0)
        throw reader.malformed('the pending entries of a group are out of order');
      entries.set(id, at);
      entries.writeDoubleLE(Math.max(0, reader.time()), at + TIME_AT);
      entries.writeDoubleLE(reader.length(), at + DELIVERIES_AT);
    }
  }

  /** Reads an id, and returns its entry. Each can be claimed once. */
  claimNext(): Pick<Pending, 'id' | 'deliveredMs' | 'deliveries'> {
    const [id, entries] = [this.#reader.raw(ID_BYTES), this.#entries];
    const at = this.#find(id);
    if (at === undefined || entries[at + CLAIMED_AT] === 1)
      throw this.#reader.malformed("a consumer's pending entry is not among those of its group");
    entries[at + CLAIMED_AT] = 1;
    this.unclaimed -= 1;
    return {
      id: id.toString('latin1'),
      deliveredMs: entries.readDoubleLE(at + TIME_AT),
      deliveries: entries.readDoubleLE(at + DELIVERIES_AT),
    };
  }

  #find(id: Buffer): number | undefined {
    for (let [low, high] = [0, this.#entries.length / ENTRY_BYTES]; low < high;) {
      const middle = (low + high) >>> 1;
      const order = this.#compare(id, middle * ENTRY_BYTES);
      if (order === 0) return middle * ENTRY_BYTES;
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }

  #compare(id: Buffer, at: number): number {
    spend(COMPARISON_STEPS);
    return id.compare(this.#entries, at, at + ID_BYTES);
  }
}
