/** The samples of an outage, its report, and what makes it a failure. */
import { type Column, grouped, table } from '../../harness/table.ts';
import { lateGrowth } from '../steady/samples.ts';
import type { Findings } from './witnesses.ts';

/** In a shorter outage, the growth before the excusal and the first merges would reach into the thirds that are compared. */
export const LEVEL_AFTER_S = 900;
export const GROWTH_MAX = 1.25;

/** Describes the two nodes that stay up. A size is that of the larger one. */
export interface Sample {
  /** Totals since the load began. */
  readonly seconds: number;
  readonly keys: number;
  readonly failed: number;
  readonly collected: number;
  readonly slowestMs: number;
  /** What `--max-memory` limits. */
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly entries: number;
  readonly tombstones: number;
  readonly hints: number;
  /** The excusal and each step of the return raise it. */
  readonly epoch: number;
}

export interface OutageResult {
  readonly down: readonly Sample[];
  readonly returning: readonly Sample[];
  /** Failed writes by code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly returnS: number;
  /** Why the cluster has not settled after the restart; null if it has. */
  readonly returnProblem: string | null;
  readonly checks: readonly (Findings & { readonly r: number })[];
}

const HEADINGS: Readonly<Record<keyof Sample, string>> = {
  seconds: 'seconds',
  keys: 'keys',
  failed: 'failed',
  slowestMs: 'slowest ms',
  memoryMib: 'memory MiB',
  diskMib: 'disk MiB',
  entries: 'entries',
  tombstones: 'tombstones',
  collected: 'collected',
  hints: 'hints',
  epoch: 'epoch',
};
const COLUMNS = Object.entries(HEADINGS).map(
  ([field, heading]): Column<Sample> => [heading, (row) => grouped(row[field as keyof Sample])],
);

export function progressLine(sample: Sample): string {
  return COLUMNS.map(([heading, cell]) => `${heading} ${cell(sample)}`).join('; ');
}

/** Empty if the outage was too short to tell. */
function growthOf(down: readonly Sample[]): [resource: string, growth: number][] {
  const [memory, disk] = [lateGrowth(down, 'memoryMib'), lateGrowth(down, 'diskMib')];
  if (memory === null || disk === null || down.at(-1)!.seconds < LEVEL_AFTER_S) return [];
  return Object.entries({ memory, disk });
}

export function problemsOf({ down, errors, returnProblem, checks }: OutageResult): string[] {
  const problems = Object.entries(errors).map(
    ([code, count]) => `${grouped(count)} writes failed with ${code}`,
  );
  for (const [resource, growth] of growthOf(down))
    if (growth > GROWTH_MAX) problems.push(`${resource} use did not level off`);
  if (returnProblem !== null) problems.push(`the node did not return: ${returnProblem}`);
  for (const { r, deletedBack, lastingLost, unread } of checks) {
    if (deletedBack > 0) problems.push(`R=${r}: ${grouped(deletedBack)} deleted keys are back`);
    if (lastingLost > 0) problems.push(`R=${r}: ${grouped(lastingLost)} lasting keys are lost`);
    if (unread > 0) problems.push(`R=${r}: ${grouped(unread)} reads failed`);
  }
  return problems;
}

export function outageReport(result: OutageResult): string[] {
  const { down, returning, returnS, returnProblem } = result;
  const { keys, seconds } = down.at(-1)!;
  const growth = growthOf(down).map(([resource, ratio]) => `${resource} ${ratio.toFixed(2)}`);
  const problems = problemsOf(result).map((problem) => `! ${problem}`);
  return [
    ...table(
      [...down, ...returning],
      [['node', (row) => (down.includes(row) ? 'down' : 'restarted')], ...COLUMNS],
    ),
    '',
    `The outage lasted ${grouped(seconds)} s, at ${grouped(keys / seconds)} keys a second.`,
    growth.length === 0
      ? 'It was too short to tell whether memory and disk level off.'
      : `Peak of its last third, relative to the middle third: ${growth.join(', ')}.`,
    ...(returnProblem === null ? [`The node returned in ${returnS.toFixed(1)} s.`] : []),
    ...result.checks.map(
      ({ r, deletedBack, lastingLost }) =>
        `With R=${r}, deleted keys back: ${deletedBack}; lasting keys lost: ${lastingLost}.`,
    ),
    ...problems,
  ];
}
