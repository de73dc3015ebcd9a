/** Shares a time budget among instruments, runs them on fresh seeds, and reports the seeds that fail. */
import { freshSeed } from '../simulation/command-line.ts';
import { type Failure, runBatch } from './batch.ts';
import type { Coverage } from './coverage.ts';
import type { Instrument } from './instruments.ts';

export interface SoakOptions {
  readonly instruments: readonly Instrument[];
  /** No batch starts after this, except that every instrument runs at least one. */
  readonly durationMs: number;
  /** Batches that run at the same time. */
  readonly jobs: number;
  readonly coverage?: Coverage | undefined;
  readonly print: (line: string) => void;
}

interface Tally {
  readonly instrument: Instrument;
  started: number;
  running: number;
  spentMs: number;
  passed: number;
  faults: number;
  readonly failures: Failure[];
}

/** An instrument that has failed this often gets no more batches: it is broken, or keeps finding the same bug. */
const FAILURES_MAX = 5;
const OUTPUT_LINES_MAX = 200;
/** What a batch that still runs counts for. */
const BATCH_MS = 60_000;

/** @returns whether every seed passed. */
export async function soak(options: SoakOptions): Promise<boolean> {
  const { instruments, durationMs, jobs, coverage, print } = options;
  const startMs = performance.now();
  const tallies = instruments.map(
    (instrument): Tally => ({
      instrument,
      started: 0,
      running: 0,
      spentMs: 0,
      passed: 0,
      faults: 0,
      failures: [],
    }),
  );
  const alone = tallies.filter(({ instrument }) => instrument.runsAlone === true);
  const together = tallies.filter((tally) => !alone.includes(tally));
  const togetherEndMs = startMs + (durationMs * weightOf(together)) / weightOf(tallies);
  await Promise.all(Array.from({ length: jobs }, () => work(together, togetherEndMs, options)));
  await work(alone, startMs + durationMs, options);
  if (coverage !== undefined) print(`\n${coverage.report()}`);
  print(summary(tallies, performance.now() - startMs));
  return tallies.every(({ failures }) => failures.length === 0);
}

async function work(
  tallies: readonly Tally[],
  endMs: number,
  { coverage, print }: SoakOptions,
): Promise<void> {
  for (let tally = next(tallies, endMs); tally !== undefined; tally = next(tallies, endMs)) {
    const { instrument } = tally;
    const [first, startMs] = [freshSeed(), performance.now()];
    tally.started++;
    tally.running++;
    // Real processes run the bundled programs, which have no coverage by file.
    const { passed, faults, failures, output } = await (coverage === undefined ||
    instrument.runsAlone === true
      ? runBatch(instrument, first)
      : coverage.record((env) => runBatch(instrument, first, { env })));
    tally.running--;
    tally.spentMs += performance.now() - startMs;
    tally.passed += passed;
    tally.faults += faults;
    tally.failures.push(...failures);
    if (failures.length === 0) print(`ok   ${instrument.name}: ${passed} from seed ${first}`);
    else print(output.split('\n').slice(-OUTPUT_LINES_MAX).join('\n'));
    for (const failure of failures) print(failureText(instrument, failure));
  }
}

/** An instrument that has not run yet; else, while there is time, the one that is furthest behind its share. */
function next(tallies: readonly Tally[], endMs: number): Tally | undefined {
  const unstarted = tallies.find(({ started }) => started === 0);
  if (unstarted !== undefined || performance.now() >= endMs) return unstarted;
  const share = ({ spentMs, running, instrument }: Tally): number =>
    (spentMs + running * BATCH_MS) / instrument.weight;
  return tallies
    .filter(({ failures }) => failures.length < FAILURES_MAX)
    .sort((a, b) => share(a) - share(b))[0];
}

function weightOf(tallies: readonly Tally[]): number {
  return tallies.reduce((sum, { instrument }) => sum + instrument.weight, 0);
}

function failureText({ name }: Instrument, { seeds, repeat }: Failure): string {
  return `FAIL ${name} seed ${seeds}\n  repeat it with: ${repeat}\n  write a named test with the fix`;
}

function summary(tallies: readonly Tally[], elapsedMs: number): string {
  const passed = tallies.reduce((sum, tally) => sum + tally.passed, 0);
  const failures = tallies.flatMap(({ instrument, failures }) =>
    failures.map((each) => failureText(instrument, each)),
  );
  return [
    `\nsoaked for ${(elapsedMs / 60_000).toFixed(1)} minutes`,
    ...failures,
    table(tallies),
    `${passed} passed, ${failures.length} failed`,
  ].join('\n');
}

function table(tallies: readonly Tally[]): string {
  const head = ['kind', 'minutes', 'runs', 'faults', 'safety failures', 'liveness failures'];
  const rows = tallies.map(({ instrument, spentMs, passed, faults, failures }) => [
    instrument.name,
    (spentMs / 60_000).toFixed(1),
    `${passed + failures.length}`,
    faults === 0 ? '-' : `${faults}`,
    ...(['safety', 'liveness'] as const).map(
      (kind) => `${failures.filter((each) => each.kind === kind).length}`,
    ),
  ]);
  const widths = head.map((_, i) => Math.max(...[head, ...rows].map((row) => row[i]!.length)));
  const align = (cell: string, i: number): string =>
    i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
  return [head, ...rows].map((row) => row.map(align).join('  ')).join('\n');
}
