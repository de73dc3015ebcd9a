/** `npm run bench -- compare build` */
import { oneOf, unsaved } from '../../harness/options.js';
import { DATA, KVD } from '../../harness/shared-options.js';
import { defineSuite } from '../../harness/suite.js';
import { runContest } from './contest.js';
import { nativeContestant, redisContestant } from './contestants.js';
import { GET_SET_LOADS } from './loads.js';
import { loadOptions } from './options.js';
import { formatLoad, legendLines, methodLine } from './report.js';
import { isComplete } from './result.js';

export const buildSuite = defineSuite({
  name: 'compare build',
  summary: 'the same load on another build',
  usage: '--kvd FILE [options]',
  about: `
Runs the same gets and sets on three nodes of this build and on three of another, in alternating turns.
Reports throughput, latency and server CPU time per operation. Both clusters run on loopback with
temporary data.`,
  options: {
    Load: {
      ...loadOptions(GET_SET_LOADS),
      protocol: oneOf('protocol NAME', 'native', ['native', 'redis'], 'native or redis'),
    },
    Servers: {
      dataParent: DATA,
      kvd: unsaved({
        ...KVD,
        help: "the other build's dist/cli/kvd.js (this build's, which shows the noise)",
      }),
    },
  },

  async run(settings, host) {
    const { shell } = host;
    const start = async (kvd?: string) => {
      const cluster = await host.startCluster({ ...settings, kvd });
      return settings.protocol === 'redis'
        ? redisContestant(cluster, 0, settings, shell)
        : nativeContestant(cluster, settings, shell);
    };
    shell.say('starting 3 nodes of each build');
    const contestants = { other: await start(settings.kvd), quoral: await start() };
    return { kvd: settings.kvd ?? null, loads: await runContest('other', contestants, settings, shell) };
  },

  isComplete: ({ loads }) => isComplete(loads),

  report: ({ kvd, loads }, settings) => [
    `Quoral: this build. Other build: ${kvd ?? 'the same'}. Three nodes each, ${settings.protocol} protocol.`,
    methodLine(settings),
    ...loads.flatMap((load) => ['', ...formatLoad(load, 'other')]),
    '',
    ...legendLines('other'),
  ],
});
