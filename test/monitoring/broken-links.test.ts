/** What `kvcli`, the overview, the probes and the metrics report while members run but do not reach each other. */

import t from 'tap';
import { waitingLine } from '../../src/base/join-waits.ts';
import type { ReportedMember } from '../../src/base/node-status.ts';
import { brokenLinkLines, brokenLinks } from '../../src/monitoring/broken-links.ts';
import { kvcli } from '../cli/virtual-kvcli.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { OTHER_SECRET, SECRET } from '../support/peer-login.ts';

async function healthAt(cluster: Cluster, name: string): Promise<[number, string]> {
  const { exitCode, text } = await kvcli(cluster, name, 'health');
  return [exitCode, text.trimEnd()];
}

async function samplesOf(rig: HttpRig, metric: string): Promise<string[]> {
  const { text } = await rig.ask('GET /metrics');
  return text.split('\n').flatMap((line) => (line.startsWith(metric) ? line.slice(metric.length) : []));
}

longTest('health fails at every member until a cut has healed', async (t) => {
  const cluster = await Cluster.formed();
  const cuts: [cut: () => void, forMs: number, line: string][] = [
    [() => cluster.isolate('c'), 15_000, 'c cannot reach a, b'],
    [() => cluster.cut('b', 'c'), 15_000, 'b cannot reach c'],
    [() => cluster.network.cutOneWay('b', 'c'), 3000, 'c cannot reach b'],
    [() => cluster.network.cutOneWay('b', 'c'), 15_000, 'b cannot reach c'],
  ];
  for (const [cut, forMs, line] of cuts) {
    cut();
    await cluster.run(forMs);
    for (const name of cluster.names)
      t.strictSame(await healthAt(cluster, name), [2, `3 of 3 members serving; ${line} (network)`]);
    t.matchStrict((await kvcli(cluster, 'a', 'health')).notes.at(-1), /^\w to \w: .*(timed out|heartbeat)/);
    cluster.heal();
    t.equal((await kvcli(cluster, 'a', 'health', '--wait')).exitCode, 0);
    await cluster.linked();
  }
  cluster.crash('c');
  await cluster.run(5000);
  t.strictSame(await healthAt(cluster, 'a'), [2, '2 of 3 members serving; c: down for 5 seconds']);
});

t.test('a member with working links reports a cut between two others', async (t) => {
  const rig = await HttpRig.formed();
  const line = 'b cannot reach c (network)';
  rig.cluster.cut('b', 'c');
  await rig.cluster.run(15_000);
  const { verdict, tolerates } = (await rig.ask('GET /v1/overview')).json();
  t.strictSame(verdict, { level: 'degraded', text: `3 of 3 members serving; ${line}` });
  t.equal(tolerates, 0, 'without a, neither b nor c has a quorum');
  const condition = `! ${line}: they are running, so repair the network between them`;
  t.equal((await kvcli(rig.cluster, 'a', 'status')).text.split('\n')[1], condition);
  t.equal((await kvcli(rig.cluster, 'a', 'status', '--all')).notes[0], condition);
});

t.test('a wrong or missing cluster secret is named as the reason', async (t) => {
  const rig = await HttpRig.formed({ credentials: { clusterSecrets: [Buffer.from(SECRET)], passwords: [] } });
  const { cluster } = rig;
  for (const clusterSecrets of [[Buffer.from(OTHER_SECRET)], []]) {
    cluster.machine('c').credentials = { clusterSecrets, passwords: [] };
    await cluster.restart('c');
    await cluster.run(6000);
    t.strictSame(await healthAt(cluster, 'a'), [2, '3 of 3 members serving; c cannot reach a, b (secret)']);
    t.matchStrict((await kvcli(cluster, 'a', 'health', '--json')).json()[0], {
      healthy: false,
      links: { length: 4, 0: { from: 'a', to: 'c', reason: 'secret', problem: /--cluster-secret-file/ } },
    });
    t.matchStrict((await rig.ask('GET /v1/overview')).json().verdict, {
      text: /; c cannot reach a, b \(secret\)$/,
    });
    t.strictSame(await samplesOf(rig, 'quoral_peer_link_broken'), ['{peer="c",reason="secret"} 1']);
  }
});

