/** Consumers of the library's watches. */
import type { KvError } from '../../src/base/errors.js';
import type { Watch, WatchEvent } from '../../src/client/index.js';

/** Reads a watch in the background. */
export class Follower {
  readonly events: WatchEvent[] = [];
  /** `ended`, or the error, once the loop has finished. */
  outcome: 'ended' | KvError | undefined;
  #shown = 0;

  constructor(watch: Watch) {
    void this.#follow(watch);
  }

  /** The events since the last call, as `key=value`. */
  news(): string[] {
    const news = this.events.slice(this.#shown).map((event) => `${event.keyText}=${event.valueText}`);
    this.#shown = this.events.length;
    return news;
  }

  async #follow(watch: Watch): Promise<void> {
    try {
      for await (const event of watch) this.events.push(event);
      this.outcome = 'ended';
    } catch (error) {
      this.outcome = error as KvError;
    }
  }
}
