/**
 * Decides when each key is swept, and paces the work. A key that is due is first *cut*: its pages so far become candidates.
 * Its sweep starts after a grace period, in which readers of replaced roots finish and new pages get their record.
 * One sweep runs at a time, which bounds the memory for marks.
 */
import { copyBytes } from '../../base/bytes.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import { holdsRoot, recordRoot } from '../../version/record.ts';
import type { Commits } from '../commit/group-committer.ts';
import { COLD, CORRUPT, MISSING, type RecordStore } from '../records/record-store.ts';
import type { Space } from '../space/space.ts';
import type { Storage } from '../storage.ts';
import { BLOCKING_READ_COST, KeySweep, type SweepContext } from './key-sweep.ts';
import type { Ledger } from './ledger.ts';
import type { FoundRoot } from './ledgers.ts';
import type { PageStore } from './page-store.ts';

/** The wait between a ledger's cut and its deletions, so that readers of replaced roots can finish. Safety does not depend on it. */
export const GRACE_MS = 3000;
/** The pause after a sweep has met an unreadable record or page. */
const RETRY_MS = 5000;
/** Beyond this many ledgers, the oldest wait neither for their debt, nor for the whole grace period, nor for requests. */
const LEDGERS_MAX = 8192;
const CROWDED_GRACE_MS = 250;

/** In the units of `key-sweep.ts`. Each page written between two steps pays for more work than it causes. */
const STEP_BUDGET = 1024;
const BUDGET_PER_PAGE = 32;
/** Each page may belong to another key, whose record and inner pages are no longer cached. */
const CROWDED_BUDGET_PER_PAGE = 4 * BLOCKING_READ_COST;
const STEP_BUDGET_MAX = 16 * STEP_BUDGET;
const RECORD_COST = 4;
/** Once this many pages have been written while work waits, the sweeper no longer gives way to requests. */
const LAG_PAGES_MAX = 256;
const QUEUED_OPERATIONS_MAX = 16_384;

export interface PageSweeperOptions {
  readonly clock: Clock;
  readonly pages: PageStore;
  readonly store: RecordStore;
  readonly storage: Storage;
  readonly committer: Commits;
  readonly scheduler: Scheduler;
  readonly space: Pick<Space, 'shortage'>;
}

interface Cut {
  readonly root: Uint8Array | undefined;
  readonly atMs: number;
  /** The ledger must outlive this batch, because a new one takes its base from the engine. 0 if nothing was queued. */
  readonly seq: number;
  sweep?: KeySweep;
}

