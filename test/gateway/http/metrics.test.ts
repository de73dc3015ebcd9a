/** `/metrics`: what it counts, that others can read it, and what it costs. */

import t from 'tap';
import { METRICS } from '../../../src/gateway/http/metrics/all.ts';
import { fullName } from '../../../src/gateway/http/metrics/exposition.ts';
import { FEATURE_LEVEL_MAX, FLOOR_LEVEL } from '../../../src/membership/config/feature-level.ts';
import { runTool, testWith } from '../../clients/tools.ts';
import { readPage } from '../../docs/pages.ts';
import { longTest } from '../../support/long-test.ts';
import { HttpRig } from './rig.ts';

const SCRAPE_BYTES_MAX = 100_000;

/** One line by its name with labels. */
function numberIn(text: string, name: string): number {
  const line = text.split('\n').find((each) => each.startsWith(`${name} `));
  if (line === undefined) throw new Error(`no ${name} in:\n${text}`);
  return Number(line.slice(name.length + 1));
}

t.test('requests are counted by outcome in every protocol', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  await rig.ask('GET /v1/kv/k');
  await cluster.until(cluster.client('a').get('k'));
  await rig.ask('GET /v1/kv/none');
  await rig.ask('POST /redis/get/none');
  await rig.ask('DELETE /v1/kv/k');
  await rig.ask('GET /v1/kv/k');
  for (const line of [
    'POST /v1/kv/n/incr',
    'POST /redis/incr/n',
    'POST /redis/append/n/x',
    'POST /redis/incr/n',
  ])
    await rig.ask(line);
  await cluster.until(cluster.client('a').set('k', 'x', { quorum: 5 }));
  cluster.isolate('a');
  await rig.ask('PUT /v1/kv/k?timeout=100ms', { body: 'x' });
  const { text } = await rig.ask('GET /metrics');
  const expected: Record<string, number> = {
    'requests_total{op="get",protocol="http",outcome="ok"}': 1,
    'requests_total{op="get",protocol="frame",outcome="ok"}': 1,
    'requests_total{op="get",protocol="http",outcome="absent"}': 2,
    'requests_total{op="get",protocol="redis",outcome="absent"}': 1,
    'requests_total{op="get",protocol="node",outcome="ok"}': 0,
    'requests_total{op="set",protocol="http",outcome="ok"}': 1,
    'requests_total{op="set",protocol="http",outcome="error"}': 1,
    'requests_total{op="set",protocol="frame",outcome="error"}': 1,
    'requests_total{op="delete",protocol="http",outcome="ok"}': 1,
    'requests_total{op="atomic",protocol="http",outcome="ok"}': 1,
    'requests_total{op="atomic",protocol="redis",outcome="ok"}': 2,
    'requests_total{op="atomic",protocol="redis",outcome="error"}': 1,
    'errors_total{code="QUORUM_UNAVAILABLE",definite="true"}': 1,
    'errors_total{code="QUORUM_TIMEOUT",definite="false"}': 1,
    'request_duration_seconds_count{op="get"}': 5,
    'request_duration_seconds_count{op="set"}': 2,
    'request_duration_seconds_count{op="atomic"}': 4,
    'request_duration_seconds_bucket{op="set",le="0.08192"}': 1,
    'request_duration_seconds_bucket{op="set",le="+Inf"}': 2,
    'quorum_wait_seconds_count{op="get"}': 5,
    'quorum_wait_seconds_count{op="set"}': 1,
    busy_total: 0,
    'http_requests_total{status="204"}': 2,
    'http_requests_total{status="404"}': 2,
    'http_requests_total{status="504"}': 1,
    cluster_available: 1,
    'node_state{state="serving"}': 1,
    'member_state{peer="b",state="alive"}': 1,
    'convergence_lag_slots{over="0"}': 0,
  };
  for (const [name, value] of Object.entries(expected))
    t.equal(numberIn(text, `quoral_${name}`), value, name);
  await cluster.run(10_000);
  const later = (await rig.ask('GET /metrics')).text;
  t.equal(numberIn(later, 'quoral_cluster_available'), 0, 'it is alone');
  t.ok(numberIn(later, 'quoral_suspicions_total') > 0);
});

t.test('a counter has its series before its first event, so that rate() sees that event', async (t) => {
  const rig = await HttpRig.formed();
  const counters = async () => (await rig.ask('GET /metrics')).text.match(/^\w+_total(?:{.*})?(?= )/gm) ?? [];
  const first = new Set<string>(await counters());
  rig.cluster.crash('c');
  for (const line of ['PUT /v1/kv/k', 'POST /v1/kv/k/incr', 'GET /nowhere'])
    await rig.ask(line, { body: 'x' });
  rig.cluster.isolate('a');
  await rig.ask('PUT /v1/kv/k?timeout=100ms');
  await rig.cluster.run(10_000);
  t.equal((await rig.ask('PUT /v1/kv/k')).status, 503);
  t.strictSame(
    (await counters()).filter((series) => !first.has(series)),
    [],
  );
});

