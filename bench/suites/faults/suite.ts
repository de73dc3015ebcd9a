/** `npm run bench -- faults` */
import { loadavg } from 'node:os';
import { pause } from '../../../src/ports/pause.ts';
import { decimal, integer } from '../../harness/options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { table } from '../../harness/table.ts';
import { runPhase } from './phase.ts';
import { phaseOptions, startPhasedLoad } from './phased-load.ts';
import { PHASE_COLUMNS, phaseNotes, settingsLine } from './report.ts';
import { isPhaseCorrect, phaseResult } from './result.ts';
import { faultScript, victimsOf } from './script.ts';
import { SmallDisk } from './small-disk.ts';

const WARM_UP_MS = 3000;

export const faultsSuite = defineSuite({
  name: 'faults',
  summary: 'latency while nodes fail and restart',
  about: `
Measures client latency and errors while nodes of a temporary cluster fail. The client library, with
its retries and failover, sends operations at a constant rate (open loop), so a stall shows in every
operation that was due during it. Phases: no fault; a node killed; the same node restarted, then with
a slow disk, then starved of CPU; a node paused with SIGSTOP; a node restarted without its data; a
rolling restart; a full disk (needs permission to mount a file system); no fault. While that node is
dead or slow, two other nodes also get conflicting commands, whose latencies should be the same.`,
  options: phaseOptions(
    { rate: 3000, keys: 100_000 },
    integer('nodes', 5, [3, 20], 'nodes to start, at least 3'),
    decimal('duration SECONDS', 15, [3, 60], 'length of each phase, from 3 to 60'),
  ),
  stopsNodes: true,

  async run(settings, host) {
    const { clock } = host.shell;
    const disk = await SmallDisk.mount(settings.dataParent);
    if (disk !== undefined) host.track(disk);
    const load = await startPhasedLoad({ ...settings, dataOf: disk ? { n2: disk.data } : {} }, host);
    await pause(clock, WARM_UP_MS);
    const startMs = clock.monotonicMs();
    for (const spec of faultScript(victimsOf(load.cluster.nodes), disk))
      await runPhase(load, spec, settings.durationS);
    const totalS = (clock.monotonicMs() - startMs) / 1000;
    const phases = await load.finish();
    const between = phaseResult({
      name: 'between the phases',
      seconds: phases.reduce((rest, { seconds }) => rest - seconds, totalS),
      cpuUs: null,
      tally: load.between,
      loadAverage: loadavg()[0]!,
      notes: [],
    });
    return { phases, between, skipped: disk ? [] : ['the full disk phase: cannot mount a file system'] };
  },

  isComplete: ({ phases }) => phases.every(isPhaseCorrect),

  report: ({ phases, between, skipped }, settings) => [
    settingsLine(settings),
    '',
    ...table(between.seconds > 0 ? [...phases, between] : phases, PHASE_COLUMNS),
    '',
    ...phases.flatMap(phaseNotes),
    ...phaseNotes(between),
    ...skipped.map((reason) => `skipped: ${reason}`),
    '',
    'An operation belongs to the phase of its scheduled start, and its latency counts from that time (open loop).',
    'failed: did not take effect. indeterminate: may have taken effect. Latencies exclude both. The client library retries',
    'reads, and writes that definitely failed. server µs/op: CPU time of all nodes, including process startup.',
    'load: one-minute load average. sent late: p99 of the load generator’s own delay, which is part of the latency.',
  ],
});
