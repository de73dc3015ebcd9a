/** What `npm run bench -- http` has measured, and its report. */

import { duration, grouped, textTable } from '../harness/table.js';
import type { Turn } from '../load/turn.js';
import { shown } from '../suites/compare/report.js';
import { median } from '../suites/compare/result.js';
import { environmentLine, errorCount } from '../suites/throughput/report.js';
import type { Environment } from '../suites/throughput/result.js';
import type { HttpBenchSettings } from './options.js';

/** Version of the saved form. */
export const HTTP_BENCH_FORMAT = 1;

export const PROTOCOLS = ['http', 'frames'] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export interface HttpLoadResult {
  readonly workload: 'get' | 'set';
  /** One for each round. */
  readonly turns: Readonly<Record<Protocol, readonly Turn[]>>;
}

export interface Scrapes {
  readonly count: number;
  readonly bytes: number;
  /** Of the node that is asked, for each; null where the system does not say. */
  readonly cpuUs: number | null;
}

export interface HttpBenchResult {
  readonly format: typeof HTTP_BENCH_FORMAT;
  readonly command: 'http';
  readonly environment: Environment;
  readonly settings: HttpBenchSettings;
  /** CPU of all nodes together without requests. */
  readonly idleMsPerSecond: number | null;
  readonly loads: readonly HttpLoadResult[];
  readonly scrapes: Scrapes;
}

/** Every turn went to its end. */
export function isComplete(loads: readonly HttpLoadResult[]): boolean {
  const turns = loads.flatMap((load) => PROTOCOLS.flatMap((protocol) => load.turns[protocol]));
  return turns.every((turn) => turn.operationsPerSecond > 0 && turn.connectionsLost === 0);
}

export function formatHttpBench(result: HttpBenchResult): string {
  const { settings, scrapes, idleMsPerSecond } = result;
  const { nodes, connections, rounds, durationS, valueBytes } = settings;
  const rows = result.loads.flatMap(({ workload, turns }) =>
    PROTOCOLS.map((protocol) =>
      rowOf(`${workload}, ${protocol === 'frames' ? 'native' : protocol}`, turns[protocol]),
    ),
  );
  const scrapeCpu = shown(scrapes.cpuUs, duration);
  const idle = shown(idleMsPerSecond, (ms) => `${ms.toFixed(1)} ms per second`);
  const lines = [
    environmentLine(result.environment),
    `${nodes} nodes, values of ${valueBytes} B, ${connections} connections with one request at a time`,
    `${rounds} × ${durationS} s per load and protocol, alternating, after one warm-up round; medians`,
    '',
    ...textTable([['', 'ops/s', 'p50', 'p99', 'server µs/op', 'errors'], ...rows]),
    '',
    `/metrics: ${grouped(scrapes.bytes)} bytes, ${scrapeCpu} of CPU for each of ${grouped(scrapes.count)} scrapes`,
    `idle: ${idle} of CPU time, all nodes together`,
  ];
  return `${lines.join('\n')}\n`;
}

function rowOf(name: string, turns: readonly Turn[]): string[] {
  const of = (metric: 'operationsPerSecond' | 'p50Us' | 'p99Us' | 'serverCpuUs') =>
    median(turns.map((turn) => turn[metric]));
  const errors = turns.reduce((sum, turn) => sum + errorCount(turn.errors), 0);
  return [
    name,
    shown(of('operationsPerSecond'), grouped),
    shown(of('p50Us'), duration),
    shown(of('p99Us'), duration),
    shown(of('serverCpuUs'), (us) => us.toFixed(1)),
    grouped(errors),
  ];
}