longTest('a slow replica or disk shows even if no request waits for it', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  cluster.network.setDelay('a', 'c', [10, 20]);
  for (let i = 0; i < 50; i++) await rig.ask(`PUT /v1/kv/${i}`, { body: 'x' });
  t.equal((await rig.askNode('c', 'GET /v1/kv/49')).text, 'x');
  const there = (await rig.askNode('c', 'GET /metrics')).text;
  t.equal(numberIn(there, 'quoral_reads_settled_total'), 1, 'what c had not got yet');
  await cluster.run(3000);
  const { text } = await rig.ask('GET /metrics');
  t.equal(numberIn(text, 'quoral_reads_settled_total'), 0);
  t.equal(numberIn(text, 'quoral_slots{state="moving"}'), 0);
  const meanOf = (name: string, labels: string): number =>
    numberIn(text, `quoral_${name}_sum${labels}`) / numberIn(text, `quoral_${name}_count${labels}`);
  const [b, c] = ['b', 'c'].map((peer) => meanOf('replica_reply_seconds', `{peer="${peer}"}`)) as [
    number,
    number,
  ];
  t.ok(c >= 0.02 && b < 0.01, `${b} s and ${c} s`);
  t.ok(meanOf('quorum_wait_seconds', '{op="set"}') < 0.01, 'two of three are enough');
  t.ok(numberIn(text, 'quoral_fsync_seconds_count') > 0);
  t.equal(numberIn(text, 'quoral_keys_estimate'), 50);
});

longTest('incoming slots are reported as moving until the move ends', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  for (let i = 0; i < 50; i++) await rig.ask(`PUT /v1/kv/${i}`, { body: 'x' });
  cluster.add('d');
  // The new replica votes only after a write, so a slow disk makes the state last longer than the polling interval.
  cluster.disk('d').writeMs = [100, 100];
  await cluster.until(cluster.start('d'));
  const moving = async () =>
    numberIn((await rig.askNode('d', 'GET /metrics')).text, 'quoral_slots{state="moving"}');
  await cluster.eventually(async () => (await moving()) > 0);
  await cluster.eventually(async () => (await moving()) === 0);
  t.pass('it begins and ends');
});

t.test('every metric matches its declaration, and the scrape is bounded', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  rig.cluster.crash('e');
  for (let i = 0; i < 20; i++) await rig.ask(`PUT /v1/kv/${i}`, { body: 'x' });
  const { text, headers } = await rig.ask('GET /metrics');
  t.matchStrict(headers['Content-Type'], /^text\/plain; version=0\.0\.4/);
  t.ok(text.length < SCRAPE_BYTES_MAX, `${text.length} bytes`);
  const exported = METRICS.filter((metric) => text.includes(`# TYPE ${fullName(metric)} ${metric.type}\n`));
  t.ok(exported.length > 40, `${exported.length} metrics`);
  t.ok(numberIn(text, 'quoral_hints_bytes{peer="e"}') > 0);
  for (const metric of exported) {
    const samples = text.match(new RegExp(`^${fullName(metric)}(?:_bucket)?(?:{.*})? .*$`, 'gm')) ?? [];
    const labels = [...(metric.labels ?? []), ...(metric.type === 'histogram' ? ['le'] : [])];
    const wrong = samples.filter((line) => {
      const named = [...line.matchAll(/([a-z_]+)="/g)].map(([, name]) => name);
      return named.join() !== labels.join() || !/ -?[\d.e+-]+$/.test(line);
    });
    t.ok(samples.length > 0, metric.name);
    t.strictSame(wrong, [], `the labels of ${metric.name}`);
    t.equal(metric.type === 'counter', metric.name.endsWith('_total'), metric.name);
  }
});

testWith(t, ['promtool'], 'promtool accepts the metrics', async (t) => {
  const rig = await HttpRig.formed();
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  const { text } = await rig.ask('GET /metrics');
  t.strictSame(await runTool(t, 'promtool', ['check', 'metrics'], { input: text }), {
    code: 0,
    stdout: '',
    stderr: '',
  });
});

t.test('the page lists exactly the metrics in the metric table', async (t) => {
  const rows = METRICS.map((metric) => {
    const labels = metric.labels?.map((label) => `\`${label}\``).join(' ') ?? '';
    return `| \`${fullName(metric)}\` | ${metric.type} | ${labels} | ${metric.help} |`;
  });
  const page = readPage('cli/docs/metrics.md');
  const [, listed] = /<!-- metrics: [^>]*-->\n([\s\S]*?)\n?<!-- end of metrics -->/.exec(page) ?? [];
  t.equal(listed, ['| Metric | Type | Labels | Description |', '|---|---|---|---|', ...rows].join('\n'));
});

longTest('the feature level is shown with the members that hold it back', async (t) => {
  const rig = await HttpRig.formed({ optionsOf: (name) => ({ holdFeatureLevel: name === 'a' }) });
  const { text } = await rig.askNode('b', 'GET /metrics');
  t.strictSame(
    text.split('\n').filter((line) => line.startsWith('quoral_feature_level')),
    [
      `quoral_feature_level ${FLOOR_LEVEL}`,
      `quoral_feature_level_supported ${FEATURE_LEVEL_MAX}`,
      'quoral_feature_level_held_back{member="a",reason="held"} 1',
    ],
  );
});
