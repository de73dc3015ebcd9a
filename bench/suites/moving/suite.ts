/** `npm run bench -- moving` */
import type { ClusterChange } from '../../../src/client/index.ts';
import { pause } from '../../../src/ports/pause.ts';
import { SLOT_COUNT } from '../../../src/ring/slot.ts';
import { RECORD_HEADER_BYTES } from '../../../src/version/record.ts';
import { decimal, integer } from '../../harness/options.ts';
import { defineSuite } from '../../harness/suite.ts';
import type { Column } from '../../harness/table.ts';
import { grouped, table } from '../../harness/table.ts';
import { KEY_BYTES } from '../../load/payload.ts';
import type { PhasedLoad, PhaseSettings } from '../faults/phased-load.ts';
import { phaseOptions, startPhasedLoad } from '../faults/phased-load.ts';
import { PHASE_COLUMNS, phaseNotes, settingsLine } from '../faults/report.ts';
import { isPhaseCorrect } from '../faults/result.ts';
import type { Moved } from './moves.ts';
import { Moves } from './moves.ts';

/** New nodes are slow until the JIT compiler has run. */
const WARM_UP_MS = 5000;
const NO_SHARE = ['--weight', '0'];

export interface MoveResult extends Moved {
  readonly name: string;
  /** The size of the records in {@link Moved.slotsIdeal}. */
  readonly bytesIdeal: number;
  /** The CPU time of all nodes, minus that of the same load before the first change; null if unknown. */
  readonly extraCpuUs: number | null;
}

const MOVE_COLUMNS: readonly Column<MoveResult>[] = [
  ['move', (move) => move.name],
  ['took', (move) => `${move.seconds.toFixed(1)} s`],
  ['slots', (move) => grouped(move.slots)],
  ['of ideal', (move) => (move.slots / move.slotsIdeal).toFixed(2)],
  ['MB', (move) => (move.bytes / 1e6).toFixed(1)],
  ['of ideal', (move) => (move.bytes / move.bytesIdeal).toFixed(2)],
  ['MB/s', (move) => (move.bytes / 1e6 / move.seconds).toFixed(1)],
  ['CPU', (move) => cpuPer(move, 1, 1)],
  ['CPU per GiB', (move) => cpuPer(move, move.bytes / 2 ** 30, 0)],
];

export const movingSuite = defineSuite({
  name: 'moving',
  summary: 'cost of adding, removing and replacing a node',
  about: `
Measures client latency and the cost of rebalancing while the client library sends operations at a
constant rate to a temporary cluster. One node joins, one leaves and one is replaced; each phase
lasts until the rebalance completes. New nodes are started in advance with weight 0, so process
startup is not measured.`,
  options: phaseOptions(
    { rate: 2000, keys: 20_000 },
    integer('nodes', 3, [3, 20], 'initial number of nodes, at least 3'),
    decimal('duration SECONDS', 5, [2, 60], 'time measured before and after each change, from 2 to 60'),
  ),
  stopsNodes: true,

  async run(settings, host) {
    const load = await startPhasedLoad(settings, host);
    await pause(host.shell.clock, WARM_UP_MS);
    const moves = await changeMembers(load, settings);
    return { phases: await load.finish(), moves };
  },

  isComplete: ({ phases }) => phases.every(isPhaseCorrect),

  report: ({ phases, moves }, settings) => [
    settingsLine(settings),
    '',
    ...table(phases, PHASE_COLUMNS),
    '',
    ...table(moves, MOVE_COLUMNS),
    '',
    ...phases.flatMap(phaseNotes),
    'slots: slot replicas copied; the ideal is the number that the joining node gains or the leaving node held.',
    'MB: all rebalance traffic, in 10^6 bytes; the ideal is the size of the records alone. CPU: all nodes, minus the CPU',
    'time of the load before the first change. sent late: p99 of the load generator’s own delay.',
  ],
});

async function changeMembers(load: PhasedLoad, settings: PhaseSettings): Promise<MoveResult[]> {
  const { cluster, shell } = load;
  const moves = new Moves(load);
  const [leaver, replaced] = [cluster.nodes[1]!, cluster.nodes[2]!];
  const [joiner, replacement] = [`n${settings.nodes + 1}`, `n${settings.nodes + 2}`];
  const quiet = (name: string) => load.measure(name, () => pause(shell.clock, settings.durationS * 1000));
  await cluster.add(joiner, NO_SHARE);
  // Later quiet phases are no baseline, because previous owners delete their copies during them.
  const baseline = await quiet('before');
  const results: MoveResult[] = [];

  async function move(name: string, change: ClusterChange & { name: string }): Promise<void> {
    let moved!: Moved;
    const { cpuUs, seconds } = await load.measure(name, async () => {
      moved = await moves.make(change, change.name);
    });
    const bytesIdeal = recordBytes(moved.slotsIdeal / SLOT_COUNT, settings);
    const extraCpuUs =
      cpuUs === null || baseline.cpuUs === null
        ? null
        : cpuUs - (baseline.cpuUs / baseline.seconds) * seconds;
    results.push({ name, ...moved, bytesIdeal, extraCpuUs });
  }

  await move(`${joiner} joins`, { change: 'weight', name: joiner, weight: 1 });
  await quiet('after it');
  await move(`${leaver.name} leaves`, { change: 'leave', name: leaver.name });
  await moves.untilExited(leaver);
  await cluster.add(replacement, NO_SHARE);
  await quiet('after it');
  const { name } = replaced;
  await move(`${replacement} replaces ${name}`, { change: 'replace', name, by: replacement });
  await moves.untilExited(replaced);
  await quiet('after it');
  return results;
}

/** The size of the keys and records in this share of the slots. */
export function recordBytes(slotShare: number, { keys, valueBytes }: PhaseSettings): number {
  return Math.round(slotShare * keys * (KEY_BYTES + RECORD_HEADER_BYTES + valueBytes));
}

function cpuPer({ extraCpuUs }: MoveResult, units: number, digits: number): string {
  if (extraCpuUs === null || units === 0) return '-';
  return `${(Math.max(0, extraCpuUs) / 1e6 / units).toFixed(digits)} s`;
}
