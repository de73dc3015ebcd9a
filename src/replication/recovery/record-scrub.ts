/**
 * Reads all records of this replica once a day, so that damage to those that nobody asks for is found while the others still have what
 * they were. It rests for most of the time that it takes, so that nobody notices.
 *
 * A record that fails its checksum is got back key by key. Where not even the key can be read, the slot's hash tree is built anew from
 * what is left, and so differs from those of the others: comparing with them brings back what is missing.
 */
import { messageOf } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import { KeyRef } from '../../ring/key-ref.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { slotRange } from '../../storage/keyspace.js';
import type { RecordStore } from '../../storage/record-store.js';
import type { SlotTrees } from '../../storage/slot-trees.js';
import type { Body } from '../../wire/body.js';
import { Pacer } from '../anti-entropy/pacer.js';
import type { Replica } from '../replica/replica.js';
import type { RecordCheck } from '../replica/scan-range.js';
import type { VersionAudit } from './version-audit.js';

export interface RecordScrubOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly store: RecordStore;
  readonly committer: GroupCommitter;
  readonly trees: SlotTrees;
  readonly replica: Replica;
  /** Has what it finds damaged repaired. */
  readonly isSound: RecordCheck;
  /** Is shown what is sound. */
  readonly audit: VersionAudit;
}

/** After the start of the node, when much else is to be done: it catches up, and whoever tries it out asks how fast it is. */
const FIRST_MS = 5 * 60_000;
/** From the beginning of one pass to that of the next. */
const PASS_MS = 24 * 3_600_000;
const PACE = { recordsPerSecond: 5000, bytesPerSecond: 8 * 1024 * 1024 };
const CHUNK = 64;
/** For each millisecond of reading it rests for so many: a thirtieth of a core at most, and less where others want the disk. */
const REST = 30;
/** A read that took longer says that the machine stood still, not what others want of the disk. */
const READ_MS_MAX = 1000;
/** A tree that was built anew is left alone for so long: until then others have compared it with theirs. */
const REBUILD_MS = 60_000;

export class RecordScrub {
  readonly #options: RecordScrubOptions;
  readonly #pacer: Pacer;
  readonly #rebuiltAtMs = new Map<number, number>();
  #nextMs: number;
  #pass: Promise<void> | undefined;
  /** Slots that the pass under way has behind it. */
  #slots = 0;
  #passes = 0;
  #records = 0;
  #damaged = 0;

  constructor(options: RecordScrubOptions) {
    this.#options = options;
    this.#pacer = new Pacer(options.clock, PACE);
    this.#nextMs = options.clock.monotonicMs() + FIRST_MS;
  }

  onTick(nowMs: number): void {
    if (this.#pass !== undefined || nowMs < this.#nextMs || this.#options.committer.isFailed) return;
    this.#nextMs = nowMs + PASS_MS;
    this.#pass = this.#readAll()
      .catch((error) => this.#options.log.debug('not all records were read', { error: messageOf(error) }))
      .finally(() => {
        this.#pass = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#pacer.stop();
    await this.#pass;
  }

  /** Since the start of the node; `percent` is null while it rests, `ambiguous` are versions that stood for two values. */
  status(): Body {
    const percent = this.#pass === undefined ? null : Math.floor((100 * this.#slots) / SLOT_COUNT);
    const { found: ambiguous } = this.#options.audit;
    return { passes: this.#passes, percent, records: this.#records, damaged: this.#damaged, ambiguous };
  }

  /** Somebody has found slots with entries of which not even the key can be read. */
  onUnreadable(slots: Iterable<number>): void {
    const { clock, trees, store, replica, log } = this.#options;
    const nowMs = clock.monotonicMs();
    const ref = new KeyRef();
    for (const slot of slots) {
      if (nowMs < (this.#rebuiltAtMs.get(slot) ?? -Infinity) + REBUILD_MS) continue;
      this.#rebuiltAtMs.set(slot, nowMs);
      this.#damaged++;
      trees.forget(slot);
      // What memory has of them need not be asked for.
      for (const { key, hashHi, hashLo } of store.cachedKeys(slot)) {
        ref.set(key, 0, key.length, hashHi, hashLo);
        replica.onCorruptFound(ref);
      }
      log.error('stored records cannot be read; the other replicas are asked for them', {
        slot,
      });
    }
  }

  async #readAll(): Promise<void> {
    for (this.#slots = 0; this.#slots < SLOT_COUNT && !this.#pacer.isStopped; this.#slots++)
      await this.#read(this.#slots as Slot);
    if (!this.#pacer.isStopped) this.#passes++;
  }

  async #read(slot: Slot): Promise<void> {
    const { clock, store, isSound, audit } = this.#options;
    const { from, to } = slotRange(slot);
    const iterator = store.iterate(from, to);
    try {
      for (let isLeft = true; isLeft && !this.#pacer.isStopped; ) {
        const beganMs = clock.monotonicMs();
        const chunk = await iterator.next(CHUNK);
        isLeft = chunk.length === CHUNK;
        let bytes = 0;
        const sound = chunk.filter(([engineKey, record]) => {
          bytes += engineKey.length + record.length;
          return isSound(engineKey, record);
        });
        this.#damaged += chunk.length - sound.length;
        this.#records += chunk.length;
        const tookMs = clock.monotonicMs() - beganMs;
        await this.#pacer.pay(chunk.length + (await audit.compare(sound)), bytes);
        if (tookMs > 0) await this.#pacer.pause(Math.min(tookMs, READ_MS_MAX) * REST);
      }
      this.onUnreadable(iterator.damaged ?? []);
    } finally {
      await iterator.close();
    }
  }
}
