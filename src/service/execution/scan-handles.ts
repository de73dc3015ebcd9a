/**
 * Numbers that stand for the textual cursors of HSCAN, SSCAN and ZSCAN, because Redis clients parse a cursor as a number. A handle
 * contains a tag of the node that has issued it, which any other node asks for the cursor. If that node has lost it or does not answer,
 * the scan starts over. That only repeats elements, which Redis allows.
 */
import { RecencyMap } from '../../base/recency-map.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import type { Random } from '../../ports/random.ts';
import { handle as handleRpc, peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';

export const SCAN_HANDLE = peerRpc('SCAN_HANDLE', 0xab, {
  request: s.map({ handle: s.count }),
  reply: s.map({ cursor: s.optional(s.string) }),
});

/** For each table: about 30,000 handles. */
const TABLE_BYTES_MAX = 4 * 1024 * 1024;
const ENTRY_BYTES = 128;
/** Together they stay within the 14 digits that Lua prints exactly. */
const TAGS = 64;
const RANDOM_HIGH_BITS = 8;
const HANDLES_PER_TAG = 2 ** (32 + RANDOM_HIGH_BITS);
const ASK_TIMEOUT_MS = 5000;

export type Handles = Pick<ScanHandles, 'issue' | 'resolve'>;

export interface ScanHandlesOptions {
  /** This node's. */
  readonly name: string;
  readonly random: Random;
  readonly links: () => Iterable<Pick<PeerLink, 'name' | 'call'>>;
}

export class ScanHandles {
  readonly handlers = [handleRpc(SCAN_HANDLE, ({ handle }) => ({ cursor: this.resolve(handle) }))];
  readonly #options: ScanHandlesOptions;
  readonly #waiting = new Table();
  /** Kept for retries, but separately, so that a fast scan cannot evict the handle of a slow one. */
  readonly #used = new Table();

  constructor(options: ScanHandlesOptions) {
    this.#options = options;
  }

  /** A handle is mostly random, so that one from before a restart is unknown. It is never 0. */
  issue(cursor: string): number {
    const { name, random } = this.#options;
    const drawn = (random.u32() >>> (32 - RANDOM_HIGH_BITS)) * 2 ** 32 + random.u32();
    const handle = 1 + tagOf(name) * HANDLES_PER_TAG + drawn;
    this.#waiting.add(handle, cursor);
    return handle;
  }

  /** Asks the peers that have the handle's tag. It never rejects. */
  async fetch(handle: number): Promise<string | undefined> {
    const tag = Math.floor((handle - 1) / HANDLES_PER_TAG);
    const asked = [...this.#options.links()]
      .filter(({ name }) => tagOf(name) === tag)
      .map(
        async (link) => (await link.call(SCAN_HANDLE, { handle }, ASK_TIMEOUT_MS)).cursor ?? Promise.reject(),
      );
    return Promise.any(asked).catch(() => undefined);
  }

  /** Undefined unless this node has issued the handle, and still has it. */
  resolve(handle: number): string | undefined {
    const cursor = this.#waiting.take(handle) ?? this.#used.take(handle);
    if (cursor !== undefined) this.#used.add(handle, cursor);
    return cursor;
  }
}

/** Several members can have the same tag. */
function tagOf(name: string): number {
  let tag = 0;
  for (let i = 0; i < name.length; i++) tag = (tag * 31 + name.charCodeAt(i)) % TAGS;
  return tag;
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
