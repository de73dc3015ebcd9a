/** Every view shows every incident, and the advice ends it. */

import t from 'tap';
import type { EventsReport } from '../../src/base/cluster-event.ts';
import type { Condition } from '../../src/base/condition.ts';
import { readStatus } from '../../src/base/node-status.ts';
import type { Overview } from '../../src/base/overview.ts';
import { openClient } from '../../src/client/kv-client.ts';
import { KINDS } from '../../src/monitoring/conditions/kinds.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { interruptible, kvcli } from '../cli/virtual-kvcli.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { AccessRig, PASSWORD } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { INCIDENTS } from './incidents.ts';

const namesOf = (conditions: readonly Condition[]) => conditions.map(({ name }) => name);
const running = (cluster: Cluster) => cluster.names.filter((name) => cluster.isRunning(name));

async function conditionsIn(cluster: Cluster, command: string): Promise<Condition[]> {
  return ((await kvcli(cluster, 'a', command, '--json')).json()[0]!.conditions ?? []) as Condition[];
}

async function eventsSince(cluster: Cluster, atMs: number) {
  const args = ['events', '--json', '--limit', '1000', '--since', new Date(atMs).toISOString()];
  const reports = [];
  // A node that is cut off has its own history.
  for (const name of running(cluster)) reports.push((await kvcli(cluster, name, ...args)).json()[0]);
  return (reports as unknown as EventsReport[]).flatMap(({ events }) => events);
}

async function metricNames(rig: HttpRig): Promise<Set<string>> {
  let text = '';
  for (const name of running(rig.cluster)) text += (await rig.askNode(name, 'GET /metrics')).text;
  return new Set(Array.from(text.matchAll(/^quoral_condition\{name="([^"]+)"/gm), (match) => match[1]!));
}

async function doesAnyWriteFail(cluster: Cluster): Promise<boolean> {
  // With more members than replicas, only some keys fail.
  const writes = running(cluster).flatMap((name) =>
    [...'0123'].map((i) => cluster.client(name).set(`probe-${name}${i}`, 'v')),
  );
  return (await cluster.until(Promise.all(writes))).some(({ kind }) => kind === 'error');
}

for (const { title, options, cause, conditions: expected, advice, remedy } of INCIDENTS) {
  await t.test(title, async (t) => {
    const rig = await HttpRig.formed(options);
    const { cluster } = rig;
    await cluster.run(12_000);
    t.strictSame(await conditionsIn(cluster, 'status'), [], 'before');
    const startMs = cluster.clock.wallMs();
    await cause(cluster);
    await cluster.run(25_000);

    const conditions = await conditionsIn(cluster, 'status');
    t.strictSame(namesOf(conditions), expected, 'status');
    t.ok(
      conditions.every(({ forMs = 0 }) => forMs >= 10_000),
      `each has an age: ${conditions.map(({ forMs }) => forMs)}`,
    );
    const { text } = await kvcli(cluster, 'a', 'status');
    t.matchStrict(text, advice);
    t.strictSame(
      text.match(/^! .*/gm),
      conditions.map(({ text }) => `! ${text}`),
      'one line for each',
    );
    t.strictSame(namesOf(await conditionsIn(cluster, 'health')), expected, 'health');
    const { notes } = await kvcli(cluster, 'a', 'status', '--all');
    t.equal(notes.filter((note) => note.startsWith('!')).length, expected.length, 'status --all');
    const overview = (await rig.ask('GET /v1/overview')).json() as unknown as Overview;
    t.not(overview.verdict.level, 'healthy');
    // The overview comes through the links of one node, so a member that is cut off looks down.
    if (!expected.includes('link-broken')) t.strictSame(namesOf(overview.conditions), expected, 'overview');

    const metrics = await metricNames(rig);
    const events = await eventsSince(cluster, startMs);
    // The node whose recovery is blocked reports the lost quorum under that name.
    const ownConditions = expected.filter(
      (name) => name !== 'no-quorum' || !expected.includes('recovery-blocked'),
    );
    for (const name of ownConditions) {
      // No single node knows these.
      if (name !== 'no-room' && name !== 'link-broken') t.ok(metrics.has(name), `a metric for ${name}`);
      // A node without a majority may be cut off itself, so it calls no member down.
      const isInMinority = name === 'member-down' && 2 * running(cluster).length < cluster.names.length;
      const kind = isInMinority ? 'quorum' : (KINDS[name].event ?? 'condition');
      t.ok(
        events.some((event) => event.kind === kind),
        `an event for ${name}`,
      );
    }
    // The virtual network has no TLS.
    if (!expected.includes('certificate-expired'))
      t.equal(
        await doesAnyWriteFail(cluster),
        conditions.some(({ failsRequests }) => failsRequests),
        'requests',
      );

    const remedyMs = cluster.clock.wallMs();
    for (const [, command] of text.matchAll(/"kvcli ([^"]+)"/g)) {
      const { exitCode, notes } = await kvcli(cluster, 'a', ...command!.split(' '));
      t.equal(exitCode, 0, `kvcli ${command}: ${notes}`);
    }
    await remedy(cluster);
    await cluster.run(40_000);
    t.strictSame(await conditionsIn(cluster, 'status'), [], 'afterwards');
    t.strictSame(await metricNames(rig), new Set());
    const ends = (await eventsSince(cluster, remedyMs)).map(({ text }) => text).join('\n');
    for (const name of expected.filter((each) => KINDS[each].event === undefined))
      t.matchStrict(
        ends,
        new RegExp(`the condition ${name}${name === 'rebalance-paused' ? '' : ' of c'} has ended`),
      );
  });
}

const incident = (title: RegExp) => INCIDENTS.find((each) => title.test(each.title))!;

await t.test('a member whose storage has failed is asked for its events, but not for keys', async (t) => {
  const { options, cause } = incident(/failed the storage/);
  const cluster = await Cluster.formed(options);
  await cause(cluster);
  await cluster.run(25_000);
  t.matchStrict((await kvcli(cluster, 'a', 'events')).text, /c: storage failed/);
  t.matchStrict((await kvcli(cluster, 'a', 'members')).text, /\nc .* storage-failed /);
  const { clock, random } = cluster;
  const io = { clock, random, network: cluster.network.host('application'), hasher: await loadKeyHasher() };
  const client = await cluster.until(openClient(io, ['c:7400'], {}));
  const writesAtC = async () => {
    for (let i = 0; i < 30; i++) await cluster.until(client.set(`k${i}`, 'v'));
    return readStatus(await cluster.status('c')).clientRequests!.writes;
  };
  // The first ones may leave before another connection is open.
  t.equal(await writesAtC(), await writesAtC());
  await cluster.until(client.close());
});

await t.test('a frozen node blames no peer, and a repair is an event', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.run(12_000);
  for (const title of [/frozen/, /damaged/]) {
    await incident(title).cause(cluster);
    await cluster.run(25_000);
  }
  t.notMatch(cluster.log.join('\n'), /^c .*(cannot use|cannot reach)/m);
  t.matchStrict(
    (await kvcli(cluster, 'a', 'events')).text,
    /c did not run for .*c has repaired 1 corrupt record/s,
  );
  t.matchStrict(cluster.log.join('\n'), /^c error corrupt record found.*"event":"error"/m);
});

