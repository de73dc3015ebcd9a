/** The result of `overload`, as it is saved and printed. */

import { duration, grouped, textTable } from '../../harness/table.js';
import type { LatencySummary } from '../../load/histogram.js';
import { environmentLine } from '../throughput/report.js';
import type { Environment } from '../throughput/result.js';
import type { OverloadSettings } from './options.js';
import type { PhaseTally } from './tally.js';

/** Version of the saved form. */
export const OVERLOAD_FORMAT = 1;

export interface PhaseResult {
  /** Answered in time, while the phase lasted. */
  readonly usefulPerSecond: number;
  /** Answered when a client would have given up. */
  readonly late: number;
  /** Refused, definitely not done. */
  readonly busy: number;
  /** Every other error, by code, and what was never answered as `NO_ANSWER`: writes among them may have been done. */
  readonly failed: Readonly<Record<string, number>>;
  readonly latencyUs: LatencySummary;
  /** How late the load generator itself was: what it adds to the latencies, and no node can help. */
  readonly sendDelayUs: LatencySummary;
}

export interface OverloadResult {
  readonly format: typeof OVERLOAD_FORMAT;
  readonly command: 'overload';
  readonly environment: Environment;
  readonly settings: OverloadSettings;
  readonly peak: PhaseResult;
  readonly quiet: PhaseResult;
  readonly overload: PhaseResult;
  readonly after: PhaseResult;
  /** Until every operation of a second was as fast as in the quiet phase; null: that did not happen. */
  readonly recoveredAfterMs: number | null;
}

/** @param unanswered operations that have no outcome, long after the phase. */
export function phaseResult(tally: PhaseTally, usefulPerSecond: number, unanswered: number): PhaseResult {
  const { BUSY: busy = 0, ...others } = Object.fromEntries(tally.errors);
  const failed = unanswered === 0 ? others : { ...others, NO_ANSWER: unanswered };
  return {
    usefulPerSecond,
    late: tally.late,
    busy,
    failed,
    latencyUs: tally.latencies.summary(),
    sendDelayUs: tally.sendDelays.summary(),
  };
}

export function formatOverload(result: OverloadResult): string {
  const { settings, peak, quiet, overload, after, recoveredAfterMs } = result;
  const rows: [name: string, phase: PhaseResult][] = [
    ['peak', peak],
    ['0.5 × peak', quiet],
    [`${settings.factor} × peak`, overload],
    ['0.5 × peak again', after],
  ];
  const share = Math.round((100 * overload.usefulPerSecond) / Math.max(1, peak.usefulPerSecond));
  const recovered = recoveredAfterMs === null ? 'not within the phase' : `after ${recoveredAfterMs / 1000} s`;
  const lines = [
    environmentLine(result.environment),
    `${settings.nodes} nodes, fsync ${settings.fsync}; ${grouped(settings.connections)} connections, ` +
      `${Math.round(settings.getShare * 100)} % gets over ${grouped(settings.keys)} keys, values of ${settings.valueBytes} B`,
    '',
    ...textTable([
      ['phase', 'useful/s', 'p50', 'p99', 'max', 'busy', 'late', 'failed', 'sent late'],
      ...rows.map(row),
    ]),
    '',
    `Useful throughput under overload: ${share} % of the peak. Latency back to normal: ${recovered}.`,
    ...rows.flatMap(([name, { failed }]) =>
      Object.entries(failed).map(([code, count]) => `${name}: ${code} ${grouped(count)}`),
    ),
    '',
    'useful: completed within the default client timeout (2 s). late: completed after it. busy: rejected with BUSY, no effect.',
    'failed: any other error, or no response; a write may have taken effect. Latencies count from the scheduled start.',
  ];
  return `${lines.join('\n')}\n`;
}

function row([name, phase]: [string, PhaseResult]): string[] {
  const { usefulPerSecond, latencyUs: l, busy, late, failed, sendDelayUs } = phase;
  const failures = Object.values(failed).reduce((sum, count) => sum + count, 0);
  const latencies = [l.p50, l.p99, l.max].map(duration);
  return [
    name,
    grouped(usefulPerSecond),
    ...latencies,
    grouped(busy),
    grouped(late),
    grouped(failures),
    duration(sendDelayUs.p99),
  ];
}
