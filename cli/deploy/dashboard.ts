/** The Grafana dashboard. Tests check its queries against the table of metrics. */
import { restrict } from './promql.ts';

export interface GrafanaOptions {
  /** The job that is selected at first. */
  readonly job: string;
}

/** `unit` is the id of a Grafana unit, and `legend` names a series by its labels. */
type Panel = readonly [title: string, unit: string, expression: string, legend?: string];

const NODE = '{{instance}}';

function rate(counter: string): string {
  return `rate(${counter}[$__rate_interval])`;
}

function quantile(share: number, histogram: string, label: string): string {
  return `histogram_quantile(${share}, sum by (le, ${label}) (${rate(`${histogram}_bucket`)}))`;
}

/** Single figures, in the first row. */
const SUMMARY: readonly Panel[] = [
  ['Every key has a quorum', 'bool_yes_no', 'min(quoral_cluster_available)'],
  ['Nodes serving', 'none', 'sum(quoral_node_state{state="serving"})'],
  ['Nodes not responding', 'none', 'sum(1 - up)'],
  ['Keys (estimate)', 'short', 'avg(quoral_keys_estimate)'],
  ['Age of the last backup', 's', 'time() - max(quoral_backup_last_success_timestamp_seconds)'],
  ['Age of the last recoverable moment', 's', 'time() - max(quoral_backup_last_moment_timestamp_seconds)'],
  ['Nearest certificate expiry', 's', 'min(quoral_tls_certificate_expiry_time_seconds) - time()'],
];

const SECTIONS: Readonly<Record<string, readonly Panel[]>> = {
  Requests: [
    ['Client requests', 'reqps', `sum by (op) (${rate('quoral_client_requests_total')})`, '{{op}}'],
    ['Latency, p50', 's', quantile(0.5, 'quoral_request_duration_seconds', 'op'), '{{op}}'],
    ['Latency, p99', 's', quantile(0.99, 'quoral_request_duration_seconds', 'op'), '{{op}}'],
    ['Errors', 'reqps', `sum by (code) (${rate('quoral_errors_total')})`, '{{code}}'],
    [
      'Writes with an indeterminate outcome',
      'reqps',
      `sum by (instance) (${rate('quoral_errors_total{definite="false"}')})`,
      NODE,
    ],
    ['Access denied', 'reqps', `sum by (reason) (${rate('quoral_access_denied_total')})`, '{{reason}}'],
  ],
  Replication: [
    ['Replica response time, p90', 's', quantile(0.9, 'quoral_replica_reply_seconds', 'peer'), '{{peer}}'],
    ['Missed writes awaiting replay', 'short', 'sum by (peer) (quoral_hints)', '{{peer}}'],
    ['Replica divergence', 's', 'quoral_convergence_lag_seconds', NODE],
    ['Slots left to recover', 'none', 'quoral_sync_slots_left', NODE],
    ['Data copied by rebalancing', 'Bps', rate('quoral_copied_bytes_total'), NODE],
    ['Clock offset', 's', 'max by (peer) (abs(quoral_peer_clock_offset_seconds))', '{{peer}}'],
  ],
  Nodes: [
    ['CPU, as a share of one core', 'percentunit', rate('process_cpu_seconds_total'), NODE],
    ['Event-loop delay, p99', 's', quantile(0.99, 'quoral_event_loop_lag_seconds', 'instance'), NODE],
    ['Memory', 'bytes', 'quoral_memory_used_bytes', NODE],
    [
      'Keys, as a share of the capacity',
      'percentunit',
      'quoral_memory_keys / (quoral_memory_capacity_keys > 0)',
      NODE,
    ],
    ['Connections', 'short', 'sum by (instance) (quoral_connections)', NODE],
    ['Requests in flight', 'short', 'quoral_requests_in_flight', NODE],
    ['Clients waiting for room', 'short', 'quoral_clients_waiting', NODE],
    ['Requests rejected as BUSY', 'reqps', rate('quoral_busy_total'), NODE],
  ],
  Storage: [
    [
      'Disk space before writes are refused',
      'bytes',
      'quoral_disk_free_bytes - quoral_disk_reserve_bytes',
      NODE,
    ],
    ['Data files', 'bytes', 'quoral_disk_used_bytes', NODE],
    ['Fsync time, p99', 's', quantile(0.99, 'quoral_fsync_seconds', 'instance'), NODE],
    [
      'Cache hit rate',
      'percentunit',
      `${rate('quoral_cache_hits_total')} / (${rate('quoral_cache_hits_total')} + ${rate('quoral_cache_misses_total')})`,
      NODE,
    ],
    ['Key index', 'bytes', 'quoral_storage_index_bytes', NODE],
    ['Tombstones', 'short', 'quoral_tombstones', NODE],
  ],
};

/** Grafana's grid is 24 columns wide. */
const COLUMNS = 24;
const GRAPHS_PER_ROW = 3;
const GRAPH_HEIGHT = 8;
const SUMMARY_HEIGHT = 4;
const DATASOURCE = { type: 'prometheus', uid: '$datasource' };

export function grafanaDashboard({ job }: GrafanaOptions): string {
  const dashboard = {
    uid: 'quoral',
    title: 'Quoral',
    tags: ['quoral'],
    schemaVersion: 39,
    time: { from: 'now-1h', to: 'now' },
    refresh: '30s',
    graphTooltip: 1,
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
        {
          name: 'job',
          label: 'Job',
          type: 'query',
          datasource: DATASOURCE,
          query: 'label_values(quoral_build_info, job)',
          refresh: 2,
          current: { text: job, value: job },
        },
      ],
    },
    panels: layOut().map((panel, i) => ({ id: i + 1, ...panel })),
  };
  return `${JSON.stringify(dashboard, null, 2)}\n`;
}

function layOut(): object[] {
  const xOf = (i: number) => Math.round((i * COLUMNS) / SUMMARY.length);
  const panels: object[] = SUMMARY.map((panel, i) => ({
    ...panelOf('stat', panel),
    gridPos: { x: xOf(i), y: 0, w: xOf(i + 1) - xOf(i), h: SUMMARY_HEIGHT },
    // The default colours turn red above 80, whatever the figure means.
    options: { colorMode: 'none', graphMode: 'none' },
  }));
  const w = COLUMNS / GRAPHS_PER_ROW;
  let top = SUMMARY_HEIGHT;
  for (const [title, graphs] of Object.entries(SECTIONS)) {
    panels.push({ type: 'row', title, gridPos: { x: 0, y: top, w: COLUMNS, h: 1 } });
    for (const [i, graph] of graphs.entries()) {
      const y = top + 1 + Math.floor(i / GRAPHS_PER_ROW) * GRAPH_HEIGHT;
      const gridPos = { x: (i % GRAPHS_PER_ROW) * w, y, w, h: GRAPH_HEIGHT };
      panels.push({ ...panelOf('timeseries', graph), gridPos });
    }
    top += 1 + Math.ceil(graphs.length / GRAPHS_PER_ROW) * GRAPH_HEIGHT;
  }
  return panels;
}

function panelOf(type: 'stat' | 'timeseries', [title, unit, expression, legend = '']: Panel): object {
  // A figure shows the present value only, never the last one of a node that has since stopped.
  const instant = type === 'stat';
  return {
    type,
    title,
    datasource: DATASOURCE,
    fieldConfig: { defaults: { unit }, overrides: [] },
    targets: [{ refId: 'A', expr: restrict(expression, 'job="$job"'), legendFormat: legend, instant }],
  };
}
