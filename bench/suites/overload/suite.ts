/** `npm run bench -- overload` */
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Settings } from '../../harness/options.ts';
import { decimal, integer } from '../../harness/options.ts';
import {
  DATA,
  FSYNC,
  GET_SHARE,
  keyCount,
  nodeCount,
  SEED,
  VALUE_SIZE,
} from '../../harness/shared-options.ts';
import type { Shell } from '../../harness/shell.ts';
import { errorCount } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import type { Column } from '../../harness/table.ts';
import { duration, grouped, latencyColumns, table } from '../../harness/table.ts';
import { LoadDriver } from '../../load/driver.ts';
import { loadKeys } from '../../load/preload.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { Workload } from '../../load/workload.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import { openConnections } from '../../protocols/native-connection.ts';
import type { OverloadPhase } from './tally.ts';
import { OverloadTally, overloadPhase } from './tally.ts';

/** New nodes are slow until the JIT compiler has run. */
const WARM_UP_MS = 8000;
/** Longer than any request may take. */
const DRAIN_MS = 5000;
/** Requests in flight per connection in the closed loop: enough to keep the nodes busy without overloading them. */
const PEAK_PIPELINE = 2;
/** Large enough never to limit the open loop. */
const OPEN_PIPELINE = 4096;

const OPTIONS = {
  Cluster: { nodes: nodeCount(3), fsync: FSYNC, dataParent: DATA },
  Load: {
    factor: decimal('factor', 3, [1, 10], 'load as a multiple of peak throughput, from 1 to 10'),
    connections: integer('connections', 500, [1, 10_000], 'client connections, spread evenly over the nodes'),
    getShare: GET_SHARE,
    keys: keyCount(100_000),
    valueBytes: VALUE_SIZE,
    durationS: decimal('duration SECONDS', 10, [3, 60], 'length of each phase, from 3 to 60'),
    seed: SEED,
  },
};

const COLUMNS: readonly Column<OverloadPhase & { name: string }>[] = [
  ['phase', (phase) => phase.name],
  ['useful/s', (phase) => grouped(phase.usefulPerSecond)],
  ...latencyColumns('p50', 'p99', 'max'),
  ['busy', (phase) => grouped(phase.busy)],
  ['late', (phase) => grouped(phase.late)],
  ['failed', (phase) => grouped(errorCount(phase.failed))],
  ['sent late', (phase) => duration(phase.sendDelayUs.p99)],
];

export const overloadSuite = defineSuite({
  name: 'overload',
  summary: 'behaviour above peak throughput',
  about: `
Measures a temporary cluster under more load than it can serve. Phases: a closed loop, which finds
the peak throughput; an open loop at half the peak; an open loop at a multiple of the peak; and half
the peak again, which shows how long the cluster takes to recover.`,
  options: OPTIONS,

  async run(settings, host) {
    const { shell } = host;
    shell.say(`starting ${settings.nodes} nodes, fsync ${settings.fsync}`);
    const { addresses } = await host.startCluster(settings);
    await loadKeys(addresses, settings, shell);
    const phase = phaseRunner(addresses, settings, shell);
    await (await phase(null, WARM_UP_MS)).ended;
    const peak = await (await phase(null)).ended;
    const half = peak.usefulPerSecond / 2;
    const quiet = await (await phase(half)).ended;
    const overload = await phase(peak.usefulPerSecond * settings.factor);
    // The backlog of the overload drains during this phase.
    const after = await phase(half);
    const normalMs = Math.max(quiet.latencyUs.max / 1000, 1);
    return {
      peak,
      quiet,
      overload: await overload.ended,
      after: await after.ended,
      recoveredAfterMs: after.tally.recoveredFromMs(normalMs) ?? null,
    };
  },

  isComplete: ({ peak, overload }) => peak.usefulPerSecond > 0 && overload.usefulPerSecond > 0,

  report({ peak, quiet, overload, after, recoveredAfterMs }, settings) {
    const rows = [
      { name: 'peak', ...peak },
      { name: '0.5 × peak', ...quiet },
      { name: `${settings.factor} × peak`, ...overload },
      { name: '0.5 × peak again', ...after },
    ];
    const share = Math.round((100 * overload.usefulPerSecond) / Math.max(1, peak.usefulPerSecond));
    const recovered =
      recoveredAfterMs === null ? 'not within the phase' : `after ${recoveredAfterMs / 1000} s`;
    return [
      `${settings.nodes} nodes, fsync ${settings.fsync}; ${grouped(settings.connections)} connections, ` +
        `${Math.round(settings.getShare * 100)} % gets over ${grouped(settings.keys)} keys, values of ${settings.valueBytes} B`,
      '',
      ...table(rows, COLUMNS),
      '',
      `Useful throughput under overload: ${share} % of the peak. Latency back to normal: ${recovered}.`,
      ...rows.flatMap(({ name, failed }) =>
        Object.entries(failed).map(([code, count]) => `${name}: ${code} ${grouped(count)}`),
      ),
      '',
      'useful: completed within the default client timeout (2 s). late: completed after it. busy: rejected with BUSY, no effect.',
      'failed: any other error, or no response; a write may have taken effect. Latencies count from the scheduled start.',
    ];
  },
});

/** A phase resolves when it stops sending, and its `ended` once every request has an outcome. A null rate is a closed loop. */
function phaseRunner(addresses: readonly Address[], settings: Settings<typeof OPTIONS>, shell: Shell) {
  const { clock } = shell;
  const shared = connectionSettings(settings, shell);
  return async (rate: number | null, durationMs = settings.durationS * 1000) => {
    shell.say(rate === null ? 'measuring peak throughput' : `${Math.round(rate)} operations per second`);
    const pipeline = rate === null ? PEAK_PIPELINE : OPEN_PIPELINE;
    const connections = await openConnections(addresses, settings.connections, { ...shared, pipeline });
    const startMs = clock.monotonicMs();
    const tally = new OverloadTally(startMs);
    const source = new Workload({ ...settings, workload: 'a', readShare: settings.getShare });
    const schedule = rate === null ? {} : { schedule: new RateSchedule(rate, startMs), isRelaxed: true };
    const driver = new LoadDriver({ clock, connections, source, tally, ...schedule });
    driver.start();
    await pause(clock, durationMs);
    driver.stop();
    const usefulPerSecond = (1000 * tally.useful) / (clock.monotonicMs() - startMs);
    const ended = driver.idle(DRAIN_MS).then(() => {
      for (const connection of connections) connection.close();
      return overloadPhase(tally, usefulPerSecond, driver.inFlight);
    });
    return { tally, ended };
  };
}
