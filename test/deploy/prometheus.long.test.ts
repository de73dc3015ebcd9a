/** promtool accepts the alerts and the dashboard's queries, and each alert fires when it should. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runTool, testWith } from '../clients/tools.ts';
import { panelsOf, printed, rulesOf } from './printed.ts';

const rulesFile = await printed('prometheus', '--job', 'shop');
const rules = rulesOf(rulesFile);
const queries = panelsOf(await printed('grafana')).flatMap(({ targets = [] }) => targets);

/** An hour of samples, a minute apart, from a healthy node. `a+bxN` starts at a, and adds b N times. */
const HEALTHY: Readonly<Record<string, string>> = {
  up: '1x60',
  quoral_cluster_available: '1x60',
  quoral_peer_up: '1x60',
  quoral_cluster_under_replicated: '0x60',
  quoral_storage_failed: '0x60',
  quoral_disk_free_bytes: '9000x60',
  quoral_disk_reserve_bytes: '100x60',
  quoral_disk_full: '0x60',
  quoral_memory_pressure: '0x60',
  quoral_corrupt_records_total: '3x60',
  quoral_sync_slots_left: '600-1x60',
  quoral_minority_writes_file: '1x30 0x29',
  'quoral_minority_writes_total{outcome="saved"}': '0x30 4x29',
  quoral_convergence_lag_seconds: '20x60',
  quoral_busy_total: '7x60',
  quoral_clients_waiting: '0x57 9 0 0',
  quoral_transaction_intents_unresolved: '0x57 4 4 4',
  quoral_tls_certificate_expiry_time_seconds: '9000000x60',
  quoral_peer_clock_offset_seconds: '0.2x60',
};

/** The samples that differ from a healthy node's, and the alerts that fire at the end of the hour. */
const FAULTS: readonly [samples: Record<string, string>, ...alerts: string[]][] = [
  [{}],
  [{ quoral_peer_up: '1x58 0 0', up: '1x59 0' }],
  [{ up: '0x60' }, 'QuoralAllNodesDown', 'QuoralScrapeFailed'],
  [{ up: '1x30 stale' }, 'QuoralAllNodesDown'],
  [{ quoral_join_waiting: '1x60' }, 'QuoralNodeWaiting'],
  [{ 'quoral_condition{name="crash-loop",member="n1"}': '_x57 1 stale' }, 'QuoralCrashLoop'],
  [{ 'quoral_condition{name="slow-disk",member="n1"}': '1x60' }, 'QuoralCondition'],
  [{ 'quoral_condition{name="taking-over",member="n1"}': '1x60' }],
  [{ quoral_cluster_available: '0x60' }, 'QuoralUnavailable'],
  [{ quoral_peer_up: '0x60' }, 'QuoralPeerDown'],
  [{ quoral_cluster_under_replicated: '1x60' }, 'QuoralUnderReplicated'],
  [{ quoral_storage_failed: '0x59 1' }, 'QuoralStorageFailed'],
  [{ quoral_disk_free_bytes: '150x60' }, 'QuoralDiskLow'],
  [{ quoral_disk_free_bytes: '9000-50x60' }, 'QuoralDiskLow'],
  [{ quoral_disk_full: '0x59 1' }, 'QuoralDiskFull'],
  [{ quoral_memory_pressure: '1x60' }, 'QuoralMemoryLow'],
  [{ quoral_corrupt_records_total: '0x30 1x29' }, 'QuoralCorruptRecords'],
  [{ quoral_sync_slots_left: '600x60' }, 'QuoralRecoveryStalled'],
  [{ quoral_minority_writes_file: '0x59 1' }, 'QuoralWritesSetAside'],
  [{ 'quoral_minority_writes_total{outcome="discarded"}': '0x30 2x29' }, 'QuoralWritesDiscarded'],
  [{ quoral_convergence_lag_seconds: '0+60x60' }, 'QuoralReplicasDiverged'],
  [{ quoral_busy_total: '0+5x60' }, 'QuoralOverloaded'],
  [{ quoral_clients_waiting: '9x60' }, 'QuoralOverloaded'],
  [{ quoral_transaction_intents_unresolved: '2x60' }, 'QuoralIntentsUnresolved'],
  [{ quoral_tls_certificate_expiry_time_seconds: '900000x60' }, 'QuoralCertificateExpiring'],
  [{ quoral_peer_clock_offset_seconds: '-2x60' }, 'QuoralClockSkew'],
];

/** The times of the last backup that each node reports for 27 hours, and the alerts that fire then. */
const BACKUPS: readonly [takenAt: number[], ...alerts: string[]][] = [
  [[], 'QuoralBackupMissing'],
  [[0, 0], 'QuoralBackupOld'],
  [[0, 7200]],
];

/** The same for the last recoverable moment, while the last backup is recent. */
const MOMENTS: typeof BACKUPS = [[[0, 25 * 3600], 'QuoralContinuousBackupBehind'], [[0, 27 * 3600 - 60]]];

