/** `npm run bench -- bursts` */
import { pause } from '../../../src/ports/pause.ts';
import { decimal, integer } from '../../harness/options.ts';
import { DATA, KVD, nodeCount } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped, shown, table } from '../../harness/table.ts';
import { warmUpLines } from '../../load/warm-up.ts';
import { processMib } from '../../servers/process-memory.ts';
import { writeBacklog } from './backlog.ts';
import { openQueue } from './client.ts';
import { measureThroughput } from './loads.ts';

const QUEUE = 'bursts';
const BACKLOG = 100;

export const burstsSuite = defineSuite({
  name: 'bursts',
  summary: "a job's cost cold, warm and after a pause",
  about: `
Runs BullMQ on new nodes, again once the CPU time per job is steady, and again after the nodes have been
idle. The nodes run on the same Node.js as this command.`,
  options: {
    Load: {
      concurrency: integer('concurrency', 1, [1, BACKLOG], "the worker's concurrency"),
      durationS: decimal('duration SECONDS', 10, [0.1], 'measured time per row'),
      maxWarmupS: decimal('max-warmup SECONDS', 180, [0], 'longest warm-up before the second row'),
      pauseS: decimal('pause SECONDS', 120, [0], 'idle time before the third row'),
    },
    Servers: { nodes: nodeCount(3), kvd: KVD, dataParent: DATA },
  },

  async run({ concurrency, durationS, maxWarmupS, pauseS, nodes, kvd, dataParent }, host) {
    const { addresses, pids } = await host.startCluster({ nodes, kvd, dataParent });
    await writeBacklog(QUEUE, BACKLOG, addresses[0]!, host);
    const queue = await openQueue(QUEUE, addresses, host);
    const measure = async (name: string, limitS: number) => {
      host.shell.say(`running jobs: ${name}`);
      const usedMib = processMib(pids[0]!, 'RssAnon');
      const turn = { concurrency, maxWarmupS: limitS, warmupMs: 0, durationMs: durationS * 1000 };
      return { name, usedMib, ...(await measureThroughput(queue, pids, turn)) };
    };
    const cold = await measure('cold', 0);
    const warm = await measure('warm', maxWarmupS);
    host.shell.say(`pausing for ${pauseS} s`);
    await pause(host.shell.clock, pauseS * 1000);
    return { cold, warm, resumed: await measure('after a pause', 0) };
  },

  isComplete: ({ cold, warm, resumed }) => cold.errors + warm.errors + resumed.errors === 0,

  report: ({ cold, warm, resumed }, { concurrency }) => [
    ...table(
      [cold, warm, resumed],
      [
        [`concurrency ${concurrency}`, ({ name }) => name],
        ['jobs/s', ({ jobsPerS }) => grouped(jobsPerS)],
        ['CPU per job', ({ cpuUsPerJob }) => shown(cpuUsPerJob, duration)],
        [
          '÷ warm',
          ({ cpuUsPerJob: us }) => (us && warm.cpuUsPerJob ? (us / warm.cpuUsPerJob).toFixed(2) : ''),
        ],
        ['MiB before', ({ usedMib }) => grouped(usedMib)],
        ['failed adds', ({ errors }) => grouped(errors)],
      ],
    ),
    ...warmUpLines(warm.name, warm.warmUp, null),
    '',
    "CPU time covers all nodes. MiB before: the first node's memory before the row and its warm-up.",
  ],
});
