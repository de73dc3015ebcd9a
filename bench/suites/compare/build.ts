/** `npm run bench -- compare build`: the same load on this build and on another. See {@link buildHelp}. */

import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { type BuildSettings, buildHelp, parseBuildOptions } from '../../other-build/options.js';
import type { Cluster } from '../../servers/cluster.js';
import { environmentLine } from '../throughput/report.js';
import type { Environment } from '../throughput/result.js';
import { Contest } from './contest.js';
import { nativeContestant, redisContestant } from './contestants.js';
import { formatLoad, legendLines, methodLine } from './report.js';
import { isComplete, type LoadResult } from './result.js';

const NODES = 3;
/** Version of the JSON format. */
const FORMAT = 1;

/** The result, as `--json` saves it. */
export interface BuildComparison {
  readonly format: typeof FORMAT;
  readonly command: 'compare build';
  readonly environment: Environment;
  readonly settings: BuildSettings;
  /** The other build's `kvd.js`; null if this build ran on both sides. */
  readonly kvd: string | null;
  readonly loads: readonly LoadResult<'other'>[];
}

export async function compareWithBuild(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, loads, kvd, dataParent, json } = parseBuildOptions(args);
  if (help) return { text: buildHelp(), isComplete: true };
  const { shell } = host;
  const contestant = (cluster: Cluster) =>
    settings.protocol === 'redis'
      ? redisContestant(cluster, 0, settings, shell)
      : nativeContestant(cluster, settings, shell);
  const options = { size: NODES, fsync: 'everysec', storage: 'log', dataParent } as const;
  shell.say(`starting ${NODES} nodes of each build`);
  return withCluster({ ...options, kvd }, host, (other) =>
    withCluster(options, host, async (own) => {
      const contestants = { quoral: contestant(own), other: contestant(other) };
      const result: BuildComparison = {
        format: FORMAT,
        command: 'compare build',
        environment: host.environment(),
        settings,
        kvd: kvd ?? null,
        loads: await new Contest('other', contestants, settings, shell).run(loads),
      };
      const allRunning = own.problem === undefined && other.problem === undefined;
      return { text: format(result), result, json, isComplete: allRunning && isComplete(result.loads) };
    }),
  );
}

function format({ environment, settings, kvd, loads }: BuildComparison): string {
  const lines = [
    environmentLine(environment),
    `Quoral: this build. Other build: ${kvd ?? 'the same'}. Three nodes each, ${settings.protocol} protocol.`,
    methodLine(settings),
    ...loads.flatMap((load) => ['', ...formatLoad(load, 'other')]),
    '',
    ...legendLines('other'),
  ];
  return `${lines.join('\n')}\n`;
}
