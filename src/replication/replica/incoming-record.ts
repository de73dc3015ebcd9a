/** The facts about a received record, each looked up when the accept rule reads it. One instance is reused. */

import { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import { COMMITTED, CORRUPT, type FindState, MISSING } from '../../storage/records/record-store.ts';
import { isTombstone, recordNodeIn, recordTimeIn } from '../../version/record.ts';
import type { RecordRef } from '../../version/record-ref.ts';
import type { AcceptFacts } from './accept-rule.ts';
import type { SpanStatus } from './acceptor/promise-span.ts';
import type { LocalRecords } from './local-records.ts';
import type { ReplicaOptions } from './replica-options.ts';
import type { Vote } from './votes.ts';

export class IncomingRecord implements AcceptFacts {
  time = 0;
  node = 0;
  order = 0;
  isRepair = false;
  isExchange = false;
  /** The result of looking up the stored record. */
  state: FindState = MISSING;
  #key = new KeyRef();
  #slot = 0 as Slot;
  #isTombstone = false;
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;

  constructor(parts: ReplicaOptions, records: LocalRecords) {
    this.#parts = parts;
    this.#records = records;
  }

  /** Looks up the stored record. The facts are valid until the replica is called again. */
  load(key: KeyRef, { bytes, view, start }: RecordRef, isRepair: boolean, isExchange: boolean): this {
    const records = this.#records;
    this.time = recordTimeIn(view, start);
    this.node = recordNodeIn(view, start);
    // Any other record is read. It may be corrupt, and this one the copy that repairs it.
    const isOverwrite = records.findLogged(key) && records.compareToHeld(this.time, this.node) > 0;
    this.state = isOverwrite ? COMMITTED : records.find(key);
    // Over a corrupt record, the accept rule first checks `mayBeBelowCorrupt`.
    this.order = this.state === CORRUPT ? 1 : records.compareToHeld(this.time, this.node);
    this.isRepair = isRepair;
    this.isExchange = isExchange;
    this.#key = key;
    this.#slot = slotOf(key.hashHi);
    this.#isTombstone = isTombstone(bytes, start);
    return this;
  }

  get vote(): Vote {
    return this.#parts.votes.onKey(this.#key.hashHi, this.#key.hashLo);
  }

  get isSlotIncoming(): boolean {
    return this.#parts.incoming.has(this.#slot);
  }

  get mayBeBelowCorrupt(): boolean {
    return this.state === CORRUPT && this.time <= this.#records.corruptKeys.boundOf(this.#key);
  }

  get isBelowWatermark(): boolean {
    return this.#parts.gcWatermarks.refuses(this.#slot, this.time);
  }

  get mayResurrect(): boolean {
    return !this.#isTombstone && this.#records.isCollected(this.#key, this.time);
  }

  get isBlocked(): boolean {
    const { promises } = this.#parts;
    return promises.size > 0 && promises.blockerOf(this.#key, this.time, this.node) !== undefined;
  }

  get hasInheritedPromise(): boolean {
    return this.#parts.promises.isNonVotingKey(this.#key.hashHi, this.#key.hashLo);
  }

  get predatesVote(): boolean {
    return this.#parts.promises.predatesVote(this.#slot, this.time);
  }

  get spanStatus(): SpanStatus {
    return this.#parts.promises.statusOf(this.#key, this.time, this.node);
  }

  get wasUsedAsBase(): boolean {
    return this.#parts.recentRepairs.wasUsedAsBase(this.#key.hashHi, this.#key.hashLo, this.time, this.node);
  }

  get wasAccepted(): boolean {
    return this.#records.wasAccepted(this.#key, this.time, this.node);
  }

  get mayHaveForgotten(): boolean {
    return this.#parts.recentRepairs.mayHaveForgotten(this.#key.hashHi, this.time);
  }
}
