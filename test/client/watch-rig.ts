/** Consumers of the library's watches. */

import type { KvError } from '../../src/base/errors.ts';
import { FROM_HTTP } from '../../src/base/origin.ts';
import type { Watch, WatchEvent } from '../../src/client/index.ts';
import type { Cluster } from '../support/cluster.ts';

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

/** The number of watches that a node serves. */
export function watchesOn(cluster: Cluster, name: string): number {
  const { service } = cluster.machine(name).node!.host!;
  return service.open(service.newCaller(FROM_HTTP, 'test:1')).monitor().meters.watches.watches;
}
