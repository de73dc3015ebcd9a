/**
 * Copies the pages that a replica lacks of a tree, so that the page gate admits its record (`replica/page-gate.ts`). It
 * never stores a record.
 *
 * A hot key gets new roots faster than a paced copy could follow. Their new pages arrive with them, so each is only
 * compared with its predecessor, and the newest is complete as soon as the first one is. If that chain breaks,
 * as it does while inner pages are missing, a second and shorter copy follows.
 */
import { copyBytes, equalBytes } from '../../base/bytes.ts';
import { requireKvError } from '../../base/errors.ts';
import { FRAME_BYTES_MAX } from '../../base/limits.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import { rootRefs } from '../../collections/tree/refs.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import { holders, keepsSlot, type Placement, type ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { TreeCopies } from '../replica/page-gate.ts';
import { hasAddedPages } from '../replica/tree-difference.ts';
import type { PageFetcher } from './fetcher.ts';
import { KeyCopies } from './key-copies.ts';
import { PAGES_PIN, PIN_MS } from './rpcs.ts';
import { PageLost, type TreeCopier, type WalkResult } from './tree-copier.ts';

/** Beyond these, a copy fails at once. Its sender tries again. */
const KEYS_MAX = 4096;
const JOBS_MAX = 512;
const KEY_JOBS_MAX = 16;
const REFUSED_JOBS_MAX = 64;
/** The comparison with a distant tree takes milliseconds, so after a refusal it ends early for a while. */
const LAGGING_PAGES_MAX = 16;
/** What a key may store on an exhausted node: the pages of one write, such as the release of an intent. */
const OVERDRAFT_BYTES = FRAME_BYTES_MAX;

export interface TreeCompletionOptions
  extends Parts<'clock' | 'pages' | 'storage' | 'replica' | 'space' | 'unsynced' | 'incomplete'> {
  readonly fetcher: PageFetcher;
  readonly copier: TreeCopier;
  readonly placement: () => Placement;
}

export interface CopyOptions {
  /** `rebuild` by default. */
  readonly task?: TaskName;
  /** Asked before each step. By default, the copy ends when the node is short of space. */
  readonly isWanted?: () => boolean;
  readonly onStored?: ((bytes: number) => void) | undefined;
}

interface Job extends CopyOptions {
  readonly root: Uint8Array;
  readonly from: ReplicaPeer | undefined;
}

export class TreeCompletion implements TreeCopies {
  readonly #options: TreeCompletionOptions;
  readonly #keys = new Map<string, KeyCopies>();
  /** By key, the trees in recovering slots that no replica can complete. */
  readonly #lost = new Map<string, { readonly root: Uint8Array; readonly missing: PageRef }>();
  #jobs = 0;
  #refusedJobs = 0;

  constructor(options: TreeCompletionOptions) {
    this.#options = options;
  }

  /**
   * Copies what is missing, from `from` or the key's replicas.
   * @returns a release, until which the tree stays complete; undefined if the copy failed.
   */
  async complete(
    key: KeyRef,
    given: Uint8Array,
    from?: ReplicaPeer,
    options: CopyOptions = {},
  ): Promise<(() => void) | undefined> {
    const copies = this.#open(key, given);
    if (copies === undefined) return undefined;
    const { root, release } = copies.pin(copyBytes(given));
    const { proof } = copies;
    const isCopied = copies.isComplete(root) || (await this.#enqueue(copies, { ...options, root, from }));
    const tree = isCopied && proof === copies.proof ? copies.pin(root, true) : undefined;
    release();
    return tree?.release;
  }

  keeps({ hashHi }: KeyRef): boolean {
    return keepsSlot(this.#options.placement(), slotOf(hashHi));
  }

  admits(key: KeyRef, root: Uint8Array, extendsHeld: (pagesMax?: number) => boolean): boolean {
    const copies = this.#keys.size === 0 ? undefined : this.#keys.get(key.id());
    if (copies === undefined) return extendsHeld();
    const { copied } = copies;
    if (copies.isComplete(root)) {
      // Another copy may be newer, and stays for the next write.
      if (copied === undefined || equalBytes(copied, root)) copies.onStored();
      return true;
    }
    const pagesMax = copies.isLagging ? LAGGING_PAGES_MAX : undefined;
    const isComplete =
      extendsHeld(pagesMax) ||
      (copied !== undefined && hasAddedPages(this.#options.pages, key, { root, base: copied, pagesMax }));
    if (isComplete) copies.onStored();
    return isComplete;
  }

  onRefused(key: KeyRef, given: Uint8Array, from: ReplicaPeer | undefined, isWanted: () => boolean): void {
    const copies = this.#open(key, given);
    if (copies === undefined) return;
    const root = copyBytes(given);
    const { successor } = copies;
    copies.isLagging = true;
    if (successor === undefined) {
      if (this.#refusedJobs < REFUSED_JOBS_MAX) void this.#catchUp(copies, { root, from, isWanted });
    } else if (
      !copies.isChainBroken &&
      hasAddedPages(this.#options.pages, key, { root, base: successor.root })
    ) {
      copies.successor = copies.pin(root);
      successor.release();
    } else {
      copies.isChainBroken = true;
      copies.keep('refused', root);
    }
  }

  /** A page of the key is lost, and the trees copied so far may share it. */
  doubt(key: KeyRef): void {
    this.#keys.get(key.id())?.doubt();
  }

  /** The page that an earlier copy of this tree found on no replica, if the slot is recovering. */
  takeLostPage(key: KeyRef, root: Uint8Array): PageRef | undefined {
    const lost = this.#lost.get(key.id());
    if (lost === undefined || !equalBytes(lost.root, root)) return undefined;
    this.#lost.delete(key.id());
    return this.#options.unsynced.has(slotOf(key.hashHi)) ? lost.missing : undefined;
  }

  onTick(nowMs: number): void {
    if (this.#options.unsynced.count === 0) this.#lost.clear();
    for (const [id, copies] of this.#keys) {
      copies.isLagging = false;
      copies.expire(nowMs);
      if (copies.isIdle) this.#keys.delete(id);
      if (nowMs < copies.renewAtMs) continue;
      copies.renewAtMs = nowMs + PIN_MS / 4;
      for (const root of copies.jobs.keys()) void this.#pinOnPeers(copies.key, root, false);
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#keys.values()].flatMap(({ jobs }) => [...jobs.values()]));
  }

  #open(key: KeyRef, root: Uint8Array): KeyCopies | undefined {
    if (!isWellFormed(root)) return undefined;
    const id = key.id();
    if (!this.#keys.has(id)) {
      if (this.#keys.size >= KEYS_MAX)
        for (const [other, { isIdle }] of this.#keys) if (isIdle) this.#keys.delete(other);
      if (this.#keys.size < KEYS_MAX) this.#keys.set(id, new KeyCopies(this.#options, key.copy()));
    }
    return this.#keys.get(id);
  }

  async #catchUp(copies: KeyCopies, job: Job): Promise<void> {
    const { proof } = copies;
    copies.successor = copies.pin(job.root);
    copies.isChainBroken = false;
    this.#refusedJobs++;
    const release = await this.complete(copies.key, job.root, job.from, job);
    this.#refusedJobs--;
    const { successor } = copies;
    copies.successor = undefined;
    if (release !== undefined && proof === copies.proof) copies.keep('copied', successor.root);
    successor.release();
    release?.();
  }

  #enqueue(copies: KeyCopies, job: Job): Promise<boolean> | false {
    const { jobs } = copies;
    for (const [root, result] of jobs) if (equalBytes(root, job.root)) return result;
    if (this.#jobs >= JOBS_MAX || jobs.size >= KEY_JOBS_MAX) return false;
    const result = Promise.all(jobs.values())
      .then(() => this.#run(copies, job))
      .finally(() => {
        jobs.delete(job.root);
        this.#jobs--;
      });
    jobs.set(job.root, result);
    this.#jobs++;
    // Most copies end before the next tick, well within the time that the peers keep a replaced tree.
    copies.renewAtMs = 0;
    return result;
  }

  async #run(copies: KeyCopies, job: Job): Promise<boolean> {
    const { key, proof } = copies;
    let storedBytes = 0;
    const result = await this.#walk(copies, job, (bytes) => {
      storedBytes += bytes;
      if (this.#options.space.isExhausted) copies.overdrawnBytes += bytes;
      job.onStored?.(bytes);
    });
    const isComplete = result === 'complete' && proof === copies.proof;
    if (isComplete) copies.keep('copied', job.root);
    else copies.onFailed(job.root, storedBytes);
    if (result instanceof PageLost) void this.#reportLost(key, job.root, result.ref);
    return isComplete;
  }

  async #walk(copies: KeyCopies, job: Job, onStored: (bytes: number) => void): Promise<WalkResult> {
    const { copier, incomplete, space } = this.#options;
    const { root, from, task = 'rebuild', isWanted = () => !space.refusesCopies } = job;
    const { key } = copies;
    const bases = [copies.copied, this.#trustedRoot(key)].filter((base) => base !== undefined);
    const pins = bases.map((base) => copies.pin(base));
    const mayContinue = (): boolean =>
      this.keeps(key) && !(space.isExhausted && copies.overdrawnBytes > OVERDRAFT_BYTES) && isWanted();
    const verifies = incomplete.has(key);
    const result = await copier.copy({ key, root, bases, from, task, verifies, mayContinue, onStored });
    for (const { release } of pins) release();
    return result;
  }

  /** The held root, unless its tree may have lost pages. */
  #trustedRoot(key: KeyRef): Uint8Array | undefined {
    const { replica, incomplete, unsynced } = this.#options;
    if (!replica.isServing || incomplete.has(key) || unsynced.has(slotOf(key.hashHi))) return undefined;
    const root = replica.pageGate.heldRoot(key);
    return root && copyBytes(root);
  }

  /** A fetch also fails if a peer is down or busy, or has freed the tree. So all must reply, and a holder must confirm the loss. */
  async #reportLost(key: KeyRef, root: Uint8Array, missing: PageRef): Promise<void> {
    const replies = (await this.#pinOnPeers(key, root, true)).filter((reply) => reply !== undefined);
    if (!replies.some(({ lost }) => lost) || this.#lost.size >= KEYS_MAX) return;
    const others = holders(this.#options.placement(), slotOf(key.hashHi)).filter(({ isSelf }) => !isSelf);
    if (replies.length >= others.length) this.#lost.set(key.id(), { root, missing });
  }

  /** A lost request can only make the copy fail. */
  #pinOnPeers(
    key: KeyRef,
    root: Uint8Array,
    doubted: boolean,
  ): Promise<(ReplyOf<typeof PAGES_PIN> | undefined)[]> {
    const request = { key: key.key(), root, doubted };
    const peers = this.#options.fetcher.sources(key);
    return Promise.all(
      peers.map((peer) => peer.call(PAGES_PIN, request, PIN_MS).catch((error) => void requireKvError(error))),
    );
  }
}

function isWellFormed(root: Uint8Array): boolean {
  try {
    rootRefs(root);
    return true;
  } catch (error) {
    requireKvError(error);
    return false;
  }
}
