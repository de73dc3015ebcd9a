/** Puts a saved result beside a new one. Runs are matched by name. */
import { messageOf } from '../../../src/base/errors.ts';
import { usageError } from '../../harness/options.ts';
import { errorCount } from '../../harness/statistics.ts';
import { RESULT_FORMAT } from '../../harness/suite.ts';
import { duration, grouped, textTable } from '../../harness/table.ts';
import type { BenchResult, RunResult, RunSettings } from './result.ts';

interface Metric {
  readonly name: string;
  readonly of: (run: RunResult) => number | undefined;
  readonly format: (value: number) => string;
  /** Omitted if neither run has it. */
  readonly isOptional?: boolean;
}

const METRICS: readonly Metric[] = [
  { name: 'ops/s', of: (run) => run.operationsPerSecond, format: grouped },
  { name: 'p50', of: (run) => run.latencyUs.p50, format: duration },
  { name: 'p95', of: (run) => run.latencyUs.p95, format: duration },
  { name: 'p99', of: (run) => run.latencyUs.p99, format: duration },
  { name: 'p99.9', of: (run) => run.latencyUs.p99_9, format: duration },
  { name: 'max', of: (run) => run.latencyUs.max, format: duration },
  { name: 'server µs/op', of: (run) => run.serverCpu?.us, format: (us) => us.toFixed(1) },
  {
    name: 'rounds/op',
    of: (run) => run.rounds ?? undefined,
    format: (rounds) => rounds.toFixed(2),
    isOptional: true,
  },
  { name: 'memory MiB', of: rssMebibytes, format: grouped },
  { name: 'errors', of: (run) => errorCount(run.errors), format: grouped },
];

/** @throws KvError `BAD_REQUEST` when the text is not a result that `--json` of this version saved. */
export function parseResult(text: string, name: string): BenchResult {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw usageError(`${name} is not JSON: ${messageOf(error)}`, error);
  }
  const result = value as Partial<BenchResult> | null;
  if (result?.format !== RESULT_FORMAT || !Array.isArray(result.runs) || result.environment === undefined) {
    throw usageError(`${name} is not a result saved by --json in this version`);
  }
  return result as BenchResult;
}

export function formatComparison(before: BenchResult, now: BenchResult): string[] {
  const lines = [`compared with ${before.environment.date} (node ${before.environment.node})`];
  for (const run of now.runs) {
    const earlier = before.runs.find((candidate) => candidate.name === run.name);
    lines.push('', ...(earlier ? compareRuns(earlier, run) : [`${run.name}: not in the earlier result`]));
  }
  return lines;
}

function compareRuns(before: RunResult, now: RunResult): string[] {
  const metrics = METRICS.filter(
    ({ isOptional, of }) => !isOptional || (of(before) ?? of(now)) !== undefined,
  );
  const rows = metrics.map(({ name, of, format }) => {
    const [a, b] = [of(before), of(now)];
    const show = (value: number | undefined) => (value === undefined ? 'unknown' : format(value));
    return [`  ${name}`, show(a), show(b), ratio(a, b)];
  });
  return [
    ...textTable([[now.name, 'before', 'now', 'ratio'], ...rows]),
    ...differences(before, now).map((difference) => `  ! ${difference}`),
  ];
}

/** now / before; empty if that is undefined. */
function ratio(before: number | undefined, now: number | undefined): string {
  if (before === undefined || now === undefined || before === 0) return '';
  return `${(now / before).toFixed(2)}×`;
}

/** Settings that make the two runs measure different things. */
function differences(before: RunResult, now: RunResult): string[] {
  const lines: string[] = [];
  const settings: (keyof RunSettings)[] = ['keys', 'distribution', 'valueBytes', 'durationS', 'r', 'w'];
  for (const name of settings) {
    const [a, b] = [before.settings[name], now.settings[name]];
    if (a !== b) lines.push(`${name} changed from ${a} to ${b}`);
  }
  if (before.cluster.nodes !== now.cluster.nodes) {
    lines.push(`nodes changed from ${before.cluster.nodes} to ${now.cluster.nodes}`);
  }
  return lines;
}

function rssMebibytes(run: RunResult): number | undefined {
  let bytes = 0;
  for (const { rssBytes } of run.nodes) {
    if (rssBytes === null) return undefined;
    bytes += rssBytes;
  }
  return bytes / 2 ** 20;
}
