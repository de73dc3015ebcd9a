/**
 * One ordered index: its leaves, its journal, and the head that marks it as complete. A *rewrite pass* keeps the journal short:
 * it rewrites every leaf that has pending changes, and then deletes the journal entries from before its start.
 *
 * Every method that reads a leaf can throw `UnreadableIndex`.
 */

import { u64At, viewOf, writeU64 } from '../../base/bytes.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { ORDERED_HEAD_KEY } from '../keyspace.ts';
import { changeBytesAt, encodeChange, type KeyState } from './changes.ts';
import { Journal } from './journal.ts';
import { journalLimit } from './journal-limit.ts';
import type { Leaf } from './leaf-store.ts';
import { Leaves } from './leaves.ts';
import { CRC_BYTES, type IndexStorage, isCorrupt, UnreadableIndex, withChecksum } from './stored-values.ts';

/** Up to this much, the journal may exceed its limit by what short forms keep out of memory. A start reads all of it. */
const SAVED_BYTES_PER_KEY = 256;
/** From this multiple of the limit, writes advance the pass themselves, so that they cannot outrun it. */
const OVERDUE = 1.25;
/** They take one step for each such share of a leaf's size that they journal, but only a few for one long key. */
const STEP_LEAF_SHARE = 1 / 16;
const STEPS_PER_CHANGE_MAX = 2;
/** While this much of leaves awaits its commit, the journal absorbs a burst, which takes less memory than more rewrites. */
const QUEUED_BYTES_MAX = 384 * 1024;
const BURST_BYTES = 4 * 1024 * 1024;
/** What one step does at most, if it rewrites no leaf. */
const STEP_SKIPPED_LEAVES = 4096;
const STEP_DELETIONS = 128;

interface Pass {
  /** Where the rewriting continues; undefined once it is done. */
  position: string | undefined;
  /** The journal's `next` and `totalBytes` at the start. */
  readonly journalEnd: number;
  readonly journalBytes: number;
  /** The leaves' `savedBytes` at the start. */
  readonly savedBytes: number;
}

export class StoredIndex {
  readonly leaves: Leaves;
  readonly journal: Journal;
  readonly #storage: IndexStorage;
  #isComplete = false;
  #pass: Pass | undefined;
  /** The parts of the journal's `totalBytes` and the leaves' `savedBytes` that passes have deleted. */
  #deletedBytes = 0;
  #deletedSavedBytes = 0;
  /** What {@link fill} has added since the last pass began. */
  #filledBytes = 0;
  #owedSteps = 0;

  private constructor(storage: IndexStorage, journalFirst: number) {
    this.#storage = storage;
    this.journal = new Journal(storage, journalFirst);
    this.leaves = new Leaves(storage, this.journal);
  }

  static create(storage: IndexStorage): StoredIndex {
    const index = new StoredIndex(storage, 0);
    index.leaves.create();
    return index;
  }

  /** Undefined if the engine has no complete index. */
  static async load(storage: IndexStorage): Promise<StoredIndex | undefined> {
    const head = storage.engine.getSync(ORDERED_HEAD_KEY);
    if (head === undefined) return undefined;
    if (isCorrupt(ORDERED_HEAD_KEY, head)) throw new UnreadableIndex([ORDERED_HEAD_KEY]);
    const index = new StoredIndex(storage, u64At(head, CRC_BYTES));
    index.#isComplete = true;
    await index.leaves.load();
    await index.journal.load((changes, at, number) => index.leaves.replay(changes, at, number));
    return index;
  }

  markComplete(): void {
    this.#isComplete = true;
    this.#writeHead();
  }

