/** The recorded cost of each test file, in the short and the long form. `npm test -- --record` updates it. The full form is scheduled as the long one is. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inFull, inLong } from '../support/long.js';
import { projectRoot } from '../support/project-root.js';

export interface Cost {
  /** Including the processes that the file starts. */
  readonly cpuMs: number;
  readonly wallMs: number;
}

/** The cost of a file that the table lacks. Cheaper files are not recorded. */
export const DEFAULT_COST: Cost = { cpuMs: 300, wallMs: 300 };
/** The runner reports a file that takes more CPU time. */
export const BUDGET_CPU_MS = inFull(600_000, inLong(120_000, 8000));

const PATH = join(projectRoot(), `test/runner/durations-${inLong('long', 'short')}.tsv`);
const HEADER = 'file\tCPU seconds\twall seconds\n';

export function readDurations(): Map<string, Cost> {
  const rows = readFileSync(PATH, 'utf8').matchAll(/^(.+)\t([\d.]+)\t([\d.]+)/gm);
  return new Map(
    [...rows].map(([, name, cpu, wall]) => [
      name!,
      { cpuMs: Number(cpu) * 1000, wallMs: Number(wall) * 1000 },
    ]),
  );
}

export function writeDurations(costs: Iterable<readonly [name: string, cost: Cost]>): void {
  const rows = [...costs]
    .filter(([, { wallMs }]) => wallMs > DEFAULT_COST.wallMs)
    .map(([name, { cpuMs, wallMs }]) => `${name}\t${seconds(cpuMs)}\t${seconds(wallMs)}\n`);
  writeFileSync(PATH, HEADER + rows.sort().join(''));
}

export function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
