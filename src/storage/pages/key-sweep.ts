/**
 * One mark-and-sweep of a key, in synchronous steps between which the key may change in any way (`src/docs/collections.md`).
 *
 * A step deletes only after it has finished marking the newest record's tree, every pinned tree, and every page put since
 * the cut. Its deletions therefore follow that record in the log. Marks accumulate, so a step walks only new inner pages.
 */
import type { PageName, PageRef } from '../../collections/tree/page-source.ts';
import { childRefs, rootRefs } from '../../collections/tree/refs.ts';
import { slotOf } from '../../ring/slot.ts';
import { type Ledger, TYPICAL_PAGE_BYTES } from './ledger.ts';
import type { FoundRoot } from './ledgers.ts';
import { NameFlags } from './names.ts';
import type { PageStore } from './page-store.ts';

/** In a tree that must stay. Its children are marked, or will be before the next deletion. */
const MARKED = 1;
/** In the tree of the cut, which becomes the ledger's base. */
const IN_CUT = 2;
const FRESH = 4;
const SURVIVOR = 8;

/** Costs in deletions, which take about a microsecond each. */
const FRESH_COST = 1 / 4;
const INNER_PAGE_COST = 8;
export const BLOCKING_READ_COST = 128;

const PRESIZED_NAMES_MAX = 2 ** 20;
const PRELOADED_PAGES_MAX = 32;

export interface SweepContext {
  readonly pages: PageStore;
  /** The work left in this step. */
  budget: number;
  /** Whether pages must be preloaded off the main thread. */
  readonly shouldPreload: boolean;
  /** The root of the newest record, queued or not. Valid until the next call. */
  newestRoot(ledger: Ledger): FoundRoot;
}

/** `paused`: the budget is spent, or pages are wanted. `unreadable`: the live pages are unknown, so the sweep must be abandoned. */
type Progress = 'done' | 'paused' | 'unreadable';

export class KeySweep {
  readonly #context: SweepContext;
  readonly #ledger: Ledger;
  readonly #cutRoot: Uint8Array | undefined;
  readonly #flags: NameFlags;
  #phase: 'cut' | 'base' | 'delete' = 'cut';
  #isUnreadable = false;
  // The inner pages yet to read: of records' trees, of pinned trees, and of the old base.
  readonly #live: PageRef[] = [];
  readonly #pinned: PageRef[] = [];
  readonly #replaced: PageRef[] = [];
  /** Inner pages that pinned trees still lack. */
  readonly #absent = new Map<PageName, PageRef>();
  readonly #markedPins = new WeakSet<Uint8Array>();
  #markedFresh = 0;
  /** Unread pages that have been wanted. */
  readonly #preloaded = new Set<PageName>();
  readonly #wanted: PageName[] = [];

  constructor(context: SweepContext, ledger: Ledger, cutRoot: Uint8Array | undefined) {
    this.#context = context;
    this.#ledger = ledger;
    this.#cutRoot = cutRoot;
    const names = ledger.liveBytes / TYPICAL_PAGE_BYTES + ledger.fresh.length;
    this.#flags = new NameFlags(Math.min(names * 1.25, PRESIZED_NAMES_MAX));
    this.#mark(refsOf(cutRoot, rootRefs), this.#live);
  }

  /** The key must not be held. */
  step(): Progress {
    const isDone = this.#markCut() && this.#replaceBase() && this.#markNewest() && this.#deleteUnmarked();
    return this.#isUnreadable ? 'unreadable' : isDone ? 'done' : 'paused';
  }

  /** The pages to bring into the kernel's cache before the next step. */
  takeWanted(): PageName[] {
    return this.#wanted.splice(0);
  }

