/** One large hash, whose fields are overwritten at random and at a fixed rate. */
import { randomBytes, randomInt } from 'node:crypto';
import { messageOf } from '../../../src/base/errors.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { errorCount } from '../../harness/statistics.ts';
import { Measurement } from '../../load/measurement.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { WRITE } from '../../load/workload.ts';
import type { Redis } from '../../protocols/ioredis.ts';
import type { Writes } from './rounds.ts';

const KEY = 'busy-hash';
const FIELDS_PER_COMMAND = 1000;

export interface HashShape {
  readonly fields: number;
  readonly valueBytes: number;
}

export async function fillHash(client: Redis, { fields, valueBytes }: HashShape): Promise<void> {
  for (let first = 0; first < fields; first += FIELDS_PER_COMMAND) {
    const length = Math.min(FIELDS_PER_COMMAND, fields - first);
    const pairs = Array.from({ length }, (_, i) => [fieldOf(first + i), randomBytes(valueBytes)]);
    await client.hset(KEY, ...pairs.flat());
  }
}

/** Starts at once. */
export function writeHash(
  client: Redis,
  { fields, valueBytes }: HashShape,
  rate: number,
  clock: Clock,
): Writes {
  const schedule = new RateSchedule(rate, clock.monotonicMs());
  const newWindow = () => {
    const measurement = new Measurement();
    measurement.begin(clock.monotonicMs());
    return measurement;
  };
  let window = newWindow();
  let isStopping = false;
  const send = (startMs: number) =>
    client.hset(KEY, fieldOf(randomInt(fields)), randomBytes(valueBytes)).then(
      () => window.success(WRITE, startMs, clock.monotonicMs()),
      (error) => window.failure(messageOf(error), 0, clock.monotonicMs()),
    );
  const running = (async () => {
    for (; !isStopping; await pause(clock, 1))
      while (schedule.nextMs <= clock.monotonicMs()) void send(schedule.take());
  })();
  return {
    takeWindow() {
      const { operations, writes, errors } = window;
      window = newWindow();
      return { operations, p99Us: writes.percentileUs(99), errors: errorCount(Object.fromEntries(errors)) };
    },
    stop() {
      isStopping = true;
      return running;
    },
  };
}

function fieldOf(index: number): string {
  return String(index).padStart(8, '0');
}
