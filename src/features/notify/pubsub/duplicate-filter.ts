/**
 * Lets each message of a forwarded transaction pass once. The arbiter publishes them, and the sender repeats them if the arbiter does not
 * report back. Both copies are in order, so a count for each publication is enough.
 */
import { RecencyMap } from '../../../base/recency-map.ts';
import type { MessageId } from '../../../service/channels.ts';

const PUBLICATIONS_MAX = 32_768;

export class DuplicateFilter {
  /** A repeat follows its original within seconds. */
  readonly #originals = new RecencyMap<string, number>();
  /** The original of a frozen arbiter may follow much later. Repeats are rare, so this table remembers them for long. */
  readonly #repeats = new RecencyMap<string, number>();

  passes({ publication, index, isRepeat }: MessageId): boolean {
    const passed = Math.max(this.#originals.get(publication) ?? 0, this.#repeats.get(publication) ?? 0);
    if (index < passed) return false;
    const table = isRepeat ? this.#repeats : this.#originals;
    table.set(publication, index + 1);
    if (table.size > PUBLICATIONS_MAX) table.delete(table.oldest!.key);
    return true;
  }
}
