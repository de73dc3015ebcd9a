/** Writes new keys at a fixed rate through the kill of a server, and then reads back those that were acknowledged. */
import { messageOf } from '../../../src/base/errors.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { poll } from '../../harness/shell.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { longestGapMs } from '../compare/kill-timeline.ts';
import type { SentinelClient } from './clients.ts';

/** How long the load runs before the kill, and after the client has resumed. */
const MARGIN_MS = 1000;
const POLL_MS = 10;
const KEYS_PER_READ = 500;

export interface WritesOptions {
  readonly clock: Clock;
  readonly client: Pick<SentinelClient, 'set' | 'mget'>;
  readonly keyPrefix: string;
  /** Writes per second. */
  readonly rate: number;
  /** The longest wait for the client to resume, and then for its last replies. */
  readonly limitMs: number;
  /** Resolves once the server has exited. */
  readonly kill: () => Promise<void>;
}

export interface WritesResult {
  /** The longest time without an acknowledgement; null if the client did not resume. */
  readonly gapMs: number | null;
  readonly acknowledged: number;
  /** Failed writes, by message. */
  readonly errors: Readonly<Record<string, number>>;
  /** Acknowledged writes that are missing; null if the client did not resume. */
  readonly lost: number | null;
}

interface Write {
  /** Also the value. */
  readonly key: string;
  readonly startMs: number;
  readonly endMs: number;
}

export async function writeThroughKill(options: WritesOptions): Promise<WritesResult> {
  const { clock, client, limitMs } = options;
  const until = (isDone: () => boolean) => poll(clock, { intervalMs: POLL_MS, limitMs }, isDone);
  const writer = new Writer(options);
  const writing = writer.run();
  await pause(clock, MARGIN_MS);
  const killMs = clock.monotonicMs();
  await options.kill();
  const exitMs = clock.monotonicMs();
  const hasResumed = await until(() => writer.acknowledged.some(({ startMs }) => startMs > exitMs));
  await pause(clock, MARGIN_MS);
  writer.isStopped = true;
  const loadEndMs = clock.monotonicMs();
  await writing;
  if (hasResumed) await until(() => writer.pending === 0);
  const writes = [...writer.acknowledged];
  const successesMs = writes.map(({ endMs }) => endMs);
  return {
    gapMs: hasResumed ? longestGapMs(successesMs, killMs, loadEndMs) : null,
    acknowledged: writes.length,
    errors: { ...writer.errors, ...(writer.pending > 0 && { 'no reply': writer.pending }) },
    lost: hasResumed ? await countMissing(client, writes) : null,
  };
}

class Writer {
  /** In order of completion. */
  readonly acknowledged: Write[] = [];
  readonly errors: Record<string, number> = {};
  pending = 0;
  isStopped = false;
  readonly #options: WritesOptions;

  constructor(options: WritesOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { clock, rate, keyPrefix } = this.#options;
    const schedule = new RateSchedule(rate, clock.monotonicMs());
    for (let i = 0; !this.isStopped; i++) {
      void this.#write(`${keyPrefix}${i}`, schedule.take());
      const waitMs = schedule.nextMs - clock.monotonicMs();
      if (waitMs > 0) await pause(clock, waitMs);
    }
  }

  async #write(key: string, startMs: number): Promise<void> {
    const { clock, client } = this.#options;
    this.pending++;
    try {
      await client.set(key, key);
      this.acknowledged.push({ key, startMs, endMs: clock.monotonicMs() });
    } catch (error) {
      const message = messageOf(error);
      this.errors[message] = (this.errors[message] ?? 0) + 1;
    }
    this.pending--;
  }
}

async function countMissing(client: WritesOptions['client'], writes: readonly Write[]): Promise<number> {
  let missing = 0;
  for (let from = 0; from < writes.length; from += KEYS_PER_READ) {
    const keys = writes.slice(from, from + KEYS_PER_READ).map(({ key }) => key);
    const values = await client.mget(keys);
    missing += keys.filter((key, i) => values[i] !== key).length;
  }
  return missing;
}
