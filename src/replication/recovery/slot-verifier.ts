/**
 * Verifies the trees of a copied slot before the node votes on it. An engine can lose a page and keep its record, and an
 * exchange compares only records. That also concerns a slot that was moving here at the time of the loss.
 */

import { hashedKey } from '../../ring/key-ref.js';
import { type Slot, slotOf } from '../../ring/slot.js';
import type { TaskName } from '../../scheduling/scheduler.js';
import { ChunkSize } from '../../storage/chunk-size.js';
import { keyOfEngineKey, slotRange } from '../../storage/keyspace.js';
import { holdsRoot } from '../../version/record.js';
import type { ExchangeOptions, ExchangePeer, ExchangeResult } from '../anti-entropy/exchange.js';
import type { AntiEntropy } from '../anti-entropy/schedule.js';
import type { TreeRepair } from '../pages/tree-repair.js';
import type { Parts } from '../replica/local-parts.js';

export interface SlotVerifierOptions
  extends Parts<'store' | 'pages' | 'committer' | 'scheduler' | 'hasher' | 'trees' | 'incomplete'> {
  readonly antiEntropy: AntiEntropy;
  readonly treeRepair: TreeRepair;
}

export class SlotVerifier {
  readonly #options: SlotVerifierOptions;
  /** The slots that were verified or empty, with the number of storage failures until then. */
  readonly #verified = new Map<Slot, number>();
  readonly #chunk = new ChunkSize();

  constructor(options: SlotVerifierOptions) {
    this.#options = options;
  }

  /**
   * Runs an exchange, and leaves only those slots as `completed` whose trees are complete.
   * @param isRecovery passes over the keys known to be incomplete, which do not vote anyway. A move must wait for them,
   *   because the previous owners then purge their pages.
   */
  async exchange(
    peer: ExchangePeer,
    slots: readonly Slot[],
    options: ExchangeOptions & { readonly task: TaskName },
    isRecovery = false,
  ): Promise<ExchangeResult> {
    const { trees, committer, incomplete, antiEntropy } = this.#options;
    const { failures } = committer;
    for (const slot of slots)
      if (trees.isBuilt(slot) && trees.recordsIn(slot) === 0) this.#verified.set(slot, failures);
    const result = await antiEntropy.exchange(peer, slots, options);
    const failed = new Set(isRecovery ? [] : incomplete.all().map(({ key }) => slotOf(key.hashHi)));
    for (const slot of result.completed) {
      if (failed.has(slot) || this.#verified.get(slot) === committer.failures || !this.#mayHoldRoots(slot))
        continue;
      if (await this.#verify(slot, options.task, isRecovery)) this.#verified.set(slot, failures);
      else failed.add(slot);
    }
    return { ...result, completed: result.completed.filter((slot) => !failed.has(slot)) };
  }

  /** The list of slots with pages may have been lost too. Building a slot's Merkle tree restores its entry. */
  #mayHoldRoots(slot: Slot): boolean {
    return this.#options.pages.slots.has(slot) || !this.#options.trees.isBuilt(slot);
  }

  async #verify(slot: Slot, task: TaskName, isRecovery: boolean): Promise<boolean> {
    const { store, scheduler, hasher, treeRepair, incomplete } = this.#options;
    const { from, to } = slotRange(slot);
    const iterator = store.iterate(from, to);
    let isComplete = true;
    try {
      for (;;) {
        const chunk = await iterator.next(this.#chunk.records);
        if (chunk.length === 0) return isComplete;
        const bytes = chunk.reduce((sum, [, record]) => sum + record.length, 0);
        this.#chunk.onRead(chunk.length, bytes);
        await scheduler.turn(task, { read: chunk.length, bytes });
        for (const [engineKey] of chunk.filter(([, record]) => holdsRoot(record))) {
          const key = hashedKey(hasher, keyOfEngineKey(engineKey));
          if (isRecovery && incomplete.has(key)) continue;
          if (!(await treeRepair.verify(key, task))) isComplete = false;
        }
      }
    } finally {
      await iterator.close();
    }
  }
}
