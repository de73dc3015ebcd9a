/** `npm run bench -- healing` */
import { decimal, integer, mapped } from '../../harness/options.ts';
import { DATA, FSYNC, SEED, VALUE_SIZE } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { measureAntiEntropy } from './anti-entropy.ts';
import { HealingBench } from './bench.ts';
import { measureDeletes } from './deletes.ts';
import { measureHints } from './hints.ts';
import { formatHealing } from './report.ts';
import type { HealingResult } from './result.ts';
import { measureTrees } from './trees.ts';

const KEYS = integer('keys', 1_000_000, [100, 20_000_000], 'number of keys');

export const healingSuite = defineSuite({
  name: 'healing',
  summary: 'cost of hints, anti-entropy and Merkle trees',
  about: `
Measures the cost of background repair on a temporary three-node cluster without client load: hinted
handoff to a node that was down, anti-entropy for a replica that diverged without hints, rebuilding
Merkle trees after a kill, and the CPU and memory still in use after every key is deleted. The CPU
use of the idle cluster is measured before each step, and subtracted.`,
  options: {
    Cluster: { fsync: FSYNC, dataParent: DATA },
    Data: {
      keys: KEYS,
      hints: mapped(
        integer('hints', 100_000, [1, 1_000_000], 'keys overwritten while a node is down'),
        (hints, given) => Math.min(hints, KEYS.read(given)),
      ),
      differing: mapped(
        decimal('differ PERCENT', 1, [0, 100], 'percentage of keys that differ on one replica'),
        (percent, given) => Math.max(1, Math.round((KEYS.read(given) * percent) / 100)),
      ),
      valueBytes: VALUE_SIZE,
      quietS: decimal('quiet SECONDS', 12, [2, 120], 'length of each idle measurement, from 2 to 120'),
      seed: { ...SEED, help: 'seed of the random values (1)' },
    },
  },
  stopsNodes: true,

  async run(settings, host): Promise<HealingResult> {
    const { shell } = host;
    shell.say(`starting 3 nodes, fsync ${settings.fsync}`);
    const cluster = await host.startCluster(settings);
    const bench = new HealingBench(settings, cluster, shell);
    const { monitor } = bench;
    const emptyRssBytes = (await monitor.sample()).states.map((state) => state?.rssBytes ?? 0);
    shell.say(`writing ${settings.keys} keys`);
    const loading = await monitor.measure(undefined, () => bench.write(settings.keys, cluster.addresses, 0));
    shell.say('hints');
    const hints = await measureHints(bench);
    shell.say('anti-entropy');
    const antiEntropy = await measureAntiEntropy(bench, settings.differing);
    shell.say('Merkle trees');
    const trees = await measureTrees(bench);
    shell.say('deletes');
    const deletes = await measureDeletes(bench);
    return { emptyRssBytes, loading, hints, antiEntropy, trees, deletes };
  },

  isComplete: ({ hints, antiEntropy, trees, deletes }) =>
    hints.drainedAfterS !== null &&
    antiEntropy.equalAfterS !== null &&
    antiEntropy.slotsDifferingAfter === 0 &&
    antiEntropy.problems.length === 0 &&
    trees.builtAfterS !== null &&
    deletes.slotsDifferingAfter === 0 &&
    deletes.collectedAfterS !== null,

  report: formatHealing,
});