  get #canContinue(): boolean {
    return this.#context.budget > 0 && !this.#isUnreadable;
  }

  #markCut(): boolean {
    if (this.#phase !== 'cut') return true;
    if (!this.#markBelow(this.#live)) return false;
    this.#phase = 'base';
    this.#addReplaced(refsOf(this.#ledger.base, rootRefs));
    return true;
  }

  /** Makes candidates of the pages that only the old base has. */
  #replaceBase(): boolean {
    if (this.#phase !== 'base') return true;
    while (this.#replaced.length > 0) {
      if (!this.#canContinue || this.#wantsPagesOf(this.#replaced)) return false;
      const page = this.#read(this.#replaced.pop()!);
      this.#addReplaced(typeof page === 'string' ? undefined : refsOf(page, childRefs));
    }
    this.#ledger.base = this.#cutRoot;
    this.#phase = 'delete';
    return true;
  }

  #addReplaced(refs: readonly PageRef[] | undefined): void {
    if (refs === undefined) this.#context.pages.slots.requestListing(slotOf(this.#ledger.key.hashHi));
    for (const ref of refs ?? []) {
      if (this.#flags.get(ref.name) & IN_CUT) continue;
      this.#ledger.candidates.push(ref.name);
      if (ref.height > 0) this.#replaced.push(ref);
    }
  }

  #markNewest(): boolean {
    if (!this.#markFresh()) return false;
    const root = this.#context.newestRoot(this.#ledger);
    this.#mark(root === 'unreadable' ? undefined : refsOf(root, rootRefs), this.#live);
    if (!this.#markBelow(this.#live)) return false;
    for (const pin of this.#ledger.pins) {
      if (!this.#markedPins.has(pin)) this.#mark(refsOf(pin, rootRefs), this.#pinned);
      this.#markedPins.add(pin);
    }
    return this.#markBelow(this.#pinned);
  }

  #markFresh(): boolean {
    const { fresh } = this.#ledger;
    while (this.#markedFresh < fresh.length) {
      if (!this.#canContinue) return false;
      this.#context.budget -= FRESH_COST;
      const name = fresh.at(this.#markedFresh++);
      this.#flags.add(name, FRESH);
      const arrived = this.#absent.size === 0 ? undefined : this.#absent.get(name);
      if (arrived === undefined) continue;
      this.#absent.delete(name);
      this.#pinned.push(arrived);
    }
    return true;
  }

  /** @param refs undefined if their parent is unreadable. */
  #mark(refs: readonly PageRef[] | undefined, unread: PageRef[]): void {
    if (refs === undefined) this.#isUnreadable = true;
    const flags = this.#phase === 'cut' ? MARKED | IN_CUT : MARKED;
    for (const ref of refs ?? []) {
      const wasMarked = (this.#flags.add(ref.name, flags) & MARKED) !== 0;
      if (!wasMarked && ref.height > 0) unread.push(ref);
    }
  }

  #markBelow(unread: PageRef[]): boolean {
    while (unread.length > 0 && this.#canContinue && !this.#wantsPagesOf(unread)) {
      const ref = unread.pop()!;
      const page = this.#read(ref);
      if (page === 'absent' && unread === this.#pinned) this.#absent.set(ref.name, ref);
      else if (typeof page === 'string') {
        this.#isUnreadable = true;
        this.#context.pages.reportDamaged(this.#ledger.key, ref);
      } else this.#mark(refsOf(page, childRefs), unread);
    }
    return unread.length === 0 && !this.#isUnreadable;
  }

  #deleteUnmarked(): boolean {
    const { key, candidates, survivors } = this.#ledger;
    while (candidates.length > 0 && this.#canContinue) {
      this.#context.budget--;
      const name = candidates.pop();
      const flags = this.#flags.get(name);
      if (flags === 0) this.#context.pages.stored.delete(key, name);
      // With any other flag, the ledger already knows the page.
      else if (flags === MARKED) {
        this.#flags.add(name, SURVIVOR);
        survivors.push(name);
      }
    }
    return candidates.length === 0;
  }

  /** If the next page may wait for the disk, asks for it and for those that follow. */
  #wantsPagesOf(unread: readonly PageRef[]): boolean {
    if (!this.#context.shouldPreload || !this.#mayBlock(unread.at(-1)!)) return false;
    for (const ref of unread.slice(-PRELOADED_PAGES_MAX)) {
      if (!this.#mayBlock(ref)) continue;
      this.#preloaded.add(ref.name);
      this.#wanted.push(ref.name);
    }
    return true;
  }

  /** A fresh page has just been written. Marking that waited for those would never catch up with a busy key. */
  #mayBlock({ name }: PageRef): boolean {
    if (this.#preloaded.has(name) || (this.#flags.get(name) & FRESH) !== 0) return false;
    return this.#context.pages.stored.findInMemory(this.#ledger.key, name) === undefined;
  }

  #read({ name }: PageRef) {
    const { stored } = this.#context.pages;
    const { key } = this.#ledger;
    const page = stored.findInMemory(key, name) ?? stored.tryRead(key, name);
    const isQuick =
      this.#preloaded.delete(name) || page !== undefined || (this.#flags.get(name) & FRESH) !== 0;
    this.#context.budget -= isQuick ? INNER_PAGE_COST : BLOCKING_READ_COST;
    return page ?? stored.read(key, name);
  }
}

/** Undefined if the bytes are malformed. */
function refsOf(
  bytes: Uint8Array | undefined,
  parse: (bytes: Uint8Array) => PageRef[],
): PageRef[] | undefined {
  try {
    return bytes === undefined ? [] : parse(bytes);
  } catch {
    return undefined;
  }
}
