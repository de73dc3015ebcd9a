/** The charts of requests and latency, for all operations or one, of CPU and memory, and the same values as a table. */
import { useState } from 'preact/hooks';
import type { Overview, Traffic } from '../../../../src/base/overview.ts';
import { formatLatency, formatRate } from '../../live/figures.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Chart, type Line } from './chart.tsx';
import { UsageCharts, usageColumns } from './usage-charts.tsx';
import { useChartEvents } from './use-chart-events.ts';

type Operation = keyof Traffic['series'];

const OPERATIONS: Readonly<Record<Operation, string>> = {
  all: 'All operations',
  get: 'Reads',
  set: 'Sets',
  delete: 'Deletes',
  atomic: 'Other writes',
};

/** A young cluster's history fills the chart sooner if the axis starts this short. */
const MINUTES_MIN = 2;

export function TrafficCard({ overview: { traffic } }: { overview: Overview }) {
  const [operation, setOperation] = useState<Operation>('all');
  const [isTable, setTable] = useState(false);
  const { startMs, stepMs, usage = [] } = traffic;
  const { requestsPerSecond, errorsPerSecond, p50Ms, p99Ms } = traffic.series[operation];
  // A point is drawn at the end of its step.
  const timesMs = requestsPerSecond.map((_, i) => startMs + (i + 1) * stepMs);
  const minutes = Math.max(MINUTES_MIN, Math.ceil((timesMs.length * stepMs) / 60_000));
  const endMs = timesMs.at(-1) ?? startMs;
  const fromMs = endMs - minutes * 60_000 + stepMs;
  const { events, omission: unmarked } = useChartEvents(fromMs);
  const shared = { timesMs, fromMs, toMs: endMs, events };
  const rates: Line[] = [
    { label: 'Requests', values: requestsPerSecond, color: '--accent', isFilled: true },
    { label: 'Errors', values: errorsPerSecond, color: '--bad', isDashed: true },
  ];
  const latencies: Line[] = [
    { label: 'p50', values: p50Ms, color: '--text-muted', isDashed: true },
    { label: 'p99', values: p99Ms, color: '--accent' },
  ];
  const isIdle = requestsPerSecond.every((rate) => rate === 0);
  const waiting = timesMs.length === 0 ? `The first values take ${stepMs / 1000} s` : undefined;
  const empty = waiting ?? (isIdle ? 'No requests in this period' : undefined);
  const columns: Column<number>[] = [
    { header: 'Time', cell: (i) => new Date(timesMs[i]!).toLocaleTimeString() },
    ...rates.map(({ label, values }) => ({
      header: `${label}/s`,
      isNumeric: true,
      cell: (i: number) => formatRate(values[i]),
    })),
    ...latencies.map(({ label, values }) => ({
      header: label,
      isNumeric: true,
      cell: (i: number) => formatLatency(values[i]),
    })),
    ...usageColumns(usage),
  ];
  const actions = (
    <>
      <select
        aria-label="Operation"
        value={operation}
        onChange={(event) => setOperation(event.currentTarget.value as Operation)}
      >
        {Object.entries(OPERATIONS).map(([value, label]) => (
          <option key={value} value={value}>
            {label}
          </option>
        ))}
      </select>
      <Button onClick={() => setTable(!isTable)}>{isTable ? 'Show charts' : 'Show table'}</Button>
    </>
  );
  return (
    <Card
      title="Traffic"
      note={`Last ${minutes} minutes in steps of ${stepMs / 1000} s`}
      actions={actions}
      isFlush={isTable}
      class="traffic"
    >
      {isTable ? (
        <Table
          label="Traffic"
          columns={columns}
          rows={timesMs.map((_, i) => i).reverse()}
          rowKey={(i) => timesMs[i]!}
        />
      ) : (
        <div class="columns">
          <Chart
            title="Requests per second"
            {...shared}
            lines={rates}
            format={formatRate}
            empty={empty}
            isTabStop
          />
          <Chart title="Latency" {...shared} lines={latencies} format={formatLatency} empty={empty} />
          <UsageCharts {...shared} usage={usage} empty={waiting} />
        </div>
      )}
      {!isTable && unmarked && <p class="muted small">{unmarked}</p>}
    </Card>
  );
}
