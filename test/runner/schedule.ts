/**
 * Decides which test files share a process, and when each process starts.
 *
 * Real-time tests wait for much of their time, but fail if they starve. They start only while their recorded demand fits the cores.
 * All other tests are CPU-bound, and no delay can fail them. Each takes one core.
 */
import type { Form } from '../support/long.ts';
import type { Cost } from './durations.ts';
import type { TestFile } from './test-files.ts';

/** A test file in one form. */
export interface Job extends TestFile {
  readonly form: Form;
  readonly cost: Cost;
}

/** The files of one process. */
export interface Batch {
  readonly files: readonly Job[];
  readonly isRealTime: boolean;
  readonly expectedMs: number;
  /** The cores that it is expected to keep busy. */
  readonly demand: number;
}

/** Loading and warming up the product takes longer than most files, so they share a process for up to this long. */
const BATCH_MS_MAX = 30_000;
/** Even a test that mostly waits has bursts, such as the start of a cluster. */
const DEMAND_MIN = 0.4;
/** Of the machine that the costs and budgets are meant for. */
const REFERENCE_CORES = 2;

/** @returns the longest batch first. */
export function planBatches(files: readonly Job[]): Batch[] {
  const groups: Job[][] = [];
  const open = new Map<string, Job[]>();
  for (const file of files) {
    const key = `${file.form} ${sharingKey(file)}`;
    const group = open.get(key);
    if (group !== undefined && batchOf([...group, file]).expectedMs <= BATCH_MS_MAX) group.push(file);
    else {
      groups.push([file]);
      if (batchOf([file]).expectedMs < BATCH_MS_MAX) open.set(key, groups.at(-1)!);
    }
  }
  return groups.map(batchOf).sort((a, b) => b.expectedMs - a.expectedMs);
}

/** Starts each batch, in order, as soon as its demand fits beside the running ones. A batch that can never fit runs by itself. */
export async function runWithin(
  cores: number,
  batches: readonly Batch[],
  run: (batch: Batch) => Promise<void>,
): Promise<void> {
  const waiting = new Set(batches);
  const running = new Map<Batch, Promise<unknown>>();
  while (waiting.size + running.size > 0) {
    for (const batch of waiting) {
      const demand = [...running.keys()].reduce((sum, { demand }) => sum + demand, batch.demand);
      if (running.size > 0 && demand > cores) continue;
      waiting.delete(batch);
      running.set(
        batch,
        run(batch).then(() => running.delete(batch)),
      );
    }
    await Promise.race(running.values());
  }
}

/** The time that the scheduler reserves for a job, summed over the cores. */
export function occupancyMs(job: Job): number {
  const { expectedMs, demand } = batchOf([job]);
  return expectedMs * Math.min(demand, REFERENCE_CORES);
}

/** Files with the same key may share a process. */
function sharingKey({ name, isRealTime, hasOwnProcess, runsAlone }: TestFile): string {
  if (hasOwnProcess || runsAlone) return name;
  if (!isRealTime) return '';
  // The servers that a file starts at its top level run until the process ends.
  return /\.(long|full)$/.test(name) ? name : name.split('/')[0]!;
}

function batchOf(files: readonly Job[]): Batch {
  const { isRealTime, runsAlone } = files[0]!;
  const cpuMs = files.reduce((sum, { cost }) => sum + cost.cpuMs, 0);
  if (!isRealTime) return { files, isRealTime, expectedMs: cpuMs, demand: 1 };
  const wallMs = files.reduce((sum, { cost }) => sum + cost.wallMs, 0);
  const demand = runsAlone ? Number.POSITIVE_INFINITY : Math.min(1, Math.max(DEMAND_MIN, cpuMs / wallMs));
  return { files, isRealTime, expectedMs: wallMs, demand };
}
