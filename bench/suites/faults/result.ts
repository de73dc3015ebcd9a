/** The saved result of one phase. */
import type { LatencySummary } from '../../load/histogram.ts';
import { type Failures, failureCount, type PhaseTally } from './phase-tally.ts';

export interface PhaseResult {
  readonly name: string;
  readonly seconds: number;
  /** Successful operations that were scheduled to start in the phase. */
  readonly operations: number;
  readonly operationsPerSecond: number;
  readonly latencyUs: LatencySummary;
  /** The send delay of all operations, which is part of their latency. */
  readonly sentLateUs: LatencySummary;
  readonly failed: number;
  readonly inDoubt: number;
  readonly failedByCode: Failures;
  readonly inDoubtByCode: Failures;
  /** Operations without an outcome when the bench ended. */
  readonly unanswered: number;
  /** The CPU time of all nodes, including process startup; null if unknown. */
  readonly serverUsPerOperation: number | null;
  /** The one-minute load average at the end of the phase. */
  readonly loadAverage: number;
  readonly notes: readonly string[];
}

export interface PhaseMeasurement {
  readonly name: string;
  readonly seconds: number;
  /** The CPU time of all nodes; null if unknown. */
  readonly cpuUs: number | null;
  readonly tally: PhaseTally;
  readonly loadAverage: number;
  readonly notes: readonly string[];
}

/** Call this after the tally has drained. */
export function phaseResult(evidence: PhaseMeasurement): PhaseResult {
  const { name, tally, seconds, cpuUs, loadAverage, notes } = evidence;
  const { operations, failed, inDoubt } = tally;
  return {
    name,
    seconds,
    operations,
    operationsPerSecond: seconds > 0 ? operations / seconds : 0,
    latencyUs: tally.latency,
    sentLateUs: tally.lateness,
    failed: failureCount(failed),
    inDoubt: failureCount(inDoubt),
    failedByCode: failed,
    inDoubtByCode: inDoubt,
    unanswered: tally.inFlight,
    serverUsPerOperation: cpuUs === null || operations === 0 ? null : cpuUs / operations,
    loadAverage,
    notes,
  };
}

/** Reads that returned a missing or wrong value. No fault excuses one. */
export function wrongReads(phase: PhaseResult): number {
  const codes = ['ABSENT', 'WRONG_SIZE', 'WRONG_VALUE'];
  return codes.reduce((sum, code) => sum + (phase.failedByCode[code]?.count ?? 0), 0);
}

export function isPhaseCorrect(phase: PhaseResult): boolean {
  return phase.operations > 0 && wrongReads(phase) === 0;
}
