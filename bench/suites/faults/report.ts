/** The report of `faults` as text: a table of the phases, then what happened in them. */

import { duration, grouped, textTable } from '../../harness/table.js';
import { environmentLine } from '../throughput/report.js';
import type { FaultsSettings } from './options.js';
import type { Failures } from './phase-tally.js';
import { type FaultsResult, type PhaseResult, wrongAnswers } from './result.js';

/** Also of other commands that have phases under a constant load. */
export const PHASE_HEAD = [
  'phase',
  'seconds',
  'ops/s',
  'p50',
  'p99',
  'p99.9',
  'max',
  'sent late',
  'failed',
  'indeterminate',
  'server µs/op',
  'load',
];

/** From this lateness on, what is measured is the machine and not the cluster. */
const STARVED_US = 500_000;

export function formatFaults(result: FaultsResult): string {
  const { settings, phases, between } = result;
  const lines = [
    environmentLine(result.environment),
    settingsLine(settings),
    '',
    ...textTable([PHASE_HEAD, ...phases.map(phaseRow), ...(between.seconds > 0 ? [phaseRow(between)] : [])]),
    '',
    ...phases.flatMap(happenings),
    ...happenings(between),
    ...result.skipped.map((reason) => `skipped: ${reason}`),
    '',
    'An operation belongs to the phase of its scheduled start, and its latency counts from that time (open loop).',
    'failed: did not take effect. indeterminate: may have taken effect. Latencies exclude both. The client library retries',
    'reads, and writes that definitely failed. server µs/op: CPU time of all nodes, including process startup.',
    'load: one-minute load average. sent late: p99 of the load generator’s own delay, which is part of the latency.',
  ];
  return `${lines.join('\n')}\n`;
}

/** What was run. */
export function settingsLine(settings: FaultsSettings): string {
  const { nodes, fsync, rate, getShare, keys, valueBytes } = settings;
  const mix = `${Math.round(getShare * 100)} % gets`;
  return (
    `${nodes} nodes, fsync ${fsync}; ${grouped(rate)} operations per second (${mix}) ` +
    `over ${grouped(keys)} keys, values of ${valueBytes} B`
  );
}

export function phaseRow(phase: PhaseResult): string[] {
  const { latencyUs: l } = phase;
  return [
    phase.name,
    phase.seconds.toFixed(1),
    grouped(phase.operationsPerSecond),
    ...[l.p50, l.p99, l.p99_9, l.max, phase.sentLateUs.p99].map(duration),
    grouped(phase.failed + phase.unanswered),
    grouped(phase.inDoubt),
    phase.serverUsPerOperation === null ? '-' : phase.serverUsPerOperation.toFixed(1),
    phase.loadAverage.toFixed(1),
  ];
}

/** What else there is to say of it; nothing when all went well. */
export function happenings(phase: PhaseResult): string[] {
  const facts = [
    ...phase.notes,
    ...codes('failed', phase.failedByCode),
    ...codes('indeterminate', phase.inDoubtByCode),
  ];
  if (phase.sentLateUs.max > STARVED_US) {
    facts.push(
      `! operations were sent up to ${duration(phase.sentLateUs.max)} late: the machine was too busy for this rate`,
    );
  }
  const wrong = wrongAnswers(phase);
  if (wrong > 0) facts.push(`! ${grouped(wrong)} reads returned a missing or wrong value`);
  if (phase.unanswered > 0) facts.push(`! ${grouped(phase.unanswered)} operations never completed`);
  return facts.length === 0 ? [] : [`${phase.name}:`, ...facts.map((fact) => `  ${fact}`)];
}

function codes(what: string, failures: Failures): string[] {
  return Object.entries(failures).map(
    ([code, { count, longestMs }]) =>
      `${what}: ${code} ${grouped(count)}, the slowest after ${duration(longestMs * 1000)}`,
  );
}
