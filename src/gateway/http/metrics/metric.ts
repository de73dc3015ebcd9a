/**
 * The definition of a metric. Metrics keep no state of their own: each reads its value from the node at scrape time.
 */

import type { CounterTable, MetricInfo } from '../../../base/counters.ts';
import type { Histogram } from '../../../base/histogram.ts';
import type { NodeStatus } from '../../../base/node-status.ts';
import type { Usage } from '../../../ports/usage.ts';
import type { Monitor } from '../../../service/cluster/monitor.ts';
import type { GatewayHost } from '../../host.ts';

export interface Metric extends MetricInfo {
  /** Label names; absent for a metric with a single value. */
  readonly labels?: readonly string[];
  /** Export one bucket per power of two instead of four, for histograms with many series. */
  readonly isCoarse?: true;
  /** Returns undefined if the value is unknown or does not apply. */
  readonly read: (source: MetricSource) => Sample['value'] | readonly Sample[] | undefined;
}

/** One labelled series of a metric. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | Histogram;
}

/** The node's state, collected once per scrape. */
export interface MetricSource {
  readonly host: GatewayHost;
  readonly monitor: Monitor;
  readonly status: NodeStatus;
  readonly gauges: Readonly<Record<string, number>>;
  /** The process's resource usage. Read once, because the system calls are slow. */
  readonly usage: Usage;
  /** HTTP response counts by status code. */
  readonly responses: ReadonlyMap<number, number>;
}

/** The metrics of a table in `base/counters.ts`. */
export function counterMetrics<Name extends string>(
  table: CounterTable<Name>,
  countersOf: (source: MetricSource) => Readonly<Record<NoInfer<Name>, number>>,
): Metric[] {
  return (Object.keys(table) as Name[]).flatMap((field): Metric[] => {
    const info: MetricInfo | null = table[field];
    return info === null ? [] : [{ ...info, read: (source) => countersOf(source)[field] }];
  });
}

/** A sample for each field, with the field's name as the value of the label. */
export function samplesBy(
  label: string,
  values: Readonly<Record<string, number | undefined>>,
): readonly Sample[] {
  return samplesOf(
    Object.keys(values),
    (name) => ({ [label]: name }),
    (name) => values[name],
  );
}

/** A sample for each item that has a value. */
export function samplesOf<T>(
  items: readonly T[],
  labels: (item: T) => Readonly<Record<string, string>>,
  value: (item: T) => number | Histogram | undefined,
): readonly Sample[] {
  return items.flatMap((item) => {
    const one = value(item);
    return one === undefined ? [] : [{ labels: labels(item), value: one }];
  });
}

export const MILLISECONDS = 1000;

/** Metrics report all times in seconds. */
export function seconds(milliseconds: number | null | undefined): number | undefined {
  return typeof milliseconds === 'number' ? milliseconds / MILLISECONDS : undefined;
}
