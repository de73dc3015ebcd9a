/** The text report of `compare etcd`. */

import { duration, grouped, textTable } from '../harness/table.js';
import type { KillResult } from '../suites/compare/kill-timeline.js';
import { formatLoad, legendLines, methodLine } from '../suites/compare/report.js';
import { happenings } from '../suites/faults/report.js';
import { environmentLine } from '../suites/throughput/report.js';
import { type EtcdComparison, STORES } from './result.js';

const KILL_HEAD = ['longest gap', 'p50', 'p99', 'max', 'succeeded', 'failed', 'indeterminate'];

export function formatEtcdComparison(result: EtcdComparison): string {
  const { settings, etcdVersion } = result;
  const endpoints = settings.endpoints === 'leader' ? 'the leader' : 'all members';
  const kills = STORES.map((store) => result.kills[store]);
  const lines = [
    environmentLine(result.environment),
    `Quoral: three nodes, fsync always. etcd ${etcdVersion}: three members, gRPC to ${endpoints}. Linearizable reads.`,
    methodLine(settings),
    ...result.loads.flatMap((load) => ['', ...formatLoad(load, 'etcd')]),
    '',
    ...textTable([[`kill -9 at ${grouped(settings.killRate)} ops/s`, ...KILL_HEAD], ...kills.map(killRow)]),
    ...kills.flatMap(happenings),
    '',
    ...legendLines('etcd'),
    '16×16: 16 connections with 16 requests in flight on each.',
    'txn-N: one transaction that writes N keys; MULTI and EXEC over the Redis protocol for Quoral, Txn for etcd.',
    'longest gap: the longest time without a successful response after the kill. Latencies in the kill test cover',
    'successful operations, from their scheduled start. Both clients retry reads, and neither resends an indeterminate write.',
  ];
  return `${lines.join('\n')}\n`;
}

function killRow(kill: KillResult): string[] {
  const { p50, p99, max } = kill.latencyUs;
  return [
    `  ${kill.name}`,
    ...[kill.longestGapMs * 1000, p50, p99, max].map(duration),
    ...[kill.operations, kill.failed + kill.unanswered, kill.inDoubt].map(grouped),
  ];
}
