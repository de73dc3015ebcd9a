/** A line chart over time, with marks for the cluster's events. Its legend shows the last values, or those under the pointer. */
import 'uplot/dist/uPlot.min.css';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { ClusterEvent } from '../../../../src/base/cluster-event.ts';
import { resolveColor, useTheme } from '../../shell/theme.ts';
import { EventMarks } from './event-marks.tsx';

export interface Line {
  readonly label: string;
  /** One per time. Null leaves a gap. */
  readonly values: readonly (number | null)[];
  /** The member that each value belongs to. */
  readonly members?: readonly (string | null)[];
  /** A colour token. */
  readonly color: string;
  readonly isDashed?: boolean;
  readonly isFilled?: boolean;
}

/** The properties that the charts of one card have in common. */
export interface SharedChartProps {
  readonly timesMs: readonly number[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly events: readonly ClusterEvent[];
  /** Shown over a chart that has nothing to draw. */
  readonly empty: string | undefined;
}

interface ChartProps extends SharedChartProps {
  readonly title: string;
  /** Only their values may change. */
  readonly lines: readonly Line[];
  readonly format: (value: number | null | undefined) => string;
  /** The distances that the lines of the grid may have. Decimal by default. */
  readonly valueSteps?: number[];
  /** The Tab key visits this chart's marks. */
  readonly isTabStop?: boolean;
}

const HEIGHT = 160;
/** In pixels: the space around the plot, for the labels of the axes. */
const MARGIN = { top: 8, right: 40, bottom: 26, left: 60 };
const TICK_SECONDS = [30, 60, 120, 300, 600];
/** Without steps such as 0.25, which the labels would round. */
const VALUE_STEPS = [0.1, 1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].flatMap((unit) => [unit, 2 * unit, 5 * unit]);

export function Chart(props: ChartProps) {
  const { title, timesMs, fromMs, toMs, events, lines, format, empty, isTabStop = false } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<number>();
  const [width, setWidth] = useState(0);
  const theme = useTheme();
  useLayoutEffect(() => {
    const element = box.current!;
    const created = new uPlot(optionsOf(props, element, setPointed), [[], ...lines.map(() => [])], element);
    plot.current = created;
    const observer = new ResizeObserver(() => {
      created.setSize({ width: element.clientWidth, height: HEIGHT });
      setWidth(element.clientWidth);
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme]);
  // An event arrives every second, but the values change only with each step.
  useLayoutEffect(() => {
    const chart = plot.current!;
    chart.batch(() => {
      chart.setData([timesMs.map((ms) => ms / 1000), ...lines.map(({ values }) => [...values])]);
      chart.setScale('x', { min: fromMs / 1000, max: toMs / 1000 });
    });
  }, [theme, toMs, lines.map(({ values }) => values).join()]);
  const index = Math.min(pointed ?? Number.POSITIVE_INFINITY, timesMs.length - 1);
  const summary = lines.map(({ label, values }) => {
    const known = values.filter((value) => value !== null);
    return known.length === 0
      ? `${label}: none`
      : `${label} from ${format(Math.min(...known))} to ${format(Math.max(...known))}`;
  });
  return (
    <figure class="chart">
      <figcaption class="row small">
        <h3>{title}</h3>
        {pointed !== undefined && index >= 0 && (
          <span class="muted">{new Date(timesMs[index]!).toLocaleTimeString()}</span>
        )}
        {lines.map(({ label, values, members, color, isDashed }) => (
          <span key={label} class="chart-key">
            <i style={{ borderColor: `var(${color})`, borderTopStyle: isDashed ? 'dashed' : 'solid' }} />
            <span class="muted">{label}</span> {format(values[index])}
            {members?.[index] && ` (${members[index]})`}
          </span>
        ))}
      </figcaption>
      <EventMarks
        events={width === 0 ? [] : events}
        axis={{ fromMs, toMs, width: width - MARGIN.left - MARGIN.right }}
        left={MARGIN.left}
        height={HEIGHT - MARGIN.bottom}
        isTabStop={isTabStop}
      >
        <div ref={box} class="chart-plot" role="img" aria-label={summary.join('; ')} />
        {empty && <p class="chart-empty muted">{empty}</p>}
      </EventMarks>
    </figure>
  );
}

function optionsOf(
  { lines, format, valueSteps = VALUE_STEPS }: ChartProps,
  element: HTMLElement,
  onPoint: (index: number | undefined) => void,
): uPlot.Options {
  const axis = {
    stroke: resolveColor('--text-muted'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [MARGIN.top, MARGIN.right, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, bind: { dblclick: () => null } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
    scales: { y: { range: (_, __, max) => [0, Math.max(1, max * 1.15)] } },
    axes: [
      {
        ...axis,
        size: MARGIN.bottom,
        gap: 8,
        space: 80,
        incrs: TICK_SECONDS,
        grid: { show: false },
        values: (_, ticks, __, ___, step) => ticks.map((tick) => timeOfDay(tick, step < 60)),
      },
      {
        ...axis,
        size: MARGIN.left,
        space: 32,
        incrs: valueSteps,
        grid: { stroke: resolveColor('--border'), width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...lines.map(({ color, isDashed, isFilled }): uPlot.Series => {
        const stroke = resolveColor(color);
        return {
          stroke,
          width: 1.5,
          ...(isDashed && { dash: [4 * devicePixelRatio, 3 * devicePixelRatio] }),
          ...(isFilled && { fill: stroke.replace(')', ', 0.1)') }),
          points: { show: false, size: 5, fill: stroke, filter: isolatedPoints },
        };
      }),
    ],
  };
}

/** A value without neighbours has no line, so it needs a dot. */
function isolatedPoints({ data }: uPlot, series: number): number[] {
  const values = data[series] as (number | null)[];
  const has = (i: number): boolean => typeof values[i] === 'number';
  return values.flatMap((_, i) => (has(i) && !has(i - 1) && !has(i + 1) ? [i] : []));
}

function timeOfDay(seconds: number, hasSeconds: boolean): string {
  return new Date(seconds * 1000).toLocaleTimeString([], { timeStyle: hasSeconds ? 'medium' : 'short' });
}
