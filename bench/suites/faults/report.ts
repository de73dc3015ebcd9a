/** The columns and notes of the phases under a constant load. */
import type { Column } from '../../harness/table.ts';
import { duration, grouped, latencyColumns } from '../../harness/table.ts';
import type { Failures } from './phase-tally.ts';
import type { PhaseSettings } from './phased-load.ts';
import type { PhaseResult } from './result.ts';
import { wrongReads } from './result.ts';

export const FAILURE_COLUMNS: readonly Column<PhaseResult>[] = [
  ['failed', (phase) => grouped(phase.failed + phase.unanswered)],
  ['indeterminate', (phase) => grouped(phase.inDoubt)],
];

export const PHASE_COLUMNS: readonly Column<PhaseResult>[] = [
  ['phase', (phase) => phase.name],
  ['seconds', (phase) => phase.seconds.toFixed(1)],
  ['ops/s', (phase) => grouped(phase.operationsPerSecond)],
  ...latencyColumns('p50', 'p99', 'p99_9', 'max'),
  ['sent late', (phase) => duration(phase.sentLateUs.p99)],
  ...FAILURE_COLUMNS,
  ['server µs/op', (phase) => phase.serverUsPerOperation?.toFixed(1) ?? '-'],
  ['load', (phase) => phase.loadAverage.toFixed(1)],
];

/** Beyond this send delay, the figures describe the machine rather than the cluster. */
const STARVED_US = 500_000;

export function settingsLine(settings: PhaseSettings): string {
  const { nodes, fsync, rate, getShare, keys, valueBytes } = settings;
  const mix = `${Math.round(getShare * 100)} % gets`;
  return (
    `${nodes} nodes, fsync ${fsync}; ${grouped(rate)} operations per second (${mix}) ` +
    `over ${grouped(keys)} keys, values of ${valueBytes} B`
  );
}

/** The events, errors and warnings of a phase. */
export function phaseNotes(phase: PhaseResult): string[] {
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
  const wrong = wrongReads(phase);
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
