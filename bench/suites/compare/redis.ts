/** `npm run bench -- compare redis` */
import { toggle, unsaved } from '../../harness/options.ts';
import { DATA, FSYNC, maxWarmup } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { textTable } from '../../harness/table.ts';
import { BaselineGroup } from '../../servers/baseline-group.ts';
import { REDIS, REPLICAS, startRedis } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { runContest } from './contest.ts';
import { redisContestant } from './contestants.ts';
import { COUNTER_LOADS, GET_SET_LOADS, TRANSACTION_LOADS } from './loads.ts';
import { loadOptions } from './options.ts';
import { formatLoad, legendLines, methodLine, ratioCells, TITLES } from './report.ts';
import type { LoadResult } from './result.ts';
import { isComplete, ratioPerRound } from './result.ts';

/** With the primary this makes two copies of three, as in a Quoral write quorum. */
const REPLICAS_AWAITED = 1;

export const redisSuite = defineSuite({
  name: 'compare redis',
  summary: 'the same load on Redis',
  about: `
Runs the same load over the Redis protocol on three Quoral nodes and on a Redis primary with two
replicas, in alternating turns. Reports throughput, latency and server CPU time per operation.
By default, both fsync a write on two servers before they reply.
Requires redis-server on the PATH. Both stores run on loopback with temporary data.`,
  options: {
    Load: {
      ...loadOptions([...GET_SET_LOADS, ...COUNTER_LOADS, ...TRANSACTION_LOADS]),
      maxWarmupS: maxWarmup(120),
    },
    Servers: {
      dataParent: DATA,
      fsync: FSYNC,
      withBaseline: unsaved(
        toggle('floor', 'also measure a baseline: three Node processes that only relay gets'),
      ),
    },
  },

  async run(settings, host) {
    const { shell } = host;
    const redisVersion = programVersion(REDIS);
    shell.say(`starting Redis ${redisVersion} with ${REPLICAS} replicas`);
    const group = await host.serverGroup(REDIS, settings.dataParent);
    const redis = { addresses: [await startRedis(group, settings)], pids: group.pids };
    shell.say('starting 3 nodes');
    const cluster = await host.startCluster(settings);
    const baseline = settings.withBaseline ? host.track(new BaselineGroup()) : undefined;
    await baseline?.start(cluster.nodes.length, settings.valueBytes);
    const contestants = {
      quoral: redisContestant(cluster, 0, settings, shell),
      redis: redisContestant(redis, REPLICAS_AWAITED, settings, shell),
      baseline: baseline && redisContestant(baseline, 0, settings, shell),
    };
    return { redisVersion, loads: await runContest('redis', contestants, settings, shell) };
  },

  isComplete: ({ loads }) => isComplete(loads),

  report: (result, settings) => [
    `Quoral: three nodes. Redis ${result.redisVersion}: a primary with two replicas. Both have fsync ${settings.fsync}.`,
    methodLine(settings),
    ...result.loads.flatMap((load) => ['', ...formatLoad(load, 'redis'), ...formatBaseline(load)]),
    ...formatScriptCost(result.loads),
    '',
    ...legendLines('redis'),
    'get: Quoral reads a majority of the replicas; Redis reads only its primary.',
    'limiter: EVALSHA of INCR, with PEXPIRE for a new counter. txn-N: MULTI, N SETs and EXEC, counted as one operation.',
    'Writes complete once two of three copies have the write; Redis gets one WAIT 1 at the end of each pipeline.',
    '16×16: 16 connections with pipelines of 16 commands. Each command has the latency of its whole pipeline.',
  ],
});

/** The script's CPU time as a multiple of an INCR's on the same store, if both loads ran. */
function formatScriptCost(loads: readonly LoadResult<'redis'>[]): string[] {
  const [script, increment] = ['limiter', 'incr'].map((name) =>
    loads.find(({ load }) => load.workload === name),
  );
  if (script === undefined || increment === undefined) return [];
  const rows = (['quoral', 'redis'] as const).map((store) => {
    const cpuOf = ({ rounds }: LoadResult<'redis'>) => rounds.map((round) => round[store].serverCpuUs);
    return [`  ${TITLES[store]}`, ...ratioCells(ratioPerRound(cpuOf(script), cpuOf(increment)))];
  });
  return ['', ...textTable([['limiter / incr, server CPU', 'ratio', 'range'], ...rows])];
}

/** The table of the `--floor` baseline, which takes Quoral's column. */
function formatBaseline(result: LoadResult<'redis'>): string[] {
  const rounds = result.rounds.flatMap(({ floor, redis }) => (floor ? [{ quoral: floor, redis }] : []));
  if (rounds.length === 0) return [];
  return [
    '',
    ...formatLoad({ load: result.load, rounds }, 'redis', 'Baseline'),
    '  Baseline: three Node processes that only relay the messages of a get',
  ];
}
