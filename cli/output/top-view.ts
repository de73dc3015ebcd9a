/** Renders `kvcli top`: one line per member, and a total. */
import { formatCount } from '../../src/base/quantity.ts';
import { reportedCondition } from '../../src/monitoring/member-condition.ts';
import { bytes, count, type NodeReport, UNKNOWN } from '../../src/monitoring/status-fields.ts';
import type { Output } from './output.ts';
import { stateCell } from './state-cell.ts';
import { renderTable, styleOf } from './table.ts';

/** Per-second rates. */
export interface MemberRates {
  readonly reads: number;
  readonly writes: number;
  readonly failures: number;
  /** CPU use, where 1 is one fully used core. */
  readonly cpu: number;
}

export interface TopRow {
  readonly report: NodeReport;
  readonly rates: MemberRates | undefined;
}

const COLUMNS = [
  { title: 'NAME' },
  { title: 'STATE' },
  { title: 'READS/S', align: 'right' },
  { title: 'WRITES/S', align: 'right' },
  { title: 'FAILURES/S', align: 'right' },
  { title: 'CLIENTS', align: 'right', dropOrder: 1 },
  { title: 'CPU', align: 'right' },
  { title: 'MEMORY', align: 'right' },
] as const;

export function renderTop(rows: readonly TopRow[], output: Output): string {
  const { colour } = output;
  const reports = rows.map(({ report }) => report);
  const cells = rows.map(({ report, rates }) => {
    const { name, status } = report;
    const state = stateCell(reportedCondition(report, reports), colour);
    if (status === undefined) return [name, state, ...Array(6).fill(UNKNOWN)];
    const { clients } = status.connections ?? {};
    const memory = bytes(status.memory?.rssBytes);
    return [name, state, ...rateCells(rates), count(clients), cpuCell(rates), memory];
  });
  const known = rows.flatMap(({ rates }) => rates ?? []);
  const sum = (name: keyof MemberRates) => known.reduce((total, rates) => total + rates[name], 0);
  const all =
    known.length === 0
      ? undefined
      : { reads: sum('reads'), writes: sum('writes'), failures: sum('failures'), cpu: sum('cpu') };
  const total = [colour.bold('all'), '', ...rateCells(all), '', cpuCell(all), ''];
  return renderTable(COLUMNS, [...cells, total], styleOf(output));
}

function rateCells(rates: MemberRates | undefined): string[] {
  if (rates === undefined) return [UNKNOWN, UNKNOWN, UNKNOWN];
  return [rates.reads, rates.writes, rates.failures].map(formatCount);
}

function cpuCell(rates: MemberRates | undefined): string {
  return rates === undefined ? UNKNOWN : `${Math.round(rates.cpu * 100)} %`;
}
