/** Bounds the reports that are on their way to each node, so that a stalled node costs the others no events. */
import type { PubSubCounters } from '../../../base/counters.ts';
import { entryBytes } from './recent-table.ts';
import type { Report } from './rpcs.ts';

const BYTES_PER_TARGET_MAX = 16 * 1024 * 1024;

export class ReportCalls {
  readonly #bytes = new Map<string, number>();
  readonly #counters: PubSubCounters;

  constructor(counters: PubSubCounters) {
    this.#counters = counters;
  }

  /** Calls `send` at once if there is room. Otherwise, or if that rejects, the reports count as dropped. @returns whether it has called. */
  start(target: string, reports: readonly Report[], send: () => Promise<unknown>): boolean {
    const drop = () => {
      this.#counters.eventsDropped += reports.length;
    };
    if ((this.#bytes.get(target) ?? 0) > BYTES_PER_TARGET_MAX) {
      drop();
      return false;
    }
    const bytes = reports.reduce((sum, { key }) => sum + entryBytes(key), 0);
    this.#add(target, bytes);
    void send()
      .catch(drop)
      .then(() => this.#add(target, -bytes));
    return true;
  }

  #add(target: string, bytes: number): void {
    const total = (this.#bytes.get(target) ?? 0) + bytes;
    if (total === 0) this.#bytes.delete(target);
    else this.#bytes.set(target, total);
  }
}
