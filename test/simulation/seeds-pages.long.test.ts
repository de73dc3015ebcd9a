/** Runs of the simulator with paged collections: the seeds of `pages.txt`, and a run without faults. */
import t from 'tap';
import { PageFetcher } from '../../src/replication/pages/fetcher.ts';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { fixedSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { patch } from './planted/planted-bug.ts';
import { failureText, Report } from './report.ts';
import { ALL_FAULTS } from './seed-runs.ts';
import { simulate } from './simulator.ts';

t.test('under all faults, trees stay complete and no page leaks', async (t) => {
  const { fetchBatch } = PageFetcher.prototype;
  let fetched = 0;
  t.teardown(
    patch(PageFetcher.prototype, {
      fetchBatch(key, refs, options) {
        fetched += refs.length;
        return fetchBatch.call(this, key, refs, options);
      },
    }),
  );
  const given: GivenOptions = { ...ALL_FAULTS, pages: true, watch: true, nodes: 4 };
  const report = new Report(() => performance.now());
  const activity = () => [...report.pageActivity, ['fetched', fetched] as const];
  for (const seed of coveringSeeds(fixedSeeds('pages'), () => activity().every(([, count]) => count > 0))) {
    const result = await simulate(seed, given);
    report.add(result);
    t.ok(result.ok, result.ok ? `seed ${seed}` : failureText(result, given));
  }
  for (const [what, count] of activity()) t.ok(count > 0, `${what}: ${count}`);
});

t.test('without faults and without a cache, no request fails, except that WATCH fires', async (t) => {
  const { failures, outcomes } = await simulate(1, {
    pages: true,
    faults: [],
    nodes: 4,
    replicas: 3,
    cacheBytes: 0,
    virtualSeconds: 10,
    budgetMs: [1800, 1800],
    delayMs: [0.1, 1],
    requestsMax: 100_000,
    repairEveryMs: 0,
    changeEveryMs: 0,
  });
  t.strictSame(failures, []);
  t.strictSame(
    [...outcomes.keys()].filter((name) => !/ (ok|CHANGED!)$/.test(name)),
    [],
  );
});
