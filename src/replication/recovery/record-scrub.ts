/**
 * The scrubber: reads all local records and pages once a day, so that corruption in cold data is found while the other replicas
 * still have good copies. It has the lowest weight in the scheduler.
 *
 * A record that fails its checksum is repaired by `corrupt-recovery.ts`, and an entry whose key is unreadable by
 * `doubtful-slots.ts`.
 */

import { messageOf } from '../../base/errors.js';
import type { NodeStatus } from '../../base/node-status.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunks.js';
import { slotRange } from '../../storage/keyspace.js';
import { holdsRoot } from '../../version/record.js';
import type { Parts } from '../replica/local-parts.js';
import type { VersionAudit } from './version-audit.js';

export interface RecordScrubOptions extends Parts<'clock' | 'log' | 'scheduler' | 'storage' | 'isSound'> {
  /** Receives the valid records. */
  readonly audit: VersionAudit;
  /** Reads and repairs the pages of a record. */
  readonly verifyTree: (engineKey: Uint8Array) => Promise<unknown>;
  readonly firstPassDelayMs?: number | undefined;
}

/** The delay of the first pass, so that it does not compete with the catch-up and load that follow a start. */
const FIRST_PASS_DELAY_MS = 5 * 60_000;
/** The time between the starts of two passes. */
const PASS_MS = 24 * 3_600_000;

export class RecordScrub {
  readonly #options: RecordScrubOptions;
  readonly #chunk = new ChunkSize();
  #nextMs: number;
  #isStopped = false;
  #pass: Promise<void> | undefined;
  /** Slots finished in the current pass. */
  #slots = 0;
  #passes = 0;
  #records = 0;
  #corrupt = 0;

  constructor(options: RecordScrubOptions) {
    this.#options = options;
    this.#nextMs = options.clock.monotonicMs() + (options.firstPassDelayMs ?? FIRST_PASS_DELAY_MS);
  }

  onTick(nowMs: number): void {
    if (this.#pass !== undefined || nowMs < this.#nextMs || this.#options.storage.generation.hasEnded) return;
    this.#nextMs = nowMs + PASS_MS;
    this.#pass = this.#readAll()
      .catch((error) => this.#options.log.debug('scrub ended early', { error: messageOf(error) }))
      .finally(() => {
        this.#pass = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#pass;
  }

  /**
   * Totals since the node started. `percent` is null between passes; `ambiguous` counts versions found with two values.
   */
  status(): NodeStatus['storage']['scrub'] {
    const percent = this.#pass === undefined ? null : Math.floor((100 * this.#slots) / SLOT_COUNT);
    const { found: ambiguous } = this.#options.audit;
    return { passes: this.#passes, percent, records: this.#records, damaged: this.#corrupt, ambiguous };
  }

  async #readAll(): Promise<void> {
    for (this.#slots = 0; this.#slots < SLOT_COUNT && !this.#isStopped; this.#slots++)
      await this.#read(this.#slots as Slot);
    if (!this.#isStopped) this.#passes++;
  }

  async #read(slot: Slot): Promise<void> {
    const { scheduler, storage, isSound, audit, verifyTree } = this.#options;
    const { nameless } = await storage.generation.scan(
      slotRange(slot),
      async (entries, { read, bytes }) => {
        const valid = entries.filter(([engineKey, record]) => isSound(engineKey, record));
        this.#corrupt += read - valid.length;
        this.#records += read;
        await scheduler.turn('scrub', { read: read + (await audit.compare(valid)), bytes });
        for (const [engineKey, record] of valid) if (holdsRoot(record)) await verifyTree(engineKey);
        return this.#isStopped && 'stop';
      },
      this.#chunk,
    );
    this.#corrupt += nameless.length;
  }
}
