/**
 * Works through due keys in the scheduler's steps.
 *
 * The scheduler's share alone could fall behind a client that writes short-lived keys as fast as it can. So the work that
 * current writes cause is done on top of that share, which slows such a client down instead.
 */

import { ChunkSize } from '../../storage/chunks.ts';
import type { DueKey } from '../../storage/due/due-queue.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import type { Parts } from '../replica/local-parts.ts';

export type DueWorkParts = Parts<'store' | 'committer' | 'replica' | 'dueIndex' | 'scheduler'>;

/** Keys per step that are charged to the scheduler. */
const STEP = 96;
/** A step also ends when it has read this much. */
const STEP_BYTES = 1024 * 1024;
/** Removals take disk space before a merge frees any. Waiting for the log after this many key bytes keeps a batch small. */
const QUEUED_BYTES_MAX = 32 * 1024;
/** The most keys per step on top of the charged ones, and the most that earlier writes can still add. */
const EXTRA_MAX = 2048;
const CREDIT_MAX = 8 * EXTRA_MAX;
/** Each key that current writes make due pays for reading this many records of a slot. */
export const READS_PER_KEY_MAX = 16;
const READ_BYTES_PER_KEY = READS_PER_KEY_MAX * 1024;

/** The part of `DueIndex.workCaused` that has neither been used nor lapsed. */
class Credit {
  readonly #dueIndex: DueWorkParts['dueIndex'];
  #used = 0;

  constructor(dueIndex: DueWorkParts['dueIndex']) {
    this.#dueIndex = dueIndex;
  }

  take(wanted: number): number {
    const { workCaused } = this.#dueIndex;
    this.#used = Math.max(this.#used, workCaused - CREDIT_MAX);
    const taken = Math.min(wanted, EXTRA_MAX, workCaused - this.#used);
    this.#used += taken;
    return taken;
  }
}

export class DueWork {
  /** The mean length of the latest keys. Until there were any, they are taken to be long. */
  keyBytes = 1024;
  readonly #parts: DueWorkParts;
  readonly #credit: Credit;
  readonly #readCredit: Credit;

  constructor(parts: DueWorkParts) {
    this.#parts = parts;
    this.#credit = new Credit(parts.dueIndex);
    this.#readCredit = new Credit(parts.dueIndex);
  }

  /**
   * @param act returns whether it has changed the key's record. If not, the key's index entry may be stale.
   * @returns the number of changed records.
   */
  async run(keys: readonly DueKey[], act: (key: DueKey) => boolean): Promise<number> {
    const { store, committer, replica, scheduler } = this.#parts;
    const chunk = new ChunkSize();
    if (keys.length > 0) this.keyBytes = keys.reduce((sum, key) => sum + key.length, 0) / keys.length;
    let [changed, bytes, allowed, queuedBytes] = [0, 0, 0, 0];
    for (let at = 0; at < keys.length;) {
      if (allowed === 0 || bytes > STEP_BYTES) {
        const charged = Math.min(STEP, keys.length - at);
        await scheduler.turn('collection', { read: charged, written: charged, bytes });
        allowed = charged + this.#credit.take(keys.length - at - charged);
        bytes = 0;
      }
      const slice = keys.slice(at, at + Math.min(allowed, chunk.records));
      const stored = slice.map((key) => ({ key: key.key(), hashHi: key.hashHi, hashLo: key.hashLo }));
      const read = await store.warm(stored, true);
      if (!replica.isServing) break;
      for (const key of slice) {
        queuedBytes += key.length;
        if (act(key)) changed++;
        else this.#correct(key);
      }
      if (read > 0) chunk.onRead(slice.length, read);
      bytes += read;
      allowed -= slice.length;
      at += slice.length;
      if (queuedBytes < QUEUED_BYTES_MAX) continue;
      queuedBytes = 0;
      await committer.whenCommitted();
    }
    return changed;
  }

  /** Paces the reading of a slot. */
  async chargeReads(records: number, bytes: number): Promise<void> {
    const wanted = Math.max(records / READS_PER_KEY_MAX, bytes / READ_BYTES_PER_KEY);
    if (this.#readCredit.take(wanted) < wanted)
      await this.#parts.scheduler.turn('collection', { read: records, bytes });
  }

  #correct(key: DueKey): void {
    const { store, replica, dueIndex } = this.#parts;
    const state = store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (state !== MISSING && state !== CORRUPT) dueIndex.correct(key, store.bytes, store.start);
    if (state === CORRUPT) replica.onCorruptFound(key);
  }
}
