/** Serves this node's pages to its peers. */
import { definite } from '../../base/errors.ts';
import { Semaphore } from '../../base/semaphore.ts';
import { hashedKey } from '../../ring/key-ref.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { bytesOfPages } from './batches.ts';
import { PAGES_FETCH } from './rpcs.ts';

const LOADING_BYTES_MAX = 8 * 1024 * 1024;
const FETCHES_MAX = 4096;
/** A peer's fetches are refused while more than this is queued for it. */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;

type PageServerOptions = Parts<'hasher' | 'pages' | 'scheduler'>;

export class PageServer {
  readonly handlers = [handle(PAGES_FETCH, (request, peer: ReplicaPeer) => this.#onFetch(request, peer))];
  readonly #options: PageServerOptions;
  readonly #window = new Semaphore(LOADING_BYTES_MAX);
  #fetches = 0;

  constructor(options: PageServerOptions) {
    this.#options = options;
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
}
