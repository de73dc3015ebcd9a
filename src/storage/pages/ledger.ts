/**
 * Tracks the possible garbage of one key, so that a sweep needs no listing. Each stored page of the key is in the tree of
 * `base`, or in one of the three lists. A name that is listed needlessly does no harm, because a sweep marks before it deletes.
 */
import type { PageName } from '../../collections/tree/page-source.ts';
import { treeBytes } from '../../collections/tree/refs.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { NameList } from './names.ts';

/** The assumed size of a page of which only the name is known. */
export const TYPICAL_PAGE_BYTES = 1536;
/** A sweep marks the whole tree. Waiting for this much garbage makes its cost per written page constant. */
const DEBT_SHARE = 1 / 4;
/** A smaller debt waits in proportion to the size of the tree: ten seconds per megabyte. */
const WAIT_MS_PER_BYTE = 1 / 100;
const WAIT_MS_MAX = 600_000;

export class Ledger {
  readonly key: KeyRef;
  readonly id: string;
  /** False while the ledger exists only for pins and holds. */
  hasBase = false;
  base: Uint8Array | undefined;
  /** Stored or listed since the last cut. */
  readonly fresh = new NameList();
  /** What the current sweep has yet to decide. */
  readonly candidates = new NameList();
  /** Needed by a pin or a newer record at the last sweep. */
  readonly survivors = new NameList();
  readonly pins = new Set<Uint8Array>();
  holds = 0;
  /** From a cut until the end of its sweep. */
  isSweeping = false;
  /** The time of the first change since the last cut. */
  changedAtMs: number | undefined;
  retryAtMs = 0;
  /** The size of the newest record's tree. */
  liveBytes = 0;
  /** An upper estimate of the garbage made since the last cut. */
  #debtBytes = 0;
  #hasRelease = false;
  /** The size of the key's stored pages, apart from those that only a listing has found. */
  storedBytes = 0;
  /** The part of it that the current sweep should free. */
  #cutBytes = 0;

  constructor(key: KeyRef) {
    this.key = key.copy();
    this.id = key.id();
  }

  get isIdle(): boolean {
    return !this.isSweeping && this.changedAtMs === undefined && this.holds === 0 && this.pins.size === 0;
  }

  /** An estimate of what sweeps have yet to free. */
  get garbageBytes(): number {
    return Math.max(0, this.storedBytes - this.liveBytes);
  }

  onSwept(): void {
    this.isSweeping = false;
    this.storedBytes -= this.#cutBytes;
  }

  onPage(name: PageName, bytes: number): void {
    this.fresh.push(name);
    this.#debtBytes += bytes;
  }

  onRoot(root: Uint8Array | undefined): void {
    const bytes = sizeOf(root);
    this.#debtBytes += Math.max(0, this.liveBytes - bytes);
    this.liveBytes = bytes;
  }

  /** Survivors count as debt only now. Sweeping them again while they are pinned would free nothing. */
  onUnpinned(nowMs: number): void {
    if (this.survivors.length === 0 && this.candidates.length === 0) return;
    this.#hasRelease = true;
    this.changedAtMs ??= nowMs;
  }

  /** @param isUrgent any debt is enough. */
  isDue(nowMs: number, isUrgent: boolean): boolean {
    if (this.changedAtMs === undefined || this.isSweeping || this.holds > 0 || nowMs < this.retryAtMs)
      return false;
    const debtBytes = this.#debtBytes + (this.#hasRelease ? this.survivors.length * TYPICAL_PAGE_BYTES : 0);
    if (isUrgent || debtBytes >= this.liveBytes * DEBT_SHARE) return true;
    return nowMs - this.changedAtMs >= Math.min(this.liveBytes * WAIT_MS_PER_BYTE, WAIT_MS_MAX);
  }

  /** Makes candidates of all pages so far. */
  cut(): void {
    this.candidates.take(this.fresh);
    this.candidates.take(this.survivors);
    this.changedAtMs = undefined;
    this.#cutBytes = this.garbageBytes;
    this.#debtBytes = 0;
    this.#hasRelease = false;
  }

  forgetChanges(): void {
    this.cut();
    this.candidates.clear();
    this.hasBase = false;
    this.isSweeping = false;
  }
}

function sizeOf(root: Uint8Array | undefined): number {
  try {
    return root === undefined ? 0 : treeBytes(root);
  } catch {
    // The size only schedules the sweep, which stops at a malformed root.
    return 0;
  }
}
