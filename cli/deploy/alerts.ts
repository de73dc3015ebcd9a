/** The Prometheus alerting rules. Tests check them against the table of metrics, and that each one can fire. */
import { instructions, quoted } from './file-text.ts';
import { restrict } from './promql.ts';

export interface PrometheusOptions {
  readonly job: string;
}

interface Alert {
  readonly name: string;
  readonly expression: string;
  /** How long the expression must hold. */
  readonly duration?: string;
  /** Critical: requests fail, or will without action. */
  readonly severity: 'critical' | 'warning';
  readonly summary: string;
  readonly action: string;
}

const NODE = '{{ $labels.instance }}';
const PEER = '{{ $labels.peer }}';

const ALERTS: readonly Alert[] = [
  {
    name: 'QuoralUnavailable',
    expression: 'min by (job) (quoral_cluster_available) == 0',
    duration: '30s',
    severity: 'critical',
    summary: 'Some keys have no quorum on at least one node.',
    action: '"kvcli health" names the missing nodes and the broken links.',
  },
  {
    name: 'QuoralAllNodesDown',
    // Service discovery drops the targets that are gone, and their series with them.
    expression: 'max by (job) (up) == 0 or absent(up)',
    duration: '1m',
    severity: 'critical',
    summary: 'No node responds to scrapes.',
    action: 'Check that the nodes run, and the password of the scrape configuration.',
  },
  {
    name: 'QuoralPeerDown',
    // A node that is cut off reports all its peers as down. Restarting one of them would end the quorum.
    expression: 'max by (job, peer) (quoral_peer_up) == 0',
    duration: '2m',
    severity: 'warning',
    summary: `${PEER} is down or unreachable.`,
    action: '"kvcli health" shows why. With three replicas, one more failure makes some keys unavailable.',
  },
  {
    name: 'QuoralLinkBroken',
    expression: 'quoral_peer_up == 0 and on (job, peer) quoral_peer_up == 1',
    duration: '2m',
    severity: 'warning',
    summary: `${NODE} cannot reach ${PEER}, although other nodes can.`,
    action: '"kvcli health" shows why. Stop no other node until it passes.',
  },
  {
    name: 'QuoralLinkRefused',
    expression: 'quoral_peer_link_broken{reason=~"tls|secret"} == 1',
    duration: '2m',
    severity: 'warning',
    summary: `${NODE} and ${PEER} cannot authenticate each other ({{ $labels.reason }}).`,
    action: 'Correct the certificates or the cluster secret. "kvcli health" shows the error.',
  },
  {
    name: 'QuoralNodeWaiting',
    expression: 'quoral_join_waiting == 1',
    duration: '2m',
    severity: 'warning',
    summary: `${NODE} is waiting for {{ $labels.address }} to form or join a cluster.`,
    action: 'Start that node. If it runs, "kvcli status" on the waiting node shows the error.',
  },
  {
    name: 'QuoralScrapeFailed',
    expression: 'up == 0',
    duration: '2m',
    severity: 'warning',
    summary: `${NODE} does not respond to scrapes.`,
    action: 'Check that the node runs, and the password of the scrape configuration.',
  },
  {
    name: 'QuoralCrashLoop',
    // A node in a crash loop misses many scrapes.
    expression: 'max by (job, member) (max_over_time(quoral_condition{name="crash-loop"}[5m])) == 1',
    severity: 'critical',
    summary: '{{ $labels.member }} keeps crashing.',
    action: 'Read its log before each start. "kvcli events" has the times.',
  },
  {
    name: 'QuoralCondition',
    // The other conditions have rules of their own, or need none.
    expression:
      'max by (job, name, member) (quoral_condition{name=~"not-a-member|recovery-blocked|records-unreadable|records-lost|member-flapping|frozen|running-slowly|slow-disk|eviction-.*|certificate-unusable|bootstrap-enabled"}) == 1',
    duration: '1m',
    severity: 'warning',
    summary: '{{ $labels.member }} has the condition {{ $labels.name }}.',
    action: '"kvcli status" says what it means for requests, and what to do.',
  },
  {
    name: 'QuoralUnderReplicated',
    expression: 'max by (job) (quoral_cluster_under_replicated) == 1',
    duration: '10m',
    severity: 'warning',
    summary: 'The cluster has fewer nodes than its replication factor.',
    action: 'Add a node.',
  },
  {
    name: 'QuoralStorageFailed',
    expression: 'quoral_storage_failed == 1',
    severity: 'critical',
    summary: `The disk of ${NODE} is failing or has no free byte left.`,
    action: "Read the node's log, and free some space or replace the disk.",
  },
  {
    name: 'QuoralDiskLow',
    expression:
      'quoral_disk_free_bytes < 2 * quoral_disk_reserve_bytes or predict_linear(quoral_disk_free_bytes[1h], 4 * 3600) < quoral_disk_reserve_bytes',
    duration: '5m',
    severity: 'warning',
    summary: `${NODE} will soon refuse new data for lack of disk space.`,
    action: 'Enlarge the disk or, if all members are up, delete keys or add a node.',
  },
  {
    name: 'QuoralDiskFull',
    expression: 'quoral_disk_full == 1',
    severity: 'critical',
    summary: `${NODE} refuses new data for lack of disk space.`,
    action: 'Enlarge the disk or, if all members are up, delete keys or add a node.',
  },
  {
    name: 'QuoralMemoryLow',
    expression: 'quoral_memory_pressure > 0',
    duration: '5m',
    severity: 'warning',
    summary: `${NODE} refuses new keys for lack of memory, or soon will.`,
    action:
      'Compare quoral_memory_keys with quoral_memory_capacity_keys. Raise the memory limit or, if all members are up, delete keys or add a node.',
  },
  {
    name: 'QuoralCorruptRecords',
    expression: 'increase(quoral_corrupt_records_total[1h]) > 0',
    severity: 'warning',
    summary: `${NODE} found corrupt records, and repairs them from other replicas.`,
    action: 'Replace the disk if this recurs.',
  },
  {
    name: 'QuoralRecoveryStalled',
    expression: 'quoral_sync_slots_left > 0 and changes(quoral_sync_slots_left[10m]) == 0',
    duration: '10m',
    severity: 'warning',
    summary: `The recovery of ${NODE} makes no progress.`,
    action: '"kvcli status" shows which peer it is waiting for.',
  },
  {
    name: 'QuoralWritesSetAside',
    expression: 'quoral_minority_writes_file == 1',
    severity: 'warning',
    summary: `A resync of ${NODE} moved acknowledged writes from the store to minority-writes.jsonl.`,
    action: 'Once the resync has ended, review that file, load it with "kvcli import", and delete it.',
  },
  {
    name: 'QuoralWritesDiscarded',
    expression: 'increase(quoral_minority_writes_total{outcome="discarded"}[1h]) > 0',
    severity: 'warning',
    summary: `A resync of ${NODE} discarded acknowledged writes, because the node has no data directory.`,
    action:
      'Write those keys again. To prevent this, write with a majority, or give the node a data directory.',
  },
  {
    name: 'QuoralReplicasDiverged',
    expression: 'quoral_convergence_lag_seconds > 600',
    duration: '10m',
    severity: 'warning',
    summary: `Hints and anti-entropy are not keeping up on ${NODE}.`,
    action: 'Check the load with "kvcli top", or run "kvcli repair --all".',
  },
  {
    name: 'QuoralOverloaded',
    expression: 'rate(quoral_busy_total[5m]) > 0 or avg_over_time(quoral_clients_waiting[5m]) > 0',
    duration: '10m',
    severity: 'warning',
    summary: `${NODE} delays or rejects requests because of load.`,
    action: 'Add nodes, or reduce the concurrency of the clients.',
  },
  {
    name: 'QuoralIntentsUnresolved',
    expression: 'quoral_transaction_intents_unresolved > 0',
    duration: '5m',
    severity: 'warning',
    summary: `Unfinished transactions keep keys locked on ${NODE}.`,
    action: 'Bring back the nodes that are down, and check for full disks. "kvcli health" shows both.',
  },
  {
    name: 'QuoralCertificateExpiring',
    expression: 'quoral_tls_certificate_expiry_time_seconds - time() < 14 * 86400',
    severity: 'warning',
    summary: `The certificate of ${NODE} or its authority expires within 14 days.`,
    action: 'Rotate it. New connections fail once it has expired.',
  },
  {
    name: 'QuoralClockSkew',
    expression: 'abs(quoral_peer_clock_offset_seconds) > 1',
    duration: '5m',
    severity: 'warning',
    summary: `The clocks of ${NODE} and ${PEER} differ by more than a second.`,
    action: 'Set the clocks. Expiry and locks depend on them.',
  },
  {
    name: 'QuoralBackupOld',
    // A daily backup may be two hours late.
    expression: 'time() - max by (job) (quoral_backup_last_success_timestamp_seconds) > 26 * 3600',
    duration: '10m',
    severity: 'warning',
    summary: 'The last completed backup is more than 26 hours old.',
    action: 'Check the job that runs "kvcli backup".',
  },
  {
    name: 'QuoralContinuousBackupBehind',
    // The metric is absent until a continuous backup has run. A node that was down reports an older time.
    expression: 'time() - max by (job) (quoral_backup_last_moment_timestamp_seconds) > 10 * 60',
    duration: '5m',
    severity: 'warning',
    summary: 'The last recoverable moment is more than 10 minutes old.',
    action:
      'Check the process that runs "kvcli backup --follow", or delete this rule if you have ended it for good.',
  },
  {
    name: 'QuoralBackupMissing',
    // The metric is absent until a backup has completed.
    expression: 'count by (job) (up) unless count by (job) (quoral_backup_last_success_timestamp_seconds)',
    duration: '26h',
    severity: 'warning',
    summary: 'No node knows of a completed backup.',
    action: 'Schedule "kvcli backup", or delete this rule if the data needs none.',
  },
];

