/** The text report of `compare redis`. */

import { textTable } from '../harness/table.js';
import { formatLoad, legendLines, methodLine, ratioCells, TITLES } from '../suites/compare/report.js';
import { type LoadResult, ratioPerRound } from '../suites/compare/result.js';
import { environmentLine } from '../suites/throughput/report.js';
import type { RedisComparison } from './result.js';

export function formatRedisComparison(result: RedisComparison): string {
  const lines = [
    environmentLine(result.environment),
    `Quoral: three nodes. Redis ${result.redisVersion}: a primary with two replicas. Both fsync every second.`,
    methodLine(result.settings),
    ...result.loads.flatMap((load) => ['', ...formatLoad(load, 'redis'), ...formatBaseline(load)]),
    ...formatScriptCost(result.loads),
    '',
    ...legendLines('redis'),
    'get: Quoral reads a majority of the replicas; Redis reads only its primary.',
    'limiter: EVALSHA of INCR, with PEXPIRE for a new counter. txn-N: MULTI, N SETs and EXEC, counted as one operation.',
    'Writes complete once two of three copies have the write; Redis gets one WAIT 1 at the end of each pipeline.',
    '16×16: 16 connections with pipelines of 16 commands. Each command has the latency of its whole pipeline.',
  ];
  return `${lines.join('\n')}\n`;
}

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
    ...formatLoad({ ...result, rounds }, 'redis', 'Baseline'),
    '  Baseline: three Node processes that only relay the messages of a get',
  ];
}
