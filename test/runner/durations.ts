/** Reads and writes `durations.tsv`: for each test file, the suites that run it and its recorded cost in each form. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Form } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';

export interface Cost {
  /** Including the processes that the file starts. */
  readonly cpuMs: number;
  readonly wallMs: number;
}

export interface Row {
  /** `npm test` runs the file's short form. */
  readonly isQuick: boolean;
  /** The form that the gate runs after `npm test`. */
  readonly gate: 'short' | 'long' | undefined;
  readonly short: Cost | undefined;
  readonly long: Cost | undefined;
}

/** By the file's path below `test/`, without `.test.ts`. */
export type Durations = ReadonlyMap<string, Row>;

export const EMPTY_ROW: Row = { isQuick: false, gate: undefined, short: undefined, long: undefined };
export const DURATIONS_PATH = 'test/runner/durations.tsv';
const HEADER = 'file\tquick\tgate\tshort CPU s\tshort wall s\tlong CPU s\tlong wall s';
const COST = String.raw`(?:(\d+(?:\.\d+)?)\s+(\d+(?:\.\d+)?)|-\s+-)`;
const ROW = new RegExp(String.raw`^(\S+)\s+(short|-)\s+(short|long|-)\s+${COST}\s+${COST}$`);

/** The full form shares the columns of the long form: it records only the files that no other form runs. */
export function columnOf(form: Form): 'short' | 'long' {
  return form === 'short' ? 'short' : 'long';
}

export function readDurations(): Durations {
  return parseDurations(readFileSync(join(projectRoot(), DURATIONS_PATH), 'utf8'));
}

export function writeDurations(durations: Durations): void {
  writeFileSync(join(projectRoot(), DURATIONS_PATH), formatDurations(durations));
}

/** @throws Error for a malformed or repeated row, so that a typo cannot drop a file from a suite. */
export function parseDurations(text: string): Durations {
  const rows = new Map<string, Row>();
  for (const [index, line] of text.split('\n').entries()) {
    if (index === 0 || line.trim() === '') continue;
    const where = `${DURATIONS_PATH}:${index + 1}`;
    const [, name, quick, gate, ...times] = ROW.exec(line.trim()) ?? [];
    if (name === undefined)
      throw new Error(`${where}: expected a file, "short" or "-", "short", "long" or "-", and four times`);
    if (rows.has(name)) throw new Error(`${where}: ${name} has a row already`);
    rows.set(name, {
      isQuick: quick === 'short',
      gate: gate === 'short' || gate === 'long' ? gate : undefined,
      short: parseCost(times[0], times[1]),
      long: parseCost(times[2], times[3]),
    });
  }
  return rows;
}

export function formatDurations(durations: Durations): string {
  const lines = [...durations].map(([name, { isQuick, gate, short, long }]) =>
    [name, isQuick ? 'short' : '-', gate ?? '-', formatCost(short), formatCost(long)].join('\t'),
  );
  return `${[HEADER, ...lines.sort()].join('\n')}\n`;
}

export function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function parseCost(cpu: string | undefined, wall: string | undefined): Cost | undefined {
  if (cpu === undefined) return undefined;
  return { cpuMs: Math.round(Number(cpu) * 1000), wallMs: Math.round(Number(wall) * 1000) };
}

/** Rounds up, so that no file is free. */
function formatCost(cost: Cost | undefined): string {
  if (cost === undefined) return '-\t-';
  return [cost.cpuMs, cost.wallMs].map((ms) => (Math.max(1, Math.ceil(ms / 10)) / 100).toFixed(2)).join('\t');
}
