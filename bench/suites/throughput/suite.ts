/** `npm run bench` without a subcommand. Its help lists the subcommands, and its result has settings per run. */
import { readFile } from 'node:fs/promises';
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Command, CommandOutput } from '../../harness/suite.ts';
import { RESULT_FORMAT } from '../../harness/suite.ts';
import { loadKeys } from '../../load/preload.ts';
import { needsKeys } from '../../load/workload.ts';
import type { Fsync } from '../../servers/cluster.ts';
import { trialTls } from '../../servers/trial-tls.ts';
import { withAccess } from './access.ts';
import { formatComparison, parseResult } from './compare.ts';
import type { ThroughputOptions } from './options.ts';
import { mainHelp, matrixEverysecRun, parseThroughputOptions } from './options.ts';
import { formatResult } from './report.ts';
import type { BenchResult, RunResult, RunSettings } from './result.ts';
import { runName } from './result.ts';
import type { Target } from './run.ts';
import { runLoad } from './run.ts';

export async function measureThroughput(
  args: readonly string[],
  host: Host,
  subcommands: readonly Command[],
): Promise<CommandOutput> {
  const options = parseThroughputOptions(args);
  const { help, addresses, compare, json } = options;
  if (help) return { lines: mainHelp(subcommands), isComplete: true };
  // Read first, so that a wrong file name does not waste a run.
  const earlier = compare === undefined ? undefined : parseResult(await readFile(compare, 'utf8'), compare);
  const runs = await (addresses ? onRunningCluster(addresses, options, host) : onNewClusters(options, host));
  const result: BenchResult = { format: RESULT_FORMAT, environment: host.environment, runs };
  const lines = [...formatResult(result), ...(earlier ? ['', ...formatComparison(earlier, result)] : [])];
  const isComplete = runs.every(
    (run) => run.operations > 0 && run.connectionsLost < run.settings.connections,
  );
  return { lines, result, json, isComplete };
}

async function onRunningCluster(addresses: readonly Address[], options: ThroughputOptions, host: Host) {
  const shell = await withAccess(host.shell, options.access);
  if (options.matrix) shell.say('skipping the fsync=everysec run: it cannot be combined with --nodes');
  const cluster = { nodes: addresses.length, fsync: null, storage: null };
  return runAll({ addresses, cluster }, options, shell);
}

async function onNewClusters(options: ThroughputOptions, host: Host): Promise<RunResult[]> {
  const { nodes, storage, dataParent } = options;
  const { shell, tls } = await trialTls(options.tls, host.shell);
  const onCluster = (fsync: Fsync, runs: RunSettings[]) =>
    host.scoped(async () => {
      shell.say(`starting ${nodes} nodes, fsync ${fsync}, storage ${storage}${tls ? ', TLS' : ''}`);
      const cluster = { nodes, fsync, storage };
      const { addresses } = await host.startCluster({ ...cluster, dataParent, ...(tls && { tls }) }, shell);
      return runAll({ addresses, cluster }, { ...options, runs }, shell);
    });
  const results = await onCluster(options.fsync, options.runs);
  if (options.matrix) results.push(...(await onCluster('everysec', [matrixEverysecRun(options.runs[0]!)])));
  return results;
}

async function runAll(target: Target, { runs, skipsPreload }: ThroughputOptions, shell: Shell) {
  const first = runs.find(({ workload }) => needsKeys(workload));
  if (!skipsPreload && first !== undefined) await loadKeys(target.addresses, first, shell);
  const results: RunResult[] = [];
  for (const settings of runs) {
    const warmUp = settings.maxWarmupS ? 'warm-up until steady' : `${settings.warmupS} s of warm-up`;
    const times = `${warmUp}, ${settings.durationS} s measured`;
    shell.say(`${runName(settings, target.cluster)}: ${times}`);
    results.push(await runLoad(target, settings, shell));
  }
  return results;
}
