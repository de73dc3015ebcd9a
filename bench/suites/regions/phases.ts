/** Sends each operation from each region at a fixed rate, first with all regions and then through the loss of one. */
import assert from 'node:assert/strict';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { type OutcomeSummary, Outcomes } from '../../load/outcomes.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { longestGapMs } from '../compare/kill-timeline.ts';
import type { RegionClient, Store } from './stores.ts';

export const REGIONS = ['A', 'B', 'C'];
const READ_KEY = 'read';
/** Also the result of incrementing a new key. */
const VALUE = '1';
const READS_IN_FLIGHT = 200;
const READ_BACK = { attemptsMax: 10, pauseMs: 500 };
/** The length of the warm-up, and of the load before the loss, as a share of a phase. */
const LEAD_SHARE = 0.15;

/** Each gets a new key, and returns the keys that it wrote. */
const OPERATIONS: Readonly<Record<string, (client: RegionClient, key: string) => Promise<string[]>>> = {
  get: (client) =>
    client
      .get(READ_KEY)
      .then((value) => assertStored(READ_KEY, value))
      .then(() => []),
  set: (client, key) => client.set(key, VALUE).then(() => [key]),
  async increment(client, key) {
    const count = await client.increment(key);
    assert.equal(count, 1, `the first increment of ${key} returned ${count}`);
    return [key];
  },
  async transaction(client, key) {
    const keys = [`${key}a`, `${key}b`];
    await client.setAll(keys, VALUE);
    return keys;
  },
};

export interface OperationResult {
  readonly operation: string;
  /** For each region that sent it. */
  readonly regions: readonly (OutcomeSummary & { readonly gapMs: number })[];
}

interface PhaseSettings {
  /** Per second, operation and region. */
  readonly rate: number;
  readonly durationS: number;
}

/** @throws AssertionError if a result is wrong, or an acknowledged write is missing at the end. */
export async function measureRegions(store: Store, { rate, durationS }: PhaseSettings, clock: Clock) {
  const { clients } = store;
  const survivors = clients.slice(1);
  const durationMs = durationS * 1000;
  const leadMs = durationMs * LEAD_SHARE;
  const load = new RegionLoad(rate, leadMs, clock);
  await clients[0]!.set(READ_KEY, VALUE);
  await load.run(clients, leadMs);
  const healthy = await load.run(clients, durationMs);
  const loss = pause(clock, leadMs).then(() => store.loseFirstRegion());
  const [degraded] = await Promise.all([load.run(survivors, leadMs + durationMs), loss]);
  await load.verify(survivors);
  return { healthy, degraded };
}

class RegionLoad {
  readonly #rate: number;
  readonly #leadMs: number;
  readonly #clock: Clock;
  readonly #written: string[] = [];
  #keys = 0;

  constructor(rate: number, leadMs: number, clock: Clock) {
    this.#rate = rate;
    this.#leadMs = leadMs;
    this.#clock = clock;
  }

  run(clients: readonly RegionClient[], durationMs: number): Promise<OperationResult[]> {
    return Promise.all(
      Object.entries(OPERATIONS).map(async ([operation, send]) => ({
        operation,
        regions: await Promise.all(
          clients.map((client) => this.#repeat((key) => send(client, key), durationMs)),
        ),
      })),
    );
  }

  async verify(clients: readonly RegionClient[]): Promise<void> {
    for (let from = 0; from < this.#written.length; from += READS_IN_FLIGHT) {
      const keys = this.#written.slice(from, from + READS_IN_FLIGHT);
      await Promise.all(
        keys.map(async (key, i) =>
          assertStored(key, await this.#readBack(clients[i % clients.length]!, key)),
        ),
      );
    }
  }

  /** Retries, because the store may not have recovered from the loss yet. */
  async #readBack(client: RegionClient, key: string): Promise<string | null> {
    for (let attempt = 1; attempt < READ_BACK.attemptsMax; attempt++) {
      try {
        return await client.get(key);
      } catch {
        await pause(this.#clock, READ_BACK.pauseMs);
      }
    }
    return client.get(key);
  }

  async #repeat(send: (key: string) => Promise<string[]>, durationMs: number) {
    const clock = this.#clock;
    const startMs = clock.monotonicMs();
    const endMs = startMs + durationMs;
    const schedule = new RateSchedule(this.#rate, startMs);
    const outcomes = new Outcomes(clock);
    const operate = async () => {
      this.#written.push(...(await send(`key:${this.#keys++}`)));
    };
    const operations: Promise<void>[] = [];
    while (schedule.nextMs < endMs) {
      operations.push(outcomes.record(operate, schedule.take()));
      await pause(clock, Math.max(0, schedule.nextMs - clock.monotonicMs()));
    }
    await Promise.all(operations);
    const { successesMs } = outcomes;
    // Before the loss, the wait for the first response is latency and not a gap.
    const fromMs = Math.min(successesMs[0] ?? endMs, startMs + this.#leadMs);
    return { ...outcomes.summary(), gapMs: longestGapMs(successesMs, fromMs, endMs) };
  }
}

function assertStored(key: string, value: string | null): void {
  assert.equal(value, VALUE, `${key} is ${value} after an acknowledged write of ${VALUE}`);
}
