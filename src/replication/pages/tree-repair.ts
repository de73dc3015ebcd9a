/**
 * Repairs the trees of held records (`src/docs/repair.md`). A damaged or missing page is fetched by name. If no peer
 * supplies it, the record counts as corrupt until one does, or until `recovery/corrupt-recovery.ts` has replaced it.
 */
import { copyBytes, equalBytes } from '../../base/bytes.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import { keyFields } from '../key-fields.ts';
import { holders, type Placement } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { inLanes } from './batches.ts';
import type { TreeCompletion } from './completion.ts';
import { PageLost, type TreeCopier } from './tree-copier.ts';

/** Further reports are dropped, and repeat when the page is next read. */
const SUSPECTS_MAX = 1024;
/** With more damaged pages than this, the whole tree is verified. */
const SUSPECT_PAGES_MAX = 64;
const LANES = 4;
/** The least time between two verifications of one key that reports have caused. */
const REST_MS = 10_000;
const RETRY_MS = 1000;
/** The peers may have freed a page because a write has replaced it, so a newer root gets another try. */
const ATTEMPTS = 3;
const PAGE_LOST =
  'a page of a collection is lost: start any replica that is down, or else delete or overwrite the key';

export interface TreeRepairOptions
  extends Parts<'clock' | 'log' | 'pages' | 'replica' | 'incomplete' | 'scheduler'> {
  readonly copier: TreeCopier;
  readonly completion: TreeCompletion;
  readonly placement: () => Placement;
}

interface Suspect {
  readonly key: KeyRef;
  /** The damaged pages, by name. */
  readonly refs: Map<string, PageRef>;
  mustVerify: boolean;
}

export class TreeRepair {
  readonly #options: TreeRepairOptions;
  readonly #suspects = new Map<string, Suspect>();
  readonly #restsUntilMs = new Map<string, number>();
  #retryAtMs = 0;
  #round: Promise<void> | undefined;

  constructor(options: TreeRepairOptions) {
    this.#options = options;
  }

  /** A stored page is unreadable. It may belong to a replaced tree. */
  onDamaged(key: KeyRef, ref: PageRef): void {
    const suspect = this.#suspect(key);
    if (suspect === undefined) return;
    if (suspect.refs.size < SUSPECT_PAGES_MAX) suspect.refs.set(ref.name, ref);
    else suspect.mustVerify = true;
  }

  /** A peer could not copy this tree. @returns whether it is known to be incomplete here. */
  onDoubted(key: KeyRef, root: Uint8Array): boolean {
    if (!this.#holds(key, root)) return false;
    const suspect = this.#suspect(key);
    if (suspect !== undefined) suspect.mustVerify = true;
    return this.#options.incomplete.has(key);
  }

  onTick(nowMs: number): void {
    const { incomplete, replica } = this.#options;
    for (const [id, untilMs] of this.#restsUntilMs) if (untilMs <= nowMs) this.#restsUntilMs.delete(id);
    const mustRetry = incomplete.size > 0 && nowMs >= this.#retryAtMs;
    if (this.#round !== undefined || !replica.isServing || (this.#suspects.size === 0 && !mustRetry)) return;
    if (mustRetry) this.#retryAtMs = nowMs + RETRY_MS;
    this.#round = inLanes(LANES, [...this.#suspects.values()], (suspect) => this.#repair(suspect))
      .then(() =>
        inLanes(LANES, mustRetry ? incomplete.all() : [], ({ key, missing }) => this.#retry(key, missing)),
      )
      .finally(() => {
        this.#round = undefined;
      });
  }

  async stop(): Promise<void> {
    await this.#round;
  }

  /**
   * Reads every page of the key's held tree, if it has one, and fetches those that are damaged or missing.
   * @returns whether the tree is complete.
   */
  async verify(key: KeyRef, task: TaskName): Promise<boolean> {
    const { pages, replica, copier, incomplete } = this.#options;
    for (let attempt = 1; replica.isServing; attempt++) {
      const held = replica.pageGate.heldRoot(key);
      if (held === undefined) return true;
      const root = copyBytes(held);
      const release = pages.pin(key, root);
      const result = await copier.copy({ key, root, bases: [], verifies: true, task });
      release();
      if (result === 'stopped' || !replica.isServing) return false;
      if (!(result instanceof PageLost)) {
        if (this.#holds(key, root)) replica.maintenance.onTreeRepaired(key);
        return !incomplete.has(key);
      }
      if (replica.pageGate.heldRoot(key) === undefined || (attempt < ATTEMPTS && !this.#holds(key, root)))
        continue;
      this.#onLost(key, result.ref);
      break;
    }
    return false;
  }

  #suspect(key: KeyRef): Suspect | undefined {
    const id = key.id();
    if (this.#options.incomplete.has(key)) return undefined;
    if (!this.#suspects.has(id) && this.#suspects.size < SUSPECTS_MAX)
      this.#suspects.set(id, { key: key.copy(), refs: new Map(), mustVerify: false });
    return this.#suspects.get(id);
  }

  async #repair(suspect: Suspect): Promise<void> {
    const { clock, copier, scheduler, incomplete } = this.#options;
    const { key, refs } = suspect;
    const id = key.id();
    for (const ref of refs.values()) {
      if (scheduler.isStopped) return;
      if (!(await copier.restorePage(key, ref))) suspect.mustVerify = true;
    }
    refs.clear();
    if (suspect.mustVerify && !incomplete.has(key)) {
      if (this.#restsUntilMs.has(id)) return;
      await this.verify(key, 'rebuild');
      this.#restsUntilMs.set(id, clock.monotonicMs() + REST_MS);
    }
    this.#suspects.delete(id);
  }

  async #retry(key: KeyRef, missing: PageRef): Promise<void> {
    const { copier, incomplete, replica, scheduler } = this.#options;
    if (scheduler.isStopped || !incomplete.has(key)) return;
    if (await copier.restorePage(key, missing)) await this.verify(key, 'rebuild');
    // The recovery of corrupt records has no timer of its own.
    else if (incomplete.has(key) && replica.isServing && !scheduler.isStopped) replica.onCorruptFound(key);
  }

  #onLost(key: KeyRef, missing: PageRef): void {
    const { log, incomplete, completion, replica, placement, scheduler } = this.#options;
    if (scheduler.isStopped) return;
    if (!incomplete.has(key)) log.error(PAGE_LOST, keyFields(key.key()));
    // Nothing could replace the only copy, so its other pages stay readable.
    if (holders(placement(), slotOf(key.hashHi)).every(({ isSelf }) => isSelf)) return;
    incomplete.add({ key, missing });
    completion.doubt(key);
    replica.onCorruptFound(key);
  }

  #holds(key: KeyRef, root: Uint8Array): boolean {
    const { replica } = this.#options;
    const held = replica.isServing ? replica.pageGate.heldRoot(key) : undefined;
    return held !== undefined && equalBytes(held, root);
  }
}
