/** `npm run bench -- heavy`: a node's memory, and the delay of another client's GET, under each of `loads.ts`. Linux only. */
import { messageOf } from '../../../src/base/errors.ts';
import { pause } from '../../../src/ports/pause.ts';
import { optionalText, unsaved, usageError } from '../../harness/options.ts';
import { DATA, KVD, nodeCount } from '../../harness/shared-options.ts';
import type { Shell } from '../../harness/shell.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, table } from '../../harness/table.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { freeAddress } from '../../servers/free-ports.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { processMib, resetPeakMemory } from '../../servers/process-memory.ts';
import { Clients } from './clients.ts';
import { HEAVY_LOADS, type HeavyLoad } from './loads.ts';

const PROBE_PAUSE_MS = 5;

export const heavySuite = defineSuite({
  name: 'heavy',
  summary: 'memory and delays under very large requests',
  about: `
Runs each heavy load on a new cluster with --max-memory 512MiB. Reports the peak resident size of any node,
and the most CPU time that the loaded node spent during another client's GET.`,
  options: {
    Cluster: { nodes: nodeCount(3), kvd: unsaved(KVD), dataParent: DATA },
    Load: {
      names: unsaved(optionalText('loads NAMES', 'the loads to run, separated by commas (default: all)')),
    },
  },

  async run(settings, host) {
    const known = Object.keys(HEAVY_LOADS);
    const names = settings.names?.split(',') ?? known;
    if (!names.every((name) => known.includes(name))) throw usageError(`--loads takes ${known.join(', ')}`);
    const loads = [];
    for (const name of names) {
      host.shell.say(name);
      const options = { ...settings, flags: ['--max-memory', '512MiB'], http: [await freeAddress()] };
      const onNewCluster = async () =>
        measure(HEAVY_LOADS[name]!, await host.startCluster(options), host.shell);
      loads.push({ name, ...(await host.scoped(onNewCluster)) });
    }
    return { loads };
  },

  isComplete: ({ loads }) => loads.every(({ outcome }) => outcome === 'ok'),

  report: ({ loads }) => [
    '',
    ...table(loads, [
      ['load', (load) => load.name],
      ['peak RSS, MiB', (load) => grouped(load.peakMib)],
      ['GET delay, CPU ms', (load) => grouped(load.delayCpuMs)],
      ['elapsed ms', (load) => grouped(load.elapsedMs)],
      ['received MB', (load) => grouped(load.receivedMb)],
      ['outcome', (load) => load.outcome],
    ]),
  ],
});

async function measure(load: HeavyLoad, cluster: Cluster, { clock }: Shell) {
  const [address, http] = [cluster.addresses[0]!, cluster.options.http![0]!];
  const [clients, other] = [new Clients(address, http), new Clients(address, http)];
  const loaded = cluster.pids.slice(0, 1);
  try {
    const probe = other.open();
    await other.run([['SET', 'probe', '1']], probe);
    await load.prepare?.(clients);
    cluster.pids.forEach(resetPeakMemory);
    const [startMs, startBytes] = [clock.monotonicMs(), clients.receivedBytes];
    let [outcome, probeProblem]: (string | undefined)[] = [];
    void load
      .run(clients)
      .then(() => 'ok', messageOf)
      .then((text) => (outcome = text));
    let delayCpuMs = 0;
    while (outcome === undefined) {
      await pause(clock, PROBE_PAUSE_MS);
      const beforeUs = preciseGroupCpuUs(loaded) ?? 0;
      await other
        .run([['GET', 'probe']], probe)
        .catch((error) => (probeProblem = `GET: ${messageOf(error)}`));
      delayCpuMs = Math.max(delayCpuMs, ((preciseGroupCpuUs(loaded) ?? 0) - beforeUs) / 1000);
    }
    return {
      peakMib: Math.max(0, ...cluster.pids.map((pid) => processMib(pid, 'VmHWM'))),
      delayCpuMs,
      elapsedMs: clock.monotonicMs() - startMs,
      receivedMb: (clients.receivedBytes - startBytes) / 1e6,
      outcome: cluster.problem === undefined ? (probeProblem ?? outcome) : 'a node ended',
    };
  } finally {
    clients.close();
    other.close();
  }
}