await t.test('events --follow prints each event once, and CSV has a row for each', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.run(3000);
  const interrupt = new AbortController();
  cluster.clock.setTimer(2000, () => cluster.crash('c'));
  cluster.clock.setTimer(12_000, () => void cluster.start('c'));
  cluster.clock.setTimer(25_000, () => interrupt.abort());
  const followed = await interruptible(
    cluster,
    interrupt.signal,
    '-h',
    'a:7400',
    'events',
    '--follow',
    '--json',
  );
  const { events } = (await kvcli(cluster, 'a', 'events', '--json')).json()[0] as unknown as EventsReport;
  t.strictSame(
    followed
      .json()
      .map(({ kind }) => kind)
      .sort(),
    events.map(({ kind }) => kind).sort(),
  );
  t.ok(events.some(({ kind }) => kind === 'crash'));
  const rows = (await kvcli(cluster, 'a', 'events', '--output', 'csv')).text.trimEnd().split(/\r?\n/);
  t.equal(rows.length, 1 + events.length);
  t.strictSame(rows[0]!.split(',').sort(), ['at', 'kind', 'member', 'seenBy', 'severity', 'text']);
  t.matchStrict(
    (await kvcli(cluster, 'a', 'events', '--since', 'yesterday')).notes.join(),
    /The time must be/,
  );
});

await t.test('a change that was refused or changed nothing is no event', async (t) => {
  const { cluster } = await AccessRig.formed();
  const client = await RespClient.connect(cluster, 'a');
  await client.run('AUTH', PASSWORD);
  const deeds = () => cluster.machine('a').eventFile.text.match(/(?<=user default at \S+ ).*(?=, through)/g);
  await client.run('ACL', 'SETUSER', 'ann');
  await client.run('ACL', 'DELUSER', 'nobody');
  await client.run('ACL', 'DELUSER', 'nobody', 'ann');
  await client.run('FUNCTION', 'DELETE', 'nothing');
  for (const name of 'bc') cluster.crash(name);
  await cluster.run(10_000);
  await client.run('CONFIG', 'SET', 'notify-keyspace-events', 'KEA');
  await cluster.run(2000);
  t.strictSame(deeds(), ['created or changed the user ann', 'deleted the users ann']);
});
