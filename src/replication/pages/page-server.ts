/** Serves this node's pages to its peers, and keeps the trees that they are copying while the key is written on. */
import { latin1 } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { RecencyMap } from '../../base/recency-map.js';
import { Semaphore } from '../../base/semaphore.js';
import { rootRefs } from '../../collections/tree/refs.js';
import { hashedKey, type KeyRef } from '../../ring/key-ref.js';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.js';
import type { ReplicaPeer } from '../peer.js';
import type { Parts } from '../replica/local-parts.js';
import { bytesOfPages } from './batches.js';
import { PAGES_FETCH, PAGES_PIN, PIN_MS } from './rpcs.js';

const LOADING_BYTES_MAX = 8 * 1024 * 1024;
const FETCHES_MAX = 4096;
/** A peer's fetches are refused while more than this is queued for it. */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;
const PINS_MAX = 1024;

export interface PageServerOptions extends Parts<'clock' | 'hasher' | 'pages' | 'scheduler'> {
  /** A peer found a page of this tree on no node. @returns whether this node holds the tree, and has found the same. */
  readonly onDoubted: (key: KeyRef, root: Uint8Array) => boolean;
}

export class PageServer {
  readonly handlers = [
    handle(PAGES_FETCH, (request, peer: ReplicaPeer) => this.#onFetch(request, peer)),
    handle(PAGES_PIN, (request) => this.#onPin(request)),
  ];
  readonly #options: PageServerOptions;
  readonly #window = new Semaphore(LOADING_BYTES_MAX);
  readonly #pins = new RecencyMap<string, { readonly release: () => void; readonly untilMs: number }>();
  #fetches = 0;

  constructor(options: PageServerOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    for (let pin = this.#pins.oldest; pin !== undefined && pin.value.untilMs <= nowMs; pin = pin.newer) {
      this.#pins.delete(pin.key);
      pin.value.release();
    }
  }

  async #onFetch(
    { key, refs, task }: RequestOf<typeof PAGES_FETCH>,
    { outbox }: ReplicaPeer,
  ): Promise<ReplyOf<typeof PAGES_FETCH>> {
    const { hasher, pages, scheduler } = this.#options;
    if (this.#fetches >= FETCHES_MAX)
      throw definite('BUSY', 'too many pages are being fetched from this node');
    const bytes = bytesOfPages(refs);
    this.#fetches++;
    try {
      if (task !== undefined) await scheduler.turn(task, { read: refs.length, bytes });
      const loaded = await this.#window.run(bytes, async () =>
        outbox.isOpen && outbox.pendingBytes <= UNREAD_BYTES_MAX
          ? pages.load(hashedKey(hasher, key), refs)
          : undefined,
      );
      if (loaded === undefined)
        throw definite('BUSY', 'too many unread responses on this peer link; retry later');
      return { pages: loaded.map((page, i) => (page?.length === refs[i]!.length ? page : null)) };
    } finally {
      this.#fetches--;
    }
  }

  #onPin(request: RequestOf<typeof PAGES_PIN>): ReplyOf<typeof PAGES_PIN> {
    const { clock, hasher, pages, onDoubted } = this.#options;
    const { root } = request;
    // Throws for a malformed root, which would stop the key's sweep.
    rootRefs(root);
    const key = hashedKey(hasher, request.key);
    // A root ends with its length, so the id is unambiguous.
    const id = key.id() + latin1(root);
    const isLost = request.doubted === true && onDoubted(key, root);
    if (this.#pins.size >= PINS_MAX && !this.#pins.has(id))
      throw definite('BUSY', 'too many collections are being copied from this node');
    const release = this.#pins.get(id)?.release ?? pages.pin(key, root);
    this.#pins.set(id, { release, untilMs: clock.monotonicMs() + PIN_MS });
    return isLost ? { lost: true } : {};
  }
}
