/**
 * What a replica that has forgotten something may conclude of one slot from the words of the others: whether it may vote
 * again. A decision as a value; `replication/recovery/replica-recovery.ts` acts.
 *
 * A word is everything that the other one holds of the slot, taken over. It is *sure* when that one has forgotten nothing that
 * it has not got back, *weak* when the end of its log may be missing, *lost* when it has lost everything. The rules, for N replicas:
 *
 * 1. **N − majority + 1 sure words are enough.** What is settled (acknowledged, or returned by a majority read) was accepted by a
 *    majority, so at most N − majority sure replicas lack it. One of those that were heard has it, and now this one has it too. So
 *    there are never more than N − majority that vote and lack it, and every majority that answers a read has one that knows.
 * 2. **All words are enough, whatever they are worth.** What none of the others holds, and this one has forgotten, is nowhere: waiting
 *    brings nothing back. So two lost disks of three do not lock the third one out for ever.
 * 3. **After a blackout a majority may go on.** That is the one exception to safety, and it is narrow. When this replica has lost
 *    no more than the end of its log, and so has one that it has heard, then what only they had accepted in the last second may be
 *    gone whatever is done: `fsync=always` is there for that. If they had to wait for a third that never comes back, nothing could be read
 *    any more. So a majority of replicas that have all but the end is enough, once everybody has been heard who can be
 *    reached. The others are asked all the same when they are there.
 *
 * 4. **An open promise to an atomic operation takes all words.** The others have to know whether its record is anywhere: it was computed in the
 * belief that nothing older comes after it, and this replica may have promised that, too. From those that it has heard it gets the
 * record, if there is one; and what could still write it is over. Some may never be heard, so those with an open promise are
 * heard again: once it is over, their word is like any other.
 *
 * A replica without its disk never goes on by rule 3: what it had accepted may be old, and be with one alone that is
 * down now. Nor does one that is the only one to have lost anything.
 */
import { assert } from '../../base/errors.js';
import { majority } from '../../membership/cluster-config.js';

export type RecoveryReport = 'sure' | 'weak' | 'lost';
/** Everything that it held, or no more than the end of its log. */
export type Loss = 'everything' | 'end';
/** `weak`: it may vote, and goes on asking those that it has not heard. */
export type RecoveryDecision = 'wait' | 'weak' | 'sure';

export interface RecoverySituation {
  /** Replicas of the slot whose majorities have settled what is to be known, this one included if it was one. */
  readonly replicas: number;
  /** The others among them, by name. */
  readonly others: readonly string[];
  readonly loss: Loss;
  /** Another replica can be reached and has not been heard yet. */
  readonly isSomebodyLeft: boolean;
}

export class RecoveryQuorum {
  readonly #words = new Map<string, RecoveryReport>();
  /** Who has promised something to an atomic operation that may still be undecided. */
  readonly #promising = new Set<string>();

  /** Everything that this peer holds of the slot is in the log here. @returns whether that is more than was heard of it before. */
  hear(peer: string, word: RecoveryReport, hasPromises = false): boolean {
    const isNews = !this.#words.has(peer) || (!hasPromises && this.#promising.has(peer));
    this.#words.set(peer, word);
    if (hasPromises) this.#promising.add(peer);
    else this.#promising.delete(peer);
    return isNews;
  }

  get hasHeardSure(): boolean {
    return [...this.#words.values()].includes('sure');
  }

  hasHeard(peer: string): boolean {
    return this.#words.has(peer);
  }

  /** Whether this peer may still say more than it has. */
  isToHear(peer: string): boolean {
    return !this.#words.has(peer) || this.#promising.has(peer);
  }

  decide({ replicas, others, loss, isSomebodyLeft }: RecoverySituation): RecoveryDecision {
    assert(others.length <= replicas, 'a recovery counts only replicas of the slot');
    const count = { sure: 0, weak: 0, lost: 0 };
    for (const name of others) {
      const word = this.#words.get(name);
      if (word !== undefined) count[word]++;
    }
    const { sure, weak, lost } = count;
    if (sure + weak + lost >= others.length) return 'sure';
    if (sure >= replicas - majority(replicas) + 1 && this.#promising.size === 0) return 'sure';
    if (loss === 'everything' || isSomebodyLeft || weak === 0) return 'wait';
    // So many lack no more than the end.
    return sure + weak >= majority(replicas) - 1 ? 'weak' : 'wait';
  }
}
