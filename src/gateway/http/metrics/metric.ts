/** What a node can be measured by. Nothing is kept for it: each is read where it stands, when somebody asks. */

import type { Histogram } from '../../../base/histogram.js';
import type { Usage } from '../../../ports/usage.js';
import type { Monitor } from '../../../service/cluster.js';
import type { Body } from '../../../wire/body.js';
import type { GatewayHost } from '../../host.js';

export interface Metric {
  /** Without the `quoral_` in front, unless it is one of the usual names of processes. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  /** What tells its values apart; absent: it has one only. */
  readonly labels?: readonly string[];
  readonly help: string;
  /** A histogram with one bound for each power of two, instead of four: there is one for each of many things. */
  readonly isCoarse?: true;
  /** Undefined: it is not known now, or there is nothing to measure. */
  readonly read: (source: MetricSource) => Sample['value'] | readonly Sample[] | undefined;
}

/** One of several values of a metric, told apart by their labels. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | Histogram;
}

/** A node, as one scrape finds it. */
export interface MetricSource {
  readonly host: GatewayHost;
  readonly monitor: Monitor;
  readonly status: Body;
  readonly gauges: Readonly<Record<string, number>>;
  /** Of the process. Asked once: the system takes its time. */
  readonly usage: Usage;
  /** Over HTTP, by status. */
  readonly answers: ReadonlyMap<number, number>;
  /** Undefined: not known, or nothing is kept on a disk. */
  readonly diskFreeBytes: number | undefined;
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

/** In seconds, as all times of metrics are. */
export function seconds(milliseconds: number | undefined): number | undefined {
  return milliseconds === undefined ? undefined : milliseconds / MILLISECONDS;
}
