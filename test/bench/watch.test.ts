import t from 'tap';
import { runScenario } from '../../bench/suites/watch/scenario.ts';
import { watchSuite } from '../../bench/suites/watch/suite.ts';
import { connected } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { valuesOf } from './suites.ts';

t.test('the default is 10,000 watchers', async (t) => {
  t.equal(valuesOf(watchSuite).watchers, 10_000);
  t.throws(() => valuesOf(watchSuite, ['--rate', '0']), { code: 'BAD_REQUEST' });
});

t.test('a scenario times one event for each measured write and each watcher of its key', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await connected(cluster);
  const scenario = { name: 'k', keys: 2, watchers: 6, rate: 10, durationMs: 1000, valueBytes: 10 };
  const result = runScenario(scenario, { clock: cluster.clock, writer: client, clients: [client] });
  t.matchStrict(await cluster.until(result), {
    writeUs: { count: 10 },
    eventUs: { count: 30 },
    skipped: 0,
    failures: 0,
    stale: 0,
  });
});
