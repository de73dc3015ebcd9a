/** `npm run bench -- faults`: what clients notice while nodes fail. See {@link faultsHelp}. */
import { loadavg } from 'node:os';
import { sleep } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import type { Cluster } from '../../servers/cluster.js';
import { settled } from './open-load.js';
import { type FaultsOptions, type FaultsSettings, faultsHelp, parseFaultsOptions } from './options.js';
import { type FaultBench, runPhase } from './phase.js';
import { PhaseTally } from './phase-tally.js';
import { formatFaults } from './report.js';
import { FAULTS_FORMAT, type FaultsResult, type PhaseEvidence, phaseResult, wrongAnswers } from './result.js';
import { faultScript, victimsOf } from './script.js';
import { SmallDisk } from './small-disk.js';
import { startLoad } from './start-load.js';

const WARM_UP_MS = 3000;
/** Longer than any operation may take. */
const OUTCOME_MS_MAX = 5000;

export async function faults(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const options = parseFaultsOptions(args);
  if (options.help) return { text: faultsHelp(), isComplete: true };
  const { settings, dataParent } = options;
  const disk = await SmallDisk.mount(dataParent);
  if (disk !== undefined) host.track(disk);
  try {
    const { shell } = host;
    shell.say(`starting ${settings.nodes} nodes, fsync ${settings.fsync}`);
    return await withCluster(clusterOptions(options, disk), host, async (cluster) => {
      const result = await measure({ settings, host, cluster, disk });
      const isComplete = result.phases.every((phase) => phase.operations > 0 && wrongAnswers(phase) === 0);
      return { text: formatFaults(result), result, json: options.json, isComplete };
    });
  } finally {
    await disk?.stop();
  }
}

function clusterOptions({ settings, dataParent }: FaultsOptions, disk: SmallDisk | undefined) {
  const { nodes: size, fsync } = settings;
  return { size, fsync, storage: 'log', dataParent, dataOf: disk ? { n2: disk.data } : {} } as const;
}

interface Setting {
  readonly settings: FaultsSettings;
  readonly host: CommandHost;
  readonly cluster: Cluster;
  readonly disk: SmallDisk | undefined;
}

async function measure({ settings, host, cluster, disk }: Setting): Promise<FaultsResult> {
  const { shell } = host;
  const { clock } = shell;
  const { client, load } = await startLoad(settings, cluster.addresses, shell);
  const between = new PhaseTally();
  const phases: PhaseEvidence[] = [];
  let phaseSeconds = 0;
  const startMs = clock.monotonicMs();
  try {
    await sleep(clock, WARM_UP_MS);
    const warmUpS = (clock.monotonicMs() - startMs) / 1000;
    const bench: FaultBench = { shell, cluster, load, durationS: settings.durationS, between };
    for (const spec of faultScript(victimsOf(cluster.nodes), disk)) {
      shell.say(spec.name);
      const phase = await runPhase(bench, spec);
      phaseSeconds += phase.seconds;
      phases.push(phase);
    }
    load.stop();
    const betweenS = (clock.monotonicMs() - startMs) / 1000 - warmUpS - phaseSeconds;
    await settled([between, ...phases.map(({ tally }) => tally)], clock, OUTCOME_MS_MAX);
    await client.close();
    return {
      format: FAULTS_FORMAT,
      command: 'faults',
      environment: host.environment(),
      settings,
      phases: phases.map(phaseResult),
      between: phaseResult({
        name: 'between the phases',
        seconds: betweenS,
        cpuUs: null,
        tally: between,
        loadAverage: loadavg()[0]!,
        notes: [],
      }),
      skipped: disk ? [] : ['the full disk phase: cannot mount a file system'],
    };
  } finally {
    load.stop();
  }
}
