/** The channels of messages that subscribers may have missed. Too many count as all channels. */
import { type Address, MESSAGE_OVERHEAD_BYTES } from '../../../service/channels.ts';

/** They fit in one frame. */
export const MISSED_BYTES_MAX = 4 * 1024 * 1024;

export type Missed = readonly Address[] | 'all';

export class MissedTopics {
  /** Undefined for all. */
  #addresses: Map<string, Address> | undefined = new Map();
  #bytes = 0;

  get missed(): Missed {
    return this.#addresses === undefined ? 'all' : [...this.#addresses.values()];
  }

  add(addresses: Iterable<Address> | 'all'): void {
    if (addresses === 'all') this.#addresses = undefined;
    else
      for (const { kind, channel } of addresses) {
        if (this.#addresses === undefined) return;
        const id = idOf({ kind, channel });
        if (this.#addresses.has(id)) continue;
        this.#addresses.set(id, { kind, channel });
        this.#bytes += bytesOfId(id);
        if (this.#bytes > MISSED_BYTES_MAX) this.#addresses = undefined;
      }
  }
}

export function idOf({ kind, channel }: Address): string {
  return (kind === 'shard' ? 's' : 'c') + channel;
}

export function addressOf(id: string): Address {
  return { kind: id[0] === 's' ? 'shard' : 'channel', channel: id.slice(1) };
}

export function bytesOfId(id: string): number {
  return MESSAGE_OVERHEAD_BYTES + id.length;
}
