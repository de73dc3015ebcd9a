/** The result of `moving`, as it is saved and printed. */
import { RECORD_HEADER_BYTES } from '../../../src/version/record.js';
import { grouped, textTable } from '../../harness/table.js';
import { KEY_BYTES } from '../../load/payload.js';
import type { FaultsSettings } from '../faults/options.js';
import { happenings, PHASE_HEAD, phaseRow, settingsLine } from '../faults/report.js';
import type { PhaseResult } from '../faults/result.js';
import { environmentLine } from '../throughput/report.js';
import type { Environment } from '../throughput/result.js';

/** Version of the saved form. */
export const MOVING_FORMAT = 1;

/** One change of the cluster, from when it was asked for until all data was where it belongs. */
export interface MoveResult {
  readonly name: string;
  readonly seconds: number;
  /** Replicas of slots, and what they hold, that cannot stay: those that the member gets which comes, or has which goes. */
  readonly slotsIdeal: number;
  readonly bytesIdeal: number;
  /** What was copied; the bytes with all that was asked and said for it. */
  readonly slots: number;
  readonly bytes: number;
  /** Of all nodes, beyond what the same load took before the first move; null where it is not known. */
  readonly extraCpuUs: number | null;
}

export interface MovingResult {
  readonly format: typeof MOVING_FORMAT;
  readonly command: 'moving';
  readonly environment: Environment;
  readonly settings: FaultsSettings;
  readonly phases: readonly PhaseResult[];
  readonly moves: readonly MoveResult[];
}

const GIB = 2 ** 30;

/** Of the records in so many of the slots, keys included. */
export function recordBytes(slotShare: number, { keys, valueBytes }: FaultsSettings): number {
  return Math.round(slotShare * keys * (KEY_BYTES + RECORD_HEADER_BYTES + valueBytes));
}

export function formatMoving(result: MovingResult): string {
  const { settings, phases, moves } = result;
  const lines = [
    environmentLine(result.environment),
    settingsLine(settings),
    '',
    ...textTable([PHASE_HEAD, ...phases.map(phaseRow)]),
    '',
    ...textTable([MOVE_HEAD, ...moves.map(moveRow)]),
    '',
    ...phases.flatMap(happenings),
    'slots: slot replicas copied; the ideal is the number that the joining node gains or the leaving node held.',
    'MB: all rebalance traffic, in 10^6 bytes; the ideal is the size of the records alone. CPU: all nodes, minus the CPU',
    'time of the load before the first change. sent late: p99 of the load generator’s own delay.',
  ];
  return `${lines.join('\n')}\n`;
}

const MOVE_HEAD = ['move', 'took', 'slots', 'of ideal', 'MB', 'of ideal', 'MB/s', 'CPU', 'CPU per GiB'];

function moveRow(move: MoveResult): string[] {
  const { name, seconds, slots, slotsIdeal, bytes, bytesIdeal, extraCpuUs } = move;
  const cpuS = extraCpuUs === null ? undefined : Math.max(0, extraCpuUs) / 1e6;
  return [
    name,
    `${seconds.toFixed(1)} s`,
    grouped(slots),
    (slots / slotsIdeal).toFixed(2),
    (bytes / 1e6).toFixed(1),
    (bytes / bytesIdeal).toFixed(2),
    (bytes / 1e6 / seconds).toFixed(1),
    cpuS === undefined ? '-' : `${cpuS.toFixed(1)} s`,
    cpuS === undefined || bytes === 0 ? '-' : `${((cpuS * GIB) / bytes).toFixed(0)} s`,
  ];
}