/** The links that are down among three running nodes, the reason, and the peer of each alert that fires. */
const LINKS: readonly [down: string[], reason: string, alerts: Record<string, string[]>][] = [
  [['bc', 'cb'], 'network', { QuoralLinkBroken: ['b', 'c'] }],
  [['ac', 'bc', 'ca', 'cb'], 'network', { QuoralPeerDown: ['c'], QuoralLinkBroken: ['a', 'b'] }],
  [['bc'], 'tls', { QuoralLinkBroken: ['c'], QuoralLinkRefused: ['c'] }],
  [['bc'], 'secret', { QuoralLinkBroken: ['c'], QuoralLinkRefused: ['c'] }],
];

function linkTest([down, reason, alerts]: (typeof LINKS)[number]): object {
  const labels = ([from, to]: string) => `job="shop",instance="${from}",peer="${to}"`;
  return {
    interval: '1m',
    input_series: [
      { series: 'up{job="shop",instance="a"}', values: '1x5' },
      ...['ab', 'ac', 'ba', 'bc', 'ca', 'cb'].map((link) => ({
        series: `quoral_peer_up{${labels(link)}}`,
        values: down.includes(link) ? '0x5' : '1x5',
      })),
      ...down.map((link) => ({
        series: `quoral_peer_link_broken{${labels(link)},reason="${reason}"}`,
        values: '1x5',
      })),
    ],
    promql_expr_test: [
      {
        expr: 'count by (alertname, peer) (ALERTS{alertstate="firing"})',
        eval_time: '5m',
        exp_samples: Object.entries(alerts).flatMap(([name, peers]) =>
          peers.map((peer) => ({ labels: `{alertname="${name}",peer="${peer}"}`, value: 1 })),
        ),
      },
    ],
  };
}

/** A case for `promtool test rules`. */
function ruleTest(job: string, samples: Record<string, string>, alerts: readonly string[]) {
  return {
    interval: '1m',
    input_series: Object.entries({ ...HEALTHY, ...samples }).map(([name, values]) => ({
      series: name.replace(/(?:\{(.*)\})?$/, (_, own = '') => `{job="${job}",instance="n1",${own}}`),
      values,
    })),
    promql_expr_test: [firing('60m', alerts)],
  };
}

/** Another job has every fault, while this one is healthy. */
function otherJobTest(): object {
  const test = ruleTest(
    'other',
    Object.assign({}, ...FAULTS.map(([samples]) => samples), { up: '0x60' }),
    [],
  );
  test.input_series.push({ series: 'up{job="shop",instance="n1"}', values: '1x60' });
  return test;
}

function backupTest(takenAt: readonly number[], alerts: readonly string[], kinds = ['success']): object {
  const backups = kinds.flatMap((kind) =>
    takenAt.map((seconds, i) => ({
      series: `quoral_backup_last_${kind}_timestamp_seconds{job="shop",instance="n${i}"}`,
      values: `${seconds}x54`,
    })),
  );
  return {
    interval: '30m',
    input_series: [{ series: 'up{job="shop",instance="n0"}', values: '1x54' }, ...backups],
    promql_expr_test: [firing('27h', alerts)],
  };
}

function firing(time: string, alerts: readonly string[]): object {
  return {
    expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  };
}

async function promtool(t: Test, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await runTool(t, 'promtool', args, { boundMs: 180_000 });
  t.equal(code, 0, stdout + stderr);
}

await testWith(t, ['promtool'], 'promtool accepts the alerts and the queries of the panels', async (t) => {
  const records = queries.map(({ expr }, i) => ({
    record: `q${i}`,
    expr: expr.replaceAll('$__rate_interval', '1m'),
  }));
  const folder = t.testdir({
    'rules.yml': rulesFile,
    'panels.yml': JSON.stringify({ groups: [{ name: 'panels', rules: records }] }),
  });
  await promtool(t, 'check', 'rules', join(folder, 'rules.yml'), join(folder, 'panels.yml'));
});

await testWith(
  t,
  ['promtool'],
  'each alert fires for its fault alone, and only for its own job',
  async (t) => {
    t.strictSame(
      new Set([
        ...[...FAULTS, ...BACKUPS, ...MOMENTS].flatMap(([, ...alerts]) => alerts),
        ...LINKS.flatMap(([, , alerts]) => Object.keys(alerts)),
      ]),
      new Set(rules.map(({ alert }) => alert)),
      'every alert has a case',
    );
    const tests = [
      ...FAULTS.map(([samples, ...alerts]) => ruleTest('shop', samples, alerts)),
      otherJobTest(),
      ruleTest('other', {}, ['QuoralAllNodesDown']),
      ...LINKS.map(linkTest),
    ];
    const folder = t.testdir({
      'rules.yml': rulesFile,
      'cases.yml': JSON.stringify({ rule_files: ['rules.yml'], tests }),
      'backups.yml': JSON.stringify({
        rule_files: ['rules.yml'],
        evaluation_interval: '30m',
        tests: [
          ...BACKUPS.map(([takenAt, ...alerts]) => backupTest(takenAt, alerts)),
          ...MOMENTS.map(([at, ...alerts]) => backupTest(at, alerts, ['success', 'moment'])),
        ],
      }),
    });
    await promtool(t, 'test', 'rules', join(folder, 'cases.yml'), join(folder, 'backups.yml'));
  },
);
