/**
 * Decides whether a delete removed a value. Each accepting replica reports the record that it replaced, and the newest one counts: a
 * lagging replica may still hold a value that was deleted, overwritten or expired. A majority includes the last committed record.
 */
import { compareVersions } from '../../version/version.ts';
import type { Reply } from '../reply.ts';

export class ReplacedRecord {
  /** The newest replaced record had a value. */
  existed = false;
  #time = 0;
  #node = 0;

  reset(): void {
    this.existed = false;
    this.#time = 0;
    this.#node = 0;
  }

  /** A value that is reported without its version cannot be ruled out and so counts as the newest. */
  onApplied({ existed, time, node }: Reply): void {
    const rank = existed && time === 0 ? Number.MAX_SAFE_INTEGER : time;
    if (compareVersions(rank, node, this.#time, this.#node) <= 0) return;
    this.existed = existed;
    this.#time = rank;
    this.#node = node;
  }
}
