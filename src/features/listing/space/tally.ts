/** Adds up the keys that a member has measured, by folder, and keeps the largest. */
import { copyBytes, latin1 } from '../../../base/bytes.ts';
import { userKey } from '../../../base/databases.ts';
import { LARGEST_KEYS } from '../../../wire/requests/space.ts';
import { type KeySize, usageOf } from './key-sizes.ts';
import { folderLength } from './query.ts';
import type { SpaceQuery, Survey } from './rpc.ts';
import { addSums, bytesOf, marginOf, NO_SUMS, type Sums, sumsOfKey } from './sums.ts';

/** Of a member's reply. */
const ROWS_MAX = 2048;

export class Tally {
  readonly #query: SpaceQuery;
  readonly #rows = new Map<string, Sums>();
  /** Descending. */
  readonly #largest: Survey['largest'][number][] = [];
  #measuredKeys = 0;

  constructor(query: SpaceQuery) {
    this.#query = query;
  }

  add(position: string, size: KeySize, chance: number): void {
    const { key, type, expiryMs } = size;
    const own = userKey(key);
    const bytes = usageOf(size);
    const name = position[0] + latin1(own, this.#query.prefix.length, folderLength(position, this.#query));
    this.#rows.set(name, addSums(this.#rows.get(name) ?? NO_SUMS, sumsOfKey(bytes, expiryMs !== 0, chance)));
    this.#measuredKeys++;
    if (bytes <= (this.#largest[LARGEST_KEYS - 1]?.bytes ?? 0)) return;
    this.#largest.push({ key: copyBytes(key), type, bytes, expiryMs });
    this.#largest.sort((a, b) => b.bytes - a.bytes).splice(LARGEST_KEYS);
  }

  finish(): Pick<Survey, 'rows' | 'rest' | 'largest' | 'measuredKeys'> {
    // The lower bound decides, or the folders of single sampled keys would displace those that are known to be large.
    const rank = (sums: Sums) => bytesOf(sums) - marginOf(sums) / 2;
    const rows = [...this.#rows].sort((a, b) => rank(b[1]) - rank(a[1]));
    const rest = rows.splice(ROWS_MAX).reduce((sum, [, sums]) => addSums(sum, sums), NO_SUMS);
    return { rows, rest, largest: this.#largest, measuredKeys: this.#measuredKeys };
  }
}
