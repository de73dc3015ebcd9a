/** Runs of the simulator with the seeds of `simulator.txt` and all faults. */
import t from 'tap';
import { LoggedVersions } from '../../src/storage/records/logged-versions.ts';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { IS_LONG } from '../support/long.ts';
import { longTest } from '../support/long-test.ts';
import { sampledSeeds } from '../support/seeds.ts';
import { FAULT_NAMES } from './faults.ts';
import { TINY_CACHE_BYTES } from './options.ts';
import { patch } from './planted/planted-bug.ts';
import { ALL_FAULTS, runAll } from './seed-runs.ts';

/** Faults that lose data have preconditions, which other faults often spoil. One that strikes less often gets its own run. */
const STRIKES_MIN = 3;
const OWN_RUN = {
  nodes: 4,
  replicas: 3,
  changeEveryMs: 0,
  faultEveryMs: 300,
  faultForMs: 300,
  virtualSeconds: 20,
};

t.test('fixed seeds, all faults', async (t) => {
  const strikes = await runAll(t, sampledSeeds('simulator'), ALL_FAULTS);
  if (!IS_LONG) return;
  for (const fault of FAULT_NAMES.filter((name) => (strikes.get(name) ?? 0) < STRIKES_MIN)) {
    let hasStruck = false;
    // Some faults strike only a node that has restarted.
    for (const seed of coveringSeeds([2], () => hasStruck))
      hasStruck = (await runAll(t, [seed], { ...OWN_RUN, faults: [fault, 'crash'] })).has(fault);
    t.ok(hasStruck, `${fault} strikes in its own run`);
  }
});

longTest('with a tiny cache, replicas answer from their logged versions under all faults', async (t) => {
  const { find, has } = LoggedVersions.prototype;
  const hits = { find: 0, has: 0 };
  const counted = (name: keyof typeof hits, isHit: boolean): boolean => {
    if (isHit) hits[name]++;
    return isHit;
  };
  t.teardown(
    patch(LoggedVersions.prototype, {
      find(key) {
        return counted('find', find.call(this, key));
      },
      has(...version) {
        return counted('has', has.apply(this, version));
      },
    }),
  );
  const given = { nodes: 3, replicas: 3, thinkMs: 50, virtualSeconds: 20 };
  await runAll(t, [1], { ...ALL_FAULTS, ...given, cacheBytes: TINY_CACHE_BYTES });
  t.ok(hits.find > 200 && hits.has > 20, JSON.stringify(hits));
});
