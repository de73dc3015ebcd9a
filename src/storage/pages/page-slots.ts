/** Which slots have ever had pages, and which of them may have pages that no ledger knows. */
import type { EngineReader } from '../../ports/storage-engine.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import { PAGE_SLOTS_KEY, pageRange } from '../keyspace.ts';

export class PageSlots {
  readonly #committer: CommitWriter;
  readonly #bits = new Uint8Array(SLOT_COUNT / 8);
  #isStored = true;
  readonly #unlisted = new Set<Slot>();
  #listing = 0;

  constructor(engine: EngineReader, committer: CommitWriter) {
    this.#committer = committer;
    try {
      const stored = engine.getSync(PAGE_SLOTS_KEY);
      if (stored !== undefined) this.#bits.set(stored);
    } catch {
      this.#bits.fill(0xff);
      this.#isStored = false;
    }
    // Damage can drop the stored bits, or bring back older ones, while the pages survive.
    for (const slot of engine.indexedPages === 0 ? [] : ALL_SLOTS) {
      if (this.has(slot) || engine.sizes.totalOf(pageRange(slot).from).entries === 0) continue;
      this.#set(slot);
      this.#isStored = false;
    }
    this.requestAllListings();
  }

  /** Includes the slot that is being listed. */
  get unlistedCount(): number {
    return this.#unlisted.size + this.#listing;
  }

  has(slot: Slot): boolean {
    return (this.#bits[slot >>> 3]! & (1 << (slot & 7))) !== 0;
  }

  /** Call this before queueing a page, so that no crash keeps the page without the bit. */
  add(slot: Slot): void {
    if (this.#isStored && this.has(slot)) return;
    this.#set(slot);
    this.#isStored = this.#committer.put(PAGE_SLOTS_KEY, this.#bits) !== 0;
  }

  #set(slot: Slot): void {
    this.#bits[slot >>> 3]! |= 1 << (slot & 7);
  }

  requestListing(slot: Slot): void {
    if (this.has(slot)) this.#unlisted.add(slot);
  }

  requestAllListings(): void {
    for (const slot of ALL_SLOTS) this.requestListing(slot);
  }

  /** Passes the oldest requested slot to `list`. A request that arrives meanwhile causes another listing. */
  async listNext(list: (slot: Slot) => Promise<void>): Promise<void> {
    const [slot] = this.#unlisted;
    if (slot === undefined) return;
    this.#unlisted.delete(slot);
    this.#listing++;
    try {
      await list(slot);
    } finally {
      this.#listing--;
    }
  }

  /** The bits stay, because a slot too many only costs a listing. */
  forgetMemory(): void {
    this.#isStored = false;
    this.requestAllListings();
  }
}
