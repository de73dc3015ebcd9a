/**
 * Makes slots in which this member is behind fit to vote: copies each from one other owner, and drops the records whose tombstones
 * were collected meanwhile (`src/docs/outages.md`). `member-return.ts` chooses the slots.
 */
import { nearestFirst } from '../../base/distance.ts';
import { assert } from '../../base/errors.ts';
import { type Absence, behindSinceOf, isBehindIn } from '../../membership/config/absence.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Slot } from '../../ring/slot.ts';
import type { Exclusion } from '../../storage/due/slot-watermarks.ts';
import type { Generation } from '../../storage/generation.ts';
import { COPY, causeOfFailure } from '../anti-entropy/exchange.ts';
import type { ResyncOptions as ExchangeRules } from '../anti-entropy/key-comparison.ts';
import type { AntiEntropy } from '../anti-entropy/schedule.ts';
import type { Coordinator } from '../coordinator.ts';
import { holders, isBehind, type RemotePeer, type ReplicaPeer } from '../peer.ts';
import { type RecoveryReports, requestReports } from '../recovery/recovery-reports.ts';
import type { Parts } from '../replica/local-parts.ts';

export interface ResyncOptions
  extends Parts<'clock' | 'log' | 'storage' | 'gcWatermarks' | 'unsynced' | 'votes'> {
  readonly coordinator: Pick<Coordinator, 'placement'>;
  readonly antiEntropy: Pick<AntiEntropy, 'exchange'>;
  readonly peers: () => Iterable<RemotePeer>;
  readonly beforeDrop: ExchangeRules['beforeDrop'];
}

/** The resync of some slots under one mark. */
export class Resync {
  /** Why a slot is left. */
  problem = 'no other replica is reachable';
  readonly #options: ResyncOptions;
  readonly #absence: Absence;
  readonly #left: Set<Slot>;
  /** The peers that have reported a slot as lost. */
  readonly #lost = new Map<Slot, readonly ReplicaPeer[]>();
  readonly #generation: Generation;

  constructor(options: ResyncOptions, absence: Absence, slots: readonly Slot[]) {
    this.#options = options;
    this.#absence = absence;
    assert(
      slots.every((slot) => isBehindIn(absence, slot)),
      'a member resyncs only slots in which it is behind',
    );
    this.#left = new Set(slots);
    this.#generation = options.storage.generation;
  }

  /**
   * Asks each live source once. It can be called again for the rest.
   * @returns the slots that are left. The others are on disk. @throws KvError `STORAGE_FAILED`.
   */
  async attempt(): Promise<Slot[]> {
    const { peers, clock } = this.#options;
    for (const peer of nearestFirst(peers())) {
      const slots = [...this.#left].filter((slot) => this.#sourcesOf(slot).includes(peer));
      if (!peer.isLive || slots.length === 0) continue;
      await this.#resyncFrom(peer, slots).catch((error: unknown) => {
        this.problem = `${peer.name}: ${messageOrCrash(clock, error)}`;
      });
    }
    this.keepLastCopies();
    await this.makeDurable();
    return [...this.#left];
  }

  /** @throws KvError `STORAGE_FAILED` if a write of this resync may be lost. */
  makeDurable(): Promise<void> {
    return this.#generation.synced();
  }

  /** The time up to which a record that the source lacks is dead. An exclusion from before this absence proves nothing. */
  deadUpTo(slot: Slot, { epoch, horizon }: Exclusion): number {
    return epoch >= behindSinceOf(this.#absence, slot) ? horizon : 0;
  }

  #sourcesOf(slot: Slot): readonly ReplicaPeer[] {
    const { placement } = this.#options.coordinator;
    return holders(placement, slot).filter((peer) => !isBehind(placement, peer, slot));
  }

  async #resyncFrom(peer: RemotePeer, slots: readonly Slot[]): Promise<void> {
    const answer = await requestReports(peer, this.#absence.epoch, slots);
    const deadUpTo = new Map<Slot, number>();
    for (const slot of slots) {
      const time = this.deadUpTo(slot, answer.exclusionOf(slot));
      if (answer.reports.isLost(slot)) this.#lost.set(slot, [...(this.#lost.get(slot) ?? []), peer]);
      else if (time > 0) deadUpTo.set(slot, time);
      // Nothing was collected without this member, so it is merely stale.
      else this.#left.delete(slot);
    }
    if (deadUpTo.size > 0) await this.#copy(peer, deadUpTo, answer);
  }

  async #copy(peer: RemotePeer, deadUpTo: ReadonlyMap<Slot, number>, answer: RecoveryReports): Promise<void> {
    const { antiEntropy, gcWatermarks, unsynced, beforeDrop } = this.#options;
    for (const [slot, time] of deadUpTo) {
      gcWatermarks.propose(slot, time);
      if (unsynced.has(slot)) gcWatermarks.reopen(slot);
    }
    const result = await antiEntropy.exchange(peer, [...deadUpTo.keys()], {
      ...COPY,
      task: 'rebuild',
      vouched: { reports: answer.reports, deadUpTo: (slot) => deadUpTo.get(slot)! },
      resync: { beforeDrop },
    });
    this.#options.votes.onCopied(result.unreadable);
    for (const slot of result.completed) {
      assert(this.#left.has(slot), 'a resync completes only the slots that it has requested, and each once');
      const { kind, collected } = result.reportOn(slot);
      // The source's lack of a key proves nothing after it has given up a record, so the lack that was copied proves nothing either.
      if (collected === 0 && kind === 'sure') gcWatermarks.reopen(slot);
      gcWatermarks.collect(slot, collected);
      gcWatermarks.inherit(
        slot,
        Math.max(answer.watermarkOf(slot), deadUpTo.get(slot)!),
        answer.exclusionOf(slot),
      );
      this.#left.delete(slot);
    }
    if (result.completed.length < deadUpTo.size) this.problem = causeOfFailure(result, peer.name);
  }

  /** The others wait for this member's copy of these slots, so it cannot wait for theirs. */
  keepLastCopies(): void {
    const slots = [...this.#left].filter((slot) =>
      this.#sourcesOf(slot).every((peer) => this.#lost.get(slot)?.includes(peer)),
    );
    if (slots.length === 0) return;
    for (const slot of slots) this.#left.delete(slot);
    const message =
      'all other replicas lost their data while this node was excused, so deleted keys may return';
    this.#options.log.error(message, { slots: slots.length });
  }
}
