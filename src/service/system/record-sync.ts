/**
 * Keeps system records current on every node, and sends nothing for a record that has never been written.
 *
 * A node that knows of a record reads it periodically, and asks each peer to read it once per version and connection. A node learns that a
 * record exists from such a request, its own replica or its stored copy, so a change spreads even if its writer dies or all nodes restart. The value
 * itself always comes from a majority read, by this node or by the peer that sends a copy.
 */
import { type AnnouncedLink, Announcements } from '../../links/announcements.ts';
import { NO_VERSION } from '../../version/version.ts';
import { handle, peerRpc, type RequestOf } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { SystemRecord } from './system-record.ts';

export const RELOAD = peerRpc('RELOAD', 0xa0, {
  mayWait: true,
  request: s.map({ record: s.string, copy: s.optional(s.tuple(s.count, s.count, s.bytes)) }),
  reply: s.empty,
});

export const POLL_INTERVAL_MS = 5000;
export const RELOAD_TIMEOUT_MS = 2000;

export interface RecordSyncOptions {
  readonly links: () => Iterable<AnnouncedLink & { readonly hasFailedStorage: boolean }>;
  /** Whether this node's replica has a record of the key, committed or not. */
  readonly isStored: (key: Uint8Array) => boolean;
}

interface Followed {
  readonly record: SystemRecord<unknown>;
  readonly announcements: Announcements<RequestOf<typeof RELOAD>>;
  pollAtMs: number;
}

export class RecordSync {
  readonly handlers = [
    handle(RELOAD, async ({ record: name, copy }) => {
      const record = this.#followed.get(name)?.record;
      if (copy !== undefined) record?.onCopy({ time: copy[0], node: copy[1] }, copy[2]);
      await record?.load();
      await record?.storeCopy();
      return {};
    }),
  ];
  readonly #options: RecordSyncOptions;
  readonly #followed = new Map<string, Followed>();

  constructor(options: RecordSyncOptions) {
    this.#options = options;
  }

  follow(record: SystemRecord<unknown>): void {
    const announcements = new Announcements({
      rpc: RELOAD,
      timeoutMs: RELOAD_TIMEOUT_MS,
      version: () => record.version,
      whole: () => [requestOf(record)],
    });
    this.#followed.set(record.type.name, { record, announcements, pollAtMs: 0 });
  }

  /** Resolves when every responding peer has this node's version of a followed record, or has failed to load it. It never rejects. */
  async announce({ type, version }: SystemRecord<unknown>): Promise<void> {
    if (version === NO_VERSION) return;
    const { announcements } = this.#followed.get(type.name)!;
    // A member whose storage has failed still serves its clients.
    const links = [...this.#options.links()].filter((link) => link.isLive || link.hasFailedStorage);
    await Promise.all(links.map((link) => announcements.inform(link)));
  }

  onTick(nowMs: number): void {
    for (const followed of this.#followed.values()) {
      const { record } = followed;
      if (!record.isAvailable) continue;
      void record.storeCopy();
      if (record.version !== NO_VERSION) void this.announce(record);
      const isKnown = record.version !== NO_VERSION || record.value !== record.type.initial;
      if (nowMs < followed.pollAtMs) continue;
      followed.pollAtMs = nowMs + POLL_INTERVAL_MS;
      if (!isKnown && !this.#options.isStored(record.type.key)) continue;
      record.load().catch(() => {
        followed.pollAtMs = 0;
      });
    }
  }
}

function requestOf({ type, version, value }: SystemRecord<unknown>): RequestOf<typeof RELOAD> {
  if (type.isPushed !== true) return { record: type.name };
  return { record: type.name, copy: [version.time, version.node, type.encode(value)] };
}
