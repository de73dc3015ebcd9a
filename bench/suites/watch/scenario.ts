/** One scenario of the watch benchmark: opens the watches, writes at a fixed rate, and times every event. */
import type { KvClient, Watch } from '../../../src/client/index.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { LatencyHistogram, type LatencySummary } from '../../load/histogram.ts';

const POLL_MS = 10;
/** How long the watchers may take to start, and to catch up after the last write. */
const WAIT_MS_MAX = 60_000;
/** The share of the measured time for which unmeasured writes run first. */
const WARM_UP_SHARE = 0.3;

export interface Scenario {
  /** Begins the name of each key. */
  readonly name: string;
  readonly keys: number;
  readonly watchers: number;
  /** Writes per second, to one key after the other. */
  readonly rate: number;
  readonly durationMs: number;
  readonly valueBytes: number;
}

export interface ScenarioResult extends Scenario {
  /** Until every watcher had its first event. */
  readonly openedMs: number;
  /** From the scheduled start of a write to its acknowledgement, and to each of its events. */
  readonly writeUs: LatencySummary;
  readonly eventUs: LatencySummary;
  /** Events that a later state of the key replaced. */
  readonly skipped: number;
  /** Failed writes and watches. */
  readonly failures: number;
  /** Watchers that did not end with the value of their key. */
  readonly stale: number;
}

export async function runScenario(
  scenario: Scenario,
  { clock, writer, clients }: { clock: Clock; writer: KvClient; clients: readonly KvClient[] },
): Promise<ScenarioResult> {
  const { name, keys, watchers, rate, durationMs, valueBytes } = scenario;
  const [writes, events] = [new LatencyHistogram(), new LatencyHistogram()];
  /** The scheduled start of each measured write, by the number that is its value. */
  const startsMs = new Map<number, number>();
  /** The number in each watcher's latest event; -1 for an absent key. */
  const seen: (number | undefined)[] = new Array(watchers).fill(undefined);
  const numberOf = (value: string | null | undefined): number => Number(value ?? -1);
  let [failures, expected] = [0, 0];
  const onFailure = (): void => void failures++;
  const until = async (isDone: () => boolean): Promise<void> => {
    const endMs = clock.monotonicMs() + WAIT_MS_MAX;
    while (!isDone() && failures === 0 && clock.monotonicMs() < endMs) await pause(clock, POLL_MS);
  };
  const follow = async (watch: Watch, index: number): Promise<void> => {
    for await (const { valueText } of watch) {
      const number = numberOf(valueText);
      const startMs = startsMs.get(number);
      if (startMs !== undefined && seen[index] !== number) events.record(clock.monotonicMs() - startMs);
      seen[index] = number;
    }
  };
  const write = async (number: number, startMs: number, isMeasured: boolean): Promise<void> => {
    const key = number % keys;
    if (isMeasured) {
      startsMs.set(number, startMs);
      expected += Math.ceil((watchers - key) / keys);
    }
    await writer.set(`${name}:${key}`, String(number).padEnd(valueBytes));
    if (isMeasured) writes.record(clock.monotonicMs() - startMs);
  };

  const openingMs = clock.monotonicMs();
  const watches = seen.map((_, i) => clients[i % clients.length]!.watch(`${name}:${i % keys}`));
  for (const [i, watch] of watches.entries()) follow(watch, i).catch(onFailure);
  await until(() => !seen.includes(undefined));
  const firstMs = clock.monotonicMs();

  const warmUpMs = durationMs * WARM_UP_SHARE;
  const pending: Promise<void>[] = [];
  for (let number = 0, atMs = 0; atMs < warmUpMs + durationMs; atMs = (++number * 1000) / rate) {
    // A timer may fire early.
    while (clock.monotonicMs() < firstMs + atMs) await pause(clock, firstMs + atMs - clock.monotonicMs());
    pending.push(write(number, firstMs + atMs, atMs >= warmUpMs).catch(onFailure));
  }
  await Promise.all(pending);

  const stored = (await writer.getMany(Array.from({ length: keys }, (_, i) => `${name}:${i}`))).map(numberOf);
  const countStale = (): number => seen.filter((number, i) => number !== stored[i % keys]).length;
  await until(() => countStale() === 0);
  for (const watch of watches) watch.close();
  return {
    ...scenario,
    openedMs: firstMs - openingMs,
    writeUs: writes.summary(),
    eventUs: events.summary(),
    skipped: expected - events.count,
    failures,
    stale: countStale(),
  };
}
