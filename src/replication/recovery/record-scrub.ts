/**
 * The scrubber: reads all local records and pages once a day, so that corruption in cold data is found while the other replicas
 * still have good copies. It has the lowest weight in the scheduler.
 *
 * A pass over a terabyte takes about a day, so it stores its progress, and continues after a restart or a storage failure.
 *
 * A record that fails its checksum is repaired by `corrupt-recovery.ts`, and an entry whose key is unreadable by
 * `doubtful-slots.ts`.
 */
import { encodeU64, u64At } from '../../base/bytes.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { ChunkSize } from '../../storage/chunks.ts';
import { SCRUB_KEY, slotRange, wholeSlot } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import { holdsRoot } from '../../version/record.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { VersionAudit } from './version-audit.ts';

export interface RecordScrubOptions extends Parts<'clock' | 'log' | 'scheduler' | 'storage' | 'isSound'> {
  /** Receives the valid records. */
  readonly audit: VersionAudit;
  /** Reads and repairs the pages of a record. */
  readonly verifyTree: (engineKey: Uint8Array) => Promise<unknown>;
  /** For tests. The later passes then follow each other at the usual delay of the first. */
  readonly firstPassDelayMs?: number | undefined;
}

/** The delay of the first pass, so that it does not compete with the catch-up and load that follow a start. */
const FIRST_PASS_DELAY_MS = 5 * 60_000;
/** The time between the starts of two passes. */
const PASS_MS = 24 * 3_600_000;
/** A pass stores its progress this often. A shorter one stores none. */
const PROGRESS_MS = 60_000;
/** A pass that has ended early continues after this long. */
const RETRY_MS = 60_000;

export class RecordScrub {
  readonly #options: RecordScrubOptions;
  readonly #chunk = new ChunkSize();
  #nextMs: number;
  #isStopped = false;
  #pass: Promise<void> | undefined;
  /** Slots finished in the current pass. */
  #slots: number;
  #hasStoredProgress: boolean;
  #passes = 0;
  #records = 0;
  #corrupt = 0;

  constructor(options: RecordScrubOptions) {
    this.#options = options;
    const stored = readMetadata(options.storage.engine, SCRUB_KEY);
    this.#hasStoredProgress = stored !== undefined;
    this.#slots = stored?.length === 8 ? u64At(stored, 0) % SLOT_COUNT : 0;
    this.#nextMs = options.clock.monotonicMs() + (options.firstPassDelayMs ?? FIRST_PASS_DELAY_MS);
  }

  onTick(nowMs: number): void {
    if (this.#pass !== undefined || nowMs < this.#nextMs || this.#options.storage.generation.hasEnded) return;
    this.#nextMs = nowMs + (this.#options.firstPassDelayMs === undefined ? PASS_MS : FIRST_PASS_DELAY_MS);
    this.#pass = this.#readAll()
      .catch((error) => {
        this.#nextMs = this.#options.clock.monotonicMs() + RETRY_MS;
        this.#options.log.debug('scrub ended early', { error: messageOrCrash(this.#options.clock, error) });
      })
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
    const { clock, storage } = this.#options;
    const { generation } = storage;
    for (let storedMs = clock.monotonicMs(); this.#slots < SLOT_COUNT; this.#slots++) {
      if (clock.monotonicMs() >= storedMs + PROGRESS_MS) {
        generation.put(SCRUB_KEY, encodeU64(this.#slots));
        [storedMs, this.#hasStoredProgress] = [clock.monotonicMs(), true];
      }
      await this.#read(this.#slots as Slot);
      if (this.#isStopped) return;
    }
    this.#slots = 0;
    this.#passes++;
    if (this.#hasStoredProgress) generation.delete(SCRUB_KEY);
    this.#hasStoredProgress = false;
  }

  async #read(slot: Slot): Promise<void> {
    const { scheduler, storage, isSound, audit, verifyTree } = this.#options;
    const { nameless } = await storage.generation.scanLogged(
      audit.compares(slot) ? slotRange(slot) : wholeSlot(slot),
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