export class PageSweeper implements SweepContext {
  readonly pages: PageStore;
  budget = 0;
  readonly #options: PageSweeperOptions;
  #due: Ledger[] = [];
  readonly #cuts = new RecencyMap<Ledger, Cut>();
  /** Cuts whose key was held when their turn came. */
  readonly #held = new Map<Ledger, Cut>();
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: PageSweeperOptions) {
    this.pages = options.pages;
    this.#options = options;
    options.storage.mirror(this);
  }

  onTick(nowMs: number): void {
    const { ledgers, stored } = this.pages;
    stored.releaseMemory();
    if (ledgers.size === 0) return;
    for (const [ledger, cut] of this.#held) {
      if (ledger.holds > 0) continue;
      this.#held.delete(ledger);
      this.#cuts.set(ledger, cut);
    }
    let excess = this.#options.space.shortage === undefined ? ledgers.size - LEDGERS_MAX : Infinity;
    for (const ledger of ledgers.all()) {
      if (ledger.isDue(nowMs, excess > 0)) {
        ledger.isSweeping = true;
        this.#due.push(ledger);
      }
      if (ledger.isSweeping) excess--;
    }
    if (this.#running !== undefined || !this.#hasWork()) return;
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  /** The ledgers forget their changes too. */
  forgetMemory(): void {
    this.#due = [];
    this.#cuts.clear();
    this.#held.clear();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** A sweeper that has fallen behind blocks instead, which slows the writers down. */
  get shouldPreload(): boolean {
    return this.#options.store.isCold && !this.#isCrowded;
  }

  newestRoot({ key: { hashHi, hashLo, bytes, length } }: Ledger): FoundRoot {
    const { store } = this.#options;
    let state = store.findForRead(hashHi, hashLo, bytes, 0, length, true);
    this.budget -= state === COLD ? BLOCKING_READ_COST : RECORD_COST;
    if (state === COLD || (state !== MISSING && state !== CORRUPT && holdsRoot(store.bytes, store.start)))
      state = store.find(hashHi, hashLo, bytes, 0, length);
    if (state === CORRUPT) return 'unreadable';
    return state === MISSING ? undefined : recordRoot(store.bytes, store.start, store.length);
  }

  async #run(): Promise<void> {
    const { stored } = this.pages;
    const writtenAtStart = stored.written;
    for (let written = writtenAtStart; this.#hasWork();) {
      const isCrowded = this.#isCrowded;
      const earned = (stored.written - written) * (isCrowded ? CROWDED_BUDGET_PER_PAGE : BUDGET_PER_PAGE);
      const budget = Math.min(STEP_BUDGET + earned, STEP_BUDGET_MAX);
      written = stored.written;
      this.budget = budget;
      while (this.budget > 0 && this.#hasWork()) {
        if (this.shouldPreload) await this.#preload();
        if (this.#hasWork()) this.#work();
      }
      await this.#pause(budget - this.budget, isCrowded || written - writtenAtStart > LAG_PAGES_MAX);
    }
  }

  /** Reads off the main thread what the next piece of work will read. That work reports any failure. */
  async #preload(): Promise<void> {
    const { store } = this.#options;
    const { key } = this.#due.at(-1) ?? this.#cuts.oldest!.key;
    const wanted = this.#due.length > 0 ? undefined : this.#cuts.oldest!.value.sweep?.takeWanted();
    if (wanted !== undefined && wanted.length > 0) await this.pages.stored.readMany(key, wanted);
    if (store.mustRead(key, false))
      await store.warm([{ key: key.key(), hashHi: key.hashHi, hashLo: key.hashLo }]);
  }

  async #pause(spent: number, isLagging: boolean): Promise<void> {
    const { clock, committer, scheduler } = this.#options;
    if (isLagging) await new Promise<void>((resolve) => clock.defer(resolve));
    // The turn fails only when the scheduler stops, which ends the work too.
    else await scheduler.turn('collection', { read: spent / RECORD_COST }).catch(() => {});
    if (committer.queuedOperations > QUEUED_OPERATIONS_MAX) await committer.whenCommitted();
  }

  get #isCrowded(): boolean {
    return this.#due.length + this.#cuts.size > LEDGERS_MAX;
  }

  #hasWork(): boolean {
    const { clock, storage, committer, scheduler } = this.#options;
    if (this.#isStopped || scheduler.isStopped) return false;
    if (storage.isFailed || this.pages.isAllHeld) return false;
    if (this.#due.length > 0) return true;
    const cut = this.#cuts.oldest?.value;
    if (cut === undefined || cut.seq > committer.committedSeq) return false;
    return clock.monotonicMs() >= cut.atMs + (this.#isCrowded ? CROWDED_GRACE_MS : GRACE_MS);
  }

  #work(): void {
    const due = this.#due.pop();
    if (due !== undefined) return this.#cut(due);
    const { key: ledger, value: cut } = this.#cuts.oldest!;
    if (ledger.holds > 0) {
      this.#cuts.delete(ledger);
      this.#held.set(ledger, cut);
      return;
    }
    cut.sweep ??= new KeySweep(this, ledger, cut.root);
    const progress = cut.sweep.step();
    if (progress === 'paused') return;
    this.#cuts.delete(ledger);
    if (progress === 'unreadable') return this.#retryLater(ledger);
    ledger.onSwept();
    this.pages.ledgers.dropIfIdle(ledger);
  }

  #cut(ledger: Ledger): void {
    const { clock, committer } = this.#options;
    const root = this.newestRoot(ledger);
    if (root === 'unreadable') return this.#retryLater(ledger);
    ledger.cut();
    const seq = committer.queuedOperations === 0 ? 0 : committer.newestSeq;
    this.#cuts.set(ledger, { root: root && copyBytes(root), atMs: clock.monotonicMs(), seq });
  }

  #retryLater(ledger: Ledger): void {
    const nowMs = this.#options.clock.monotonicMs();
    ledger.isSweeping = false;
    ledger.changedAtMs ??= nowMs;
    ledger.retryAtMs = nowMs + RETRY_MS;
  }
}