t.test('a forming cluster names the nodes that are still missing', async (t) => {
  const cluster = new Cluster({ options: { join: ['a', 'b', 'c'].map(addressOf), bootstrapExpect: 3 } });
  const rig = new HttpRig(cluster);
  const starts = [cluster.start('a')];
  await cluster.run(1000);
  t.matchStrict(await healthAt(cluster, 'a'), [2, /a: joining; a is waiting for b:7400 \(.*\), c:7400 \(/]);
  starts.push(cluster.start('b'));
  await cluster.run(1000);
  const missing = /waiting for c:7400 \(nobody listens on c:7400\)/;
  for (const command of [['health'], ['status'], ['status', '--all']]) {
    const { text, notes } = await kvcli(cluster, 'a', ...command);
    t.matchStrict([text, ...notes].join('\n'), missing, command.join(' '));
  }
  t.matchStrict((await kvcli(cluster, 'a', 'health', '--json')).json()[0], {
    waitingFor: [{ address: 'c:7400' }],
  });
  for (const path of ['/readyz', '/v1/overview', '/v1/overview/events', '/v1/cluster'])
    t.matchStrict(await rig.ask(`GET ${path}`), { status: 503, text: missing }, path);
  t.strictSame(await samplesOf(rig, 'quoral_join_waiting'), ['{address="c:7400"} 1']);
  t.strictSame(await samplesOf(rig, 'quoral_cluster_available'), [], 'its cluster may be healthy');
  await cluster.until(Promise.all([...starts, cluster.start('c')]));
  t.strictSame(await samplesOf(rig, 'quoral_join_waiting'), []);
});

t.test('a joining node with a password names its seed in the status, but not in the probe', async (t) => {
  const cluster = new Cluster({
    credentials: { clusterSecrets: [Buffer.from(SECRET)], passwords: [Buffer.from(OTHER_SECRET)] },
  });
  const started = cluster.start('b');
  await cluster.run(1000);
  const status = () => JSON.stringify(cluster.machine('b').node!.status());
  t.matchStrict(status(), /"waitingFor":\[\{"address":"a:7400"/);
  t.notMatch((await new HttpRig(cluster).askNode('b', 'GET /readyz')).text, /a:7400/);
  await cluster.until(Promise.all([started, cluster.start('a')]));
  t.notMatch(status(), /waitingFor/);
});

/** Serving members, of which those with an entry report these links. */
function linesOf(names: string, links: Record<string, ReportedMember[]>): string[] {
  const reports = [...names].map((name) => ({
    name,
    status: { state: 'serving', members: links[name] ?? [] },
  }));
  return brokenLinkLines(brokenLinks(reports));
}

t.test('a link is judged by whether it works, and by its problem', async (t) => {
  const foreign = 'this node belongs to another cluster';
  const cases: [link: ReportedMember, label?: string][] = [
    [{}],
    [{ state: 'alive' }],
    [{ state: 'suspect', reachable: true }],
    [{ state: 'suspect', problem: '' }],
    [{ state: 'suspect', reachable: false }, 'network'],
    [{ reachable: false, problem: 'connection closed' }, 'network'],
    [{ reachable: false, problem: '' }, 'network'],
    [{ reachable: false, problem: 'connect EHOSTUNREACH 10.0.0.2:7400' }, 'network'],
    [{ reachable: false, problem: 'the TLS certificate of b:7400 has expired; renew it' }, 'TLS'],
    [{ reachable: false, problem: 'the TLS handshake with b:7400 failed: read ECONNRESET' }, 'network'],
    [{ reachable: false, problem: foreign }, foreign],
  ];
  for (const [link, label] of cases)
    t.strictSame(
      linesOf('ab', { a: [{ name: 'b', ...link }] }),
      label ? [`a cannot reach b (${label})`] : [],
    );
});

t.test('the summary prefers the more specific end of a link, and is bounded', async (t) => {
  const down = (name: string, problem = 'connection closed') => ({ name, reachable: false, problem });
  t.strictSame(linesOf('ab', { a: [down('b')], b: [down('a', 'this node requires TLS')] }), [
    'b cannot reach a (TLS)',
  ]);
  const split = Object.fromEntries([...'abcdef'].map((name) => [name, [...'ghijkl'].map((to) => down(to))]));
  t.strictSame(linesOf('abcdefghijkl', split).slice(4), [
    'e cannot reach g, h, i, j, k, l (network)',
    '6 more broken links',
  ]);
});

t.test('a wait has plain words for a connection error, and keeps any advice', async (t) => {
  const lineOf = (problem: string) => waitingLine([{ address: 'c:1', problem }]);
  t.equal(lineOf('c:1: connect ECONNREFUSED c:1'), 'waiting for c:1 (connection refused)');
  t.matchStrict(lineOf('c:1: connect ECONNREFUSED c:1; restart this node'), /restart this node/);
});
