/** A member's side of a flush (`src/docs/eviction.md`): it reports its highest version, takes the fence, and stores the tombstones. */

import { requireKvError } from '../../../base/errors.ts';
import { spend } from '../../../base/work-meter.ts';
import type { PeerLink } from '../../../links/peer-link.ts';
import { pause } from '../../../ports/pause.ts';
import { type FlushScope, flushVersion, holdMsOf } from '../../../replication/coordinator/flush-fences.ts';
import { Outcomes } from '../../../replication/replica/outcomes.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import { ALL_SLOTS } from '../../../ring/slot.ts';
import { requireDurablyPast, requireObserved } from '../../../service/cluster/clock-advance.ts';
import { encodeRecord, sealRecord } from '../../../version/record.ts';
import { RecordRef } from '../../../version/record-ref.ts';
import { requireEpoch } from '../../../wire/epoch.ts';
import { handle, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import type { FlushParts } from './quorum-rounds.ts';
import { type FenceStep, FLUSH_FENCE, FLUSH_HOLD, FLUSH_KEYS } from './rpcs.ts';

/** A peer that takes longer to confirm a fence is disconnected. */
const RELAY_MS = 2000;
/** The same for a peer that is not live, for which the hold may have waited already. */
const SUSPECT_RELAY_MS = 250;
const BOUND_POLL_MS = 10;
const STEPS_PER_KEY = 400;
const NO_VALUE = new Uint8Array(0);

export class FlushMember {
  readonly handlers = [
    handle(FLUSH_HOLD, (request) => this.#onHold(request)),
    handle(FLUSH_FENCE, (request) => this.#onFence(request)),
    handle(FLUSH_KEYS, (request) => this.#parts.memory.pace(this.#onKeys(request))),
  ];
  readonly #parts: FlushParts;
  readonly #hasher: KeyHasher;
  readonly #onEnded: () => void;
  /** The flush that ended last. Every peer relays the end of a flush, so the same step arrives several times. */
  #lastEnded: FenceStep['id'] | undefined;

  constructor(parts: FlushParts, hasher: KeyHasher, onEnded: () => void) {
    this.#onEnded = onEnded;
    this.#parts = parts;
    this.#hasher = hasher;
  }

  #onHold(request: RequestOf<typeof FLUSH_HOLD>): ReplyOf<typeof FLUSH_HOLD> {
    const { coordinator, hybridClock, accepted, replica, votes } = this.#parts;
    requireEpoch(request, coordinator.placement.epoch);
    coordinator.flushFences.hold(request, holdMsOf(coordinator.roundTrips) + (request.extraMs ?? 0));
    return {
      time: Math.max(1, hybridClock.current(), accepted.time),
      // A node whose storage has failed still coordinates, so its time counts.
      nonVoting: replica.isServing ? votes.nonVotingSlots() : ALL_SLOTS,
    };
  }

  async #onFence(request: FenceStep): Promise<ReplyOf<typeof FLUSH_FENCE>> {
    const { flushFences } = this.#parts.coordinator;
    if (request.step === 'begin') return this.#begin(request).then(() => ({}));
    if (request.step === 'end') this.#end(request.id);
    else if (request.ifHeld !== true || flushFences.reportOn(request.id).held) this.#set(request);
    if (request.relays) await this.#relay({ ...request, relays: false });
    return request.step === 'set' ? flushFences.reportOn(request.id) : {};
  }

  #end(id: FenceStep['id']): void {
    this.#parts.coordinator.flushFences.end(id);
    if (id !== this.#lastEnded) this.#onEnded();
    this.#lastEnded = id;
  }

  #set(fence: FlushScope & { readonly time: number }): void {
    requireObserved(this.#parts, fence.time);
    this.#parts.coordinator.flushFences.set(fence, fence.time);
  }

  /**
   * Afterwards, every node that can send this one a write has a clock past the fence: it has confirmed that, or must connect again, and
   * a handshake carries this node's clock.
   */
  async #begin({ epoch, id, database, time }: Extract<FenceStep, { step: 'begin' }>): Promise<void> {
    const { coordinator, hybridClock, clock } = this.#parts;
    this.#set({ id, database, time });
    for (const link of await this.#relay({ step: 'set', id, database, time, relays: false }))
      link.disconnect('it did not confirm the fence of a flush');
    while (!hybridClock.isDurablyPast(time) && hybridClock.expectsBound) await pause(clock, BOUND_POLL_MS);
    requireDurablyPast(this.#parts, time);
    requireEpoch({ epoch }, coordinator.placement.epoch);
  }

  /** @returns the links whose peers have not confirmed the step. */
  async #relay(step: FenceStep): Promise<PeerLink[]> {
    const unconfirmed: PeerLink[] = [];
    const relay = (link: PeerLink) =>
      link.call(FLUSH_FENCE, step, link.isLive ? RELAY_MS : SUSPECT_RELAY_MS).catch((error) => {
        requireKvError(error);
        unconfirmed.push(link);
      });
    await Promise.all([...this.#parts.peers.links()].map(relay));
    return unconfirmed;
  }

  /** The tombstones are repairs, like expired forms: a long flush writes them below the GC watermark. */
  async #onKeys(request: RequestOf<typeof FLUSH_KEYS>): Promise<ReplyOf<typeof FLUSH_KEYS>> {
    const { coordinator, replica } = this.#parts;
    const hasher = this.#hasher;
    const fields = { ...flushVersion(request.time), tombstone: true, expiryMs: 0, value: NO_VALUE };
    const record = new RecordRef().setWhole(encodeRecord(fields, 0));
    const [key, outcomes] = [new KeyRef(), new Outcomes(request.keys.length)];
    coordinator.flushFences.onDelete(request.time);
    const loading = replica.inbox.preload(
      hasher,
      request.keys.map((bytes) => [bytes, record.bytes]),
    );
    if (loading !== undefined) await loading;
    await coordinator.work.forEach(request.keys.entries(), ([index, bytes]) => {
      requireEpoch(request, coordinator.placement.epoch);
      spend(STEPS_PER_KEY);
      hasher.hash(bytes);
      key.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
      sealRecord(record.bytes, key.hashLo);
      replica.apply(key, record, true, outcomes, index);
    });
    return { refused: (await outcomes.all).flatMap((isInLog, index) => (isInLog ? [] : index)) };
  }
}
