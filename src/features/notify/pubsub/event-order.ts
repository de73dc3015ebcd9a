/**
 * Notices keyspace events that may have changed places. A write replies once its events are confirmed, so the events of a later write follow
 * them. But it waits only until a deadline. An event that arrives after that may have been overtaken by one from another node.
 */
import { latin1 } from '../../../base/bytes.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import type { Clock } from '../../../ports/clock.ts';

const BYTES_MAX = 4 * 1024 * 1024;
const ENTRY_BYTES = 150;

export interface Arrival {
  /** The peer's name. */
  readonly source: string;
  /** Set if the message arrived after its deadline, to that deadline on this node's monotonic clock. */
  readonly overdueSinceMs: number | undefined;
}

interface LastEvent {
  /** Undefined for this node. */
  readonly source: string | undefined;
  readonly atMs: number;
  /** When the key last had an event from another source. */
  readonly otherAtMs: number;
}

export class EventOrder {
  readonly #clock: Clock;
  readonly #byKey = new RecencyMap<string, LastEvent>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it for each event, in the order of delivery. @returns whether an event of a later write may have come first. */
  isOvertaken(storedKey: Uint8Array, { source, overdueSinceMs = Infinity }: Partial<Arrival> = {}): boolean {
    const key = latin1(storedKey);
    const last = this.#byKey.get(key);
    const otherAtMs = (last?.source === source ? last?.otherAtMs : last?.atMs) ?? -Infinity;
    this.#byKey.set(key, { source, atMs: this.#clock.monotonicMs(), otherAtMs });
    if (last === undefined) this.#bytes += ENTRY_BYTES + key.length;
    while (this.#bytes > BYTES_MAX) {
      const oldest = this.#byKey.oldest!.key;
      this.#byKey.delete(oldest);
      this.#bytes -= ENTRY_BYTES + oldest.length;
    }
    return otherAtMs >= overdueSinceMs;
  }
}
