/** The Prometheus text format, version 0.0.4: https://prometheus.io/docs/instrumenting/exposition_formats/ */
import { Histogram } from '../../../base/histogram.ts';
import { type Metric, type MetricSource, MILLISECONDS, type Sample } from './metric.ts';

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** The range of exported histogram buckets. Shorter durations are of no interest, and no request may take longer. */
const BOUND_MS_MIN = 0.06;
const BOUND_MS_MAX = 10_000;
/** The bucket bounds in seconds, formatted once, because formatting them would dominate the cost of a scrape. */
const BOUNDS = new Histogram()
  .cumulative(BOUND_MS_MIN, BOUND_MS_MAX)
  .map(([boundMs]) => String(boundMs / MILLISECONDS));
/** Standard process metrics have no `quoral_` prefix. */
const PROCESS_METRIC = /^process_/;

export function fullName({ name }: Pick<Metric, 'name'>): string {
  return PROCESS_METRIC.test(name) ? name : `quoral_${name}`;
}

/** Metrics without a current value are omitted. */
export function exposition(metrics: readonly Metric[], source: MetricSource): string {
  let text = '';
  for (const metric of metrics) {
    const read = metric.read(source);
    if (read === undefined) continue;
    const samples: readonly Sample[] = Array.isArray(read)
      ? read
      : [{ labels: {}, value: read as Sample['value'] }];
    if (samples.length === 0) continue;
    const name = fullName(metric);
    text += `# HELP ${name} ${metric.help}\n# TYPE ${name} ${metric.type}\n`;
    for (const { labels, value } of samples) {
      const pairs = Object.entries(labels).map(([label, of]) => `${label}="${escaped(of)}"`);
      text +=
        value instanceof Histogram
          ? histogramText(name, pairs, value, metric.isCoarse === true ? 4 : 1)
          : line(name, pairs, value);
    }
  }
  return text;
}

/** @param step export only every `step`-th bucket. */
function histogramText(name: string, labels: readonly string[], histogram: Histogram, step: number): string {
  const { count, sumMs } = histogram;
  const start = `${name}_bucket{${[...labels, 'le="'].join(',')}`;
  let text = '';
  const rows = histogram.cumulative(BOUND_MS_MIN, BOUND_MS_MAX);
  for (let i = 0; i < rows.length; i += step) {
    text += `${start}${BOUNDS[i]}"} ${rows[i]![1]}\n`;
  }
  text += `${start}+Inf"} ${count}\n`;
  return `${text}${line(`${name}_sum`, labels, sumMs / MILLISECONDS)}${line(`${name}_count`, labels, count)}`;
}

function line(name: string, labels: readonly string[], value: number): string {
  return `${name}${labels.length === 0 ? '' : `{${labels.join(',')}}`} ${value}\n`;
}

function escaped(value: string): string {
  if (!/["\\\n]/.test(value)) return value;
  return value.replace(/["\\]/g, '\\$&').replace(/\n/g, '\\n');
}