export function prometheusRules({ job }: PrometheusOptions): string {
  const header = instructions(
    [
      'Alerts for a Quoral cluster. Save this file as quoral-rules.yml, and list it under rule_files in prometheus.yml.',
    ],
    [
      `Scrape /metrics of every node in the job ${quoted(job)}, with basic_auth. This creates its user, limited to one unused key:`,
      "(umask 077; kvcli user add prometheus --role read-only --keys 'prometheus:none' > quoral.password)",
    ],
    ['The thresholds are starting points. Adjust them to your workload and disk size.'],
  );
  return `${header}

groups:
  - name: ${quoted(job)}
    rules:
${ALERTS.map((alert) => rule(alert, job)).join('\n')}
`;
}

function rule({ name, expression, duration = '0s', severity, summary, action }: Alert, job: string): string {
  return `      - alert: ${name}
        expr: ${singleQuoted(restrict(expression, `job=${quoted(job)}`))}
        for: ${duration}
        labels: { severity: ${severity} }
        annotations:
          summary: ${singleQuoted(summary)}
          description: ${singleQuoted(action)}`;
}

/** A YAML string in which double quotes need no escapes, so that expressions stay readable. */
function singleQuoted(line: string): string {
  return `'${line.replaceAll("'", "''")}'`;
}
