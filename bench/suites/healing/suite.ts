/** `npm run bench -- healing`: what repairs in the background cost. See {@link healingHelp}. */
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { measureAntiEntropy } from './anti-entropy.js';
import { HealingBench } from './bench.js';
import { measureDeletes } from './deletes.js';
import { measureHints } from './hints.js';
import { healingHelp, parseHealingOptions } from './options.js';
import { formatHealing } from './report.js';
import { HEALING_FORMAT, type HealingResult } from './result.js';
import { measureTrees } from './trees.js';

const NODES = 3;

export async function healing(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseHealingOptions(args);
  if (help) return { text: healingHelp(), isComplete: true };
  const { shell } = host;
  shell.say(`starting ${NODES} nodes, fsync ${settings.fsync}`);
  const options = { size: NODES, fsync: settings.fsync, storage: 'log', dataParent } as const;
  return withCluster(options, host, async (cluster) => {
    const result = await measure(new HealingBench(settings, cluster, shell), host);
    return { text: formatHealing(result), result, json, isComplete: isComplete(result) };
  });
}

async function measure(bench: HealingBench, host: CommandHost): Promise<HealingResult> {
  const { shell, settings, watch, cluster } = bench;
  const empty = await watch.sample();
  shell.say(`writing ${settings.keys} keys`);
  const loading = await watch.measure(undefined, () => bench.write(settings.keys, cluster.addresses, 0));
  shell.say('hints');
  const hints = await measureHints(bench);
  shell.say('anti-entropy');
  const antiEntropy = await measureAntiEntropy(bench);
  shell.say('Merkle trees');
  const trees = await measureTrees(bench);
  shell.say('deletes');
  const deletes = await measureDeletes(bench);
  return {
    format: HEALING_FORMAT,
    command: 'healing',
    environment: host.environment(),
    settings,
    emptyRssBytes: empty.states.map((state) => state?.rssBytes ?? 0),
    loading,
    hints,
    antiEntropy,
    trees,
    deletes,
  };
}

function isComplete({ hints, antiEntropy, trees, deletes }: HealingResult): boolean {
  return (
    hints.drainedAfterS !== null &&
    antiEntropy.equalAfterS !== null &&
    antiEntropy.slotsDifferingAfter === 0 &&
    antiEntropy.problems.length === 0 &&
    trees.builtAfterS !== null &&
    deletes.slotsDifferingAfter === 0 &&
    deletes.collectedAfterS !== null
  );
}
