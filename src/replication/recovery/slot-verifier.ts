/**
 * Verifies the trees of a copied slot before the node votes on it. An engine can lose a page and keep its record, and an
 * exchange compares only records. That also concerns a slot that was moving here at the time of the loss.
 */

import { hashedKey } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import { ChunkSize } from '../../storage/chunks.ts';
import { keyOfEngineKey, wholeSlot } from '../../storage/keyspace.ts';
import { holdsRoot } from '../../version/record.ts';
import type { ExchangeOptions, ExchangePeer, ExchangeResult } from '../anti-entropy/exchange.ts';
import type { AntiEntropy } from '../anti-entropy/schedule.ts';
import type { TreeRepair } from '../pages/tree-repair.ts';
import type { Parts } from '../replica/local-parts.ts';

export interface SlotVerifierOptions
  extends Parts<'storage' | 'pages' | 'scheduler' | 'hasher' | 'trees' | 'incomplete'> {
  readonly antiEntropy: AntiEntropy;
  readonly treeRepair: TreeRepair;
}

export class SlotVerifier {
  readonly #options: SlotVerifierOptions;
  readonly #chunk = new ChunkSize();
  /** The slots that were verified or empty. */
  readonly #verified: { readonly value: Set<Slot> };

  constructor(options: SlotVerifierOptions) {
    this.#options = options;
    this.#verified = options.storage.derive(() => new Set());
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
    const { trees, storage, incomplete, antiEntropy } = this.#options;
    const [{ generation }, verified] = [storage, this.#verified.value];
    generation.require();
    for (const slot of slots) if (trees.isBuilt(slot) && trees.recordsIn(slot) === 0) verified.add(slot);
    const result = await antiEntropy.exchange(peer, slots, options);
    const failed = new Set(isRecovery ? [] : incomplete.all().map(({ key }) => slotOf(key.hashHi)));
    for (const slot of result.completed) {
      if (failed.has(slot) || verified.has(slot) || !this.#mayHoldRoots(slot)) continue;
      if (await this.#verify(slot, options.task, isRecovery)) verified.add(slot);
      else failed.add(slot);
    }
    generation.require();
    return { ...result, completed: result.completed.filter((slot) => !failed.has(slot)) };
  }

  /** The list of slots with pages may have been lost too. Building a slot's Merkle tree restores its entry. */
  #mayHoldRoots(slot: Slot): boolean {
    return this.#options.pages.slots.has(slot) || !this.#options.trees.isBuilt(slot);
  }

  async #verify(slot: Slot, task: TaskName, isRecovery: boolean): Promise<boolean> {
    const { storage, scheduler, hasher, treeRepair, incomplete } = this.#options;
    let isComplete = true;
    await storage.generation.scanLogged(
      wholeSlot(slot),
      async (entries, work) => {
        await scheduler.turn(task, work);
        for (const [engineKey] of entries.filter(([, record]) => holdsRoot(record))) {
          const key = hashedKey(hasher, keyOfEngineKey(engineKey));
          if (isRecovery && incomplete.has(key)) continue;
          if (!(await treeRepair.verify(key, task))) isComplete = false;
        }
      },
      this.#chunk,
    );
    return isComplete;
  }
}
