/** The members' CPU and memory, as charts and as columns. Each step shows its worst member, so any number of members fit. */
import type { UsagePoint } from '../../../../src/base/overview.ts';
import { formatBytes } from '../../format.ts';
import { formatRate, NO_VALUE } from '../../live/figures.ts';
import type { Column } from '../../ui/table.tsx';
import { Chart, type Line, type SharedChartProps } from './chart.tsx';

type Points = readonly (UsagePoint | null)[];

/** From 1 MiB to 1 TiB. */
const BYTE_STEPS = Array.from({ length: 21 }, (_, i) => 2 ** (20 + i));

export function UsageCharts({ usage, ...shared }: SharedChartProps & { usage: Points }) {
  const each = <T,>(read: (point: UsagePoint) => T) => usage.map((point) => point && read(point));
  const cpu: Line[] = [
    { label: 'Mean', values: each(({ meanCpu }) => meanCpu * 100), color: '--text-muted', isDashed: true },
    {
      label: 'Busiest',
      values: each(({ busiest }) => busiest.cpu * 100),
      members: each(({ busiest }) => busiest.name),
      color: '--accent',
    },
  ];
  const used: Line = {
    label: 'Fullest',
    values: each(({ fullest }) => fullest.usedBytes),
    members: each(({ fullest }) => fullest.name),
    color: '--accent',
    isFilled: true,
  };
  const limit: Line = {
    label: 'Limit',
    values: each(({ fullest }) => fullest.limitBytes || null),
    color: '--bad',
    isDashed: true,
  };
  return (
    <>
      <Chart title="CPU, of one core" {...shared} lines={cpu} format={formatPercent} />
      <Chart title="Memory" {...shared} lines={[used, limit]} format={formatSize} valueSteps={BYTE_STEPS} />
    </>
  );
}

/** The rows of the table are indexes of steps. */
export function usageColumns(usage: Points): Column<number>[] {
  const column = (header: string, text: (point: UsagePoint) => string): Column<number> => ({
    header,
    isNumeric: true,
    cell: (i) => (usage[i] ? text(usage[i]) : NO_VALUE),
  });
  return [
    column('Mean CPU', ({ meanCpu }) => formatPercent(meanCpu * 100)),
    column('Busiest CPU', ({ busiest: { name, cpu } }) => `${formatPercent(cpu * 100)} (${name})`),
    column('Fullest memory', ({ fullest: { name, usedBytes, limitBytes } }) => {
      const limit = limitBytes > 0 ? ` of ${formatSize(limitBytes)}` : '';
      return `${formatSize(usedBytes)}${limit} (${name})`;
    }),
  ];
}

function formatPercent(percent: number | null | undefined): string {
  return typeof percent === 'number' ? `${formatRate(percent)} %` : NO_VALUE;
}

/** Short enough for the axis: `512 MiB`, `1.5 GiB`. */
function formatSize(bytes: number | null | undefined): string {
  return typeof bytes === 'number' ? formatBytes(bytes).replace('.0 ', ' ') : NO_VALUE;
}