  /** Journals a change in the batch of the operation that was queued last. */
  record(key: KeyRef, state: KeyState): void {
    const change = encodeChange(key.bytes, key.start, key.length, state);
    this.journal.add(change);
    this.leaves.add(change);
    const burstBytes = this.leaves.queuedBytes() > QUEUED_BYTES_MAX ? BURST_BYTES : 0;
    if (this.#journalBytes() <= OVERDUE * this.#journalLimit() + burstBytes) return;
    const steps = changeBytesAt(change, 0) / (this.leaves.leafBytes * STEP_LEAF_SHARE);
    this.#owedSteps += Math.min(steps, STEPS_PER_CHANGE_MAX);
    for (; this.#owedSteps >= 1; this.#owedSteps--) this.stepPass();
  }

  /** Adds a stored key without journaling it. It is durable only after a pass that begins later. */
  fill(key: Uint8Array, state: KeyState): void {
    const change = encodeChange(key, 0, key.length, state);
    this.#filledBytes += changeBytesAt(change, 0);
    this.leaves.add(change);
  }

  isPassDue(): boolean {
    return this.#pass !== undefined || this.#journalBytes() + this.#filledBytes > this.#journalLimit();
  }

  /** Replaces a running pass. @returns whether the new one is still running. */
  beginPass(): () => boolean {
    const { next, totalBytes } = this.journal;
    this.leaves.route();
    this.#pass = {
      position: '',
      journalEnd: next,
      journalBytes: totalBytes,
      savedBytes: this.leaves.savedBytes,
    };
    this.#filledBytes = 0;
    return this.currentPass();
  }

  /** Begins a pass unless one is running. @returns whether that pass is still running. */
  currentPass(): () => boolean {
    const pass = this.#pass;
    return pass === undefined ? this.beginPass() : () => this.#pass === pass;
  }

  /** Rewrites one leaf, or deletes some journal entries. Begins a pass unless one is running. */
  stepPass(): void {
    if (this.#pass === undefined) this.beginPass();
    const pass = this.#pass!;
    if (pass.position === undefined) this.#trimJournal(pass);
    else pass.position = this.#rewriteNext(pass.position);
  }

  /** Loads the leaves that the next steps of the pass will rewrite. */
  preloadPass(steps: number): Promise<void> {
    const { leaves } = this;
    const position = this.#pass?.position;
    const next: Leaf[] = [];
    const first = position === undefined ? leaves.all.length : leaves.indexOf(position);
    const end = Math.min(leaves.all.length, first + steps * STEP_SKIPPED_LEAVES);
    for (let index = first; index < end && next.length < steps; index++)
      if (leaves.needsRewrite(index)) next.push(leaves.all[index]!);
    return leaves.preload(next);
  }

  #rewriteNext(position: string): string | undefined {
    const { all } = this.leaves;
    let index = this.leaves.indexOf(position);
    const last = Math.min(all.length - 1, index + STEP_SKIPPED_LEAVES);
    while (index < last && !this.leaves.needsRewrite(index)) index++;
    const next = all[index + 1]?.fence;
    if (this.leaves.needsRewrite(index)) this.leaves.rewrite(index);
    return next;
  }

  #trimJournal({ journalEnd, journalBytes, savedBytes }: Pass): void {
    const { journal } = this;
    if (journal.first < journalEnd)
      this.#storage.committer.together(() => {
        journal.deleteBelow(Math.min(journalEnd, journal.first + STEP_DELETIONS));
        if (this.#isComplete) this.#writeHead();
      });
    if (journal.first < journalEnd) return;
    this.#deletedBytes = journalBytes;
    this.#deletedSavedBytes = savedBytes;
    this.#pass = undefined;
  }

  #writeHead(): void {
    const head = new Uint8Array(CRC_BYTES + 8);
    writeU64(viewOf(head), CRC_BYTES, this.journal.first);
    this.#storage.committer.put(ORDERED_HEAD_KEY, withChecksum(ORDERED_HEAD_KEY, head));
  }

  /** A change counts once it is routed, because only then is it known whether it takes a short form. */
  storedJournalBytes(): number {
    return this.journal.totalBytes - this.#deletedBytes;
  }

  #journalBytes(): number {
    const { savedBytes, entryCount } = this.leaves;
    const exemptBytes = Math.min(savedBytes - this.#deletedSavedBytes, entryCount * SAVED_BYTES_PER_KEY);
    return this.storedJournalBytes() - exemptBytes - this.leaves.unroutedBytes();
  }

  #journalLimit(): number {
    const { limits, memoryLimitBytes = 0 } = this.#storage;
    const { leaves } = this;
    return limits?.journalBytes ?? journalLimit(leaves.entryCount, leaves.contentBytes(), memoryLimitBytes);
  }
}
