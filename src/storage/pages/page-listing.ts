/**
 * Finds the pages that no ledger knows: after a start or a storage failure, below an unreadable page, after the ledgers were full,
 * and once a day. It only adds their names to the ledgers, and leaves the decision to the sweep.
 */
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { hashedKey } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import { pageRange, parsePageKey } from '../keyspace.ts';
import type { Storage } from '../storage.ts';
import { TYPICAL_PAGE_BYTES } from './ledger.ts';
import { TRACKED_KEYS_MAX } from './ledgers.ts';
import type { PageStore } from './page-store.ts';

const PASS_MS = 24 * 3_600_000;
const RETRY_MS = 60_000;
/** Once a tick's slots have added this many ledgers, the sweeper gets time to retire them. */
const LEDGERS_PER_TICK = 256;

export interface PageListingOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly storage: Storage;
  readonly scheduler: Scheduler;
  readonly pages: PageStore;
}

export class PageListing {
  readonly #options: PageListingOptions;
  /** The slots whose last listing failed, or skipped an entry. A read error may pass. */
  readonly #incomplete = new Set<Slot>();
  #nextPassMs: number;
  #nextRetryMs = 0;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: PageListingOptions) {
    this.#options = options;
    this.#nextPassMs = options.clock.monotonicMs() + PASS_MS;
  }

  onTick(nowMs: number): void {
    const { pages, log } = this.#options;
    if (nowMs >= this.#nextPassMs) {
      this.#nextPassMs = nowMs + PASS_MS;
      pages.slots.requestAllListings();
    }
    if (this.#running !== undefined) return;
    if (nowMs >= this.#nextRetryMs) {
      this.#nextRetryMs = nowMs + RETRY_MS;
      for (const slot of this.#incomplete) pages.slots.requestListing(slot);
    }
    if (pages.slots.unlistedCount === 0) return;
    this.#running = this.#listSome()
      .catch((error) =>
        log.debug("could not list a slot's pages", { error: messageOrCrash(this.#options.clock, error) }),
      )
      .finally(() => {
        this.#running = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  get #canList(): boolean {
    return !this.#isStopped && !this.#options.storage.generation.hasEnded;
  }

  async #listSome(): Promise<void> {
    const { pages } = this.#options;
    const { slots, ledgers } = pages;
    const ledgersMax = Math.min(ledgers.size + LEDGERS_PER_TICK, TRACKED_KEYS_MAX);
    while (this.#canList && !pages.isAllHeld && slots.unlistedCount > 0 && ledgers.size < ledgersMax)
      await slots.listNext((slot) => this.#list(slot));
  }

  async #list(slot: Slot): Promise<void> {
    const { storage, scheduler } = this.#options;
    this.#incomplete.add(slot);
    const range = { ...pageRange(slot), isKeysOnly: true };
    const { nameless } = await storage.generation.scan(range, async (entries, { read }) => {
      for (const [engineKey] of entries) this.#add(engineKey);
      await scheduler.turn('scrub', { read: read + 1, bytes: read * TYPICAL_PAGE_BYTES });
      return this.#isStopped && 'stop';
    });
    if (nameless.length === 0) this.#incomplete.delete(slot);
  }

  #add(engineKey: Uint8Array): void {
    const { hasher, pages } = this.#options;
    const page = parsePageKey(engineKey);
    if (page === undefined) return;
    pages.ledgers.changing(hashedKey(hasher, page.key)).onPage(page.name, TYPICAL_PAGE_BYTES);
  }
}
