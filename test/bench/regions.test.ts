import t from 'tap';
import { measureRegions } from '../../bench/suites/regions/phases.ts';
import type { RegionClient } from '../../bench/suites/regions/stores.ts';
import { TurningClock } from './scripted-network.ts';

/** Sends every 100 ms to a store that refuses sets for 400 ms after the loss. */
async function measured(bug: Partial<RegionClient> = {}) {
  const clock = new TurningClock();
  const stored = new Map<string, string>();
  let resumeMs = 0;
  const client: RegionClient = {
    get: async (key) => stored.get(key) ?? null,
    async set(key, value) {
      if (clock.monotonicMs() < resumeMs) throw new Error(`refused ${key}`);
      stored.set(key, value);
    },
    increment: async (key) => Number(stored.set(key, '1').get(key)),
    setAll: async (keys, value) => keys.map((key) => stored.set(key, value)),
    ...bug,
  };
  const loseFirstRegion = () => {
    resumeMs = clock.monotonicMs() + 400;
  };
  const store = { clients: [client, client, client], loseFirstRegion };
  const [result] = await Promise.all([
    measureRegions(store, { rate: 10, durationS: 1 }, clock),
    clock.advanceAsync(3000),
  ]);
  return result;
}

t.test('the gap and the errors are counted per phase and operation', async (t) => {
  const { healthy, degraded } = await measured();
  t.matchStrict(healthy[1]!.regions[2], { operations: 10, gapMs: 100 });
  t.matchStrict(degraded[0]!.regions[1], { operations: 12, gapMs: 100 });
  t.matchStrict(degraded[1]!.regions[1], { operations: 8, gapMs: 500, errors: { 'refused key:N': 4 } });
});

t.test('a wrong result or a lost write ends the run', async (t) => {
  await t.rejects(measured({ increment: async () => 2 }), /first increment of key:\d+ returned 2/);
  await t.rejects(measured({ setAll: async () => {} }), /key:\d+a is null after an acknowledged write/);
});
