/**
 * Numbers that stand for the textual cursors of HSCAN, SSCAN and ZSCAN, because Redis clients parse a cursor as a number. A scan
 * whose handle this node does not know starts over. That only repeats elements, which Redis allows.
 */
import { RecencyMap } from '../../base/recency-map.js';
import type { Random } from '../../ports/random.js';

/** For each table: about 30,000 handles. */
const TABLE_BYTES_MAX = 4 * 1024 * 1024;
const ENTRY_BYTES = 128;
/** Lua prints up to 14 digits exactly. */
const HANDLE_HIGH_BITS = 14;

export type Handles = Pick<ScanHandles, 'issue' | 'resolve'>;

export class ScanHandles {
  readonly #random: Random;
  readonly #waiting = new Table();
  /** Kept for retries, but separately, so that a fast scan cannot evict the handle of a slow one. */
  readonly #used = new Table();

  constructor(random: Random) {
    this.#random = random;
  }

  /** A handle is random, so that one from another node or from before a restart is unknown. It is never 0. */
  issue(cursor: string): number {
    const handle = 1 + (this.#random.u32() >>> (32 - HANDLE_HIGH_BITS)) * 2 ** 32 + this.#random.u32();
    this.#waiting.add(handle, cursor);
    return handle;
  }

  resolve(handle: number): string | undefined {
    const cursor = this.#waiting.take(handle) ?? this.#used.take(handle);
    if (cursor !== undefined) this.#used.add(handle, cursor);
    return cursor;
  }
}

/** Evicts its oldest cursors, but never the newest. */
class Table {
  readonly #cursors = new RecencyMap<number, string>();
  #bytes = 0;

  add(handle: number, cursor: string): void {
    this.#cursors.set(handle, cursor);
    this.#bytes += ENTRY_BYTES + cursor.length;
    while (this.#bytes > TABLE_BYTES_MAX && this.#cursors.size > 1) this.take(this.#cursors.oldest!.key);
  }

  take(handle: number): string | undefined {
    const cursor = this.#cursors.get(handle);
    if (cursor === undefined) return undefined;
    this.#cursors.delete(handle);
    this.#bytes -= ENTRY_BYTES + cursor.length;
    return cursor;
  }
}
