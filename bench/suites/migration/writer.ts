/**
 * The application during a migration: paced writes on one connection, so that the last write of each key is known. A write that
 * fails ends the writer, because its key could then hold either value.
 */
import { messageOf } from '../../../src/base/errors.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { execute, type Redis } from '../../protocols/ioredis.ts';
import type { Command, Dataset } from './dataset.ts';

const TICK_MS = 5;
/** Bounds the burst with which the writer catches up after a stall. */
const BATCH_WRITES_MAX = 500;

export class Writer {
  acknowledged = 0;
  lastAcknowledgedAtMs: number;
  /** Why the writer ended early. */
  failure: string | undefined;
  readonly #done: Promise<void>;
  #isStopping = false;

  /** Starts at once. @param rate writes per second. */
  constructor(client: Redis, dataset: Dataset, { rate, clock }: { rate: number; clock: Clock }) {
    this.lastAcknowledgedAtMs = clock.monotonicMs();
    const schedule = new RateSchedule(rate, this.lastAcknowledgedAtMs);
    const write = async () => {
      const writes = Math.min(BATCH_WRITES_MAX, schedule.overdue(clock.monotonicMs()));
      if (writes === 0) return pause(clock, TICK_MS);
      const batch: Command[] = [];
      for (let i = 0; i < writes; i++) {
        schedule.take();
        batch.push(...dataset.nextWrite());
      }
      await execute(client.pipeline(batch));
      this.acknowledged += writes;
      this.lastAcknowledgedAtMs = clock.monotonicMs();
      if (writes < BATCH_WRITES_MAX && !this.#isStopping) await pause(clock, TICK_MS);
    };
    this.#done = this.#repeat(write);
  }

  /** Waits for the writes in flight. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#done;
  }

  async #repeat(write: () => Promise<void>): Promise<void> {
    try {
      while (!this.#isStopping) await write();
    } catch (error) {
      this.failure = `a write to the source failed: ${messageOf(error)}`;
    }
  }
}
