/** `/v1/overview` and its stream, on the virtual network. */

import t from 'tap';
import type { Overview, OverviewLinks } from '../../../src/base/overview.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { HttpRig } from './rig.ts';

const overviewOf = async (rig: HttpRig): Promise<Overview> =>
  JSON.parse((await rig.ask('GET /v1/overview')).text);
const statesOf = ({ members }: Overview): string[] => members.map(({ state }) => state);

/** Opens the first node's stream. The list grows while the cluster runs. */
async function watch({ cluster }: HttpRig, gateway: ReturnType<HttpRig['gateway']>): Promise<Overview[]> {
  const request = {
    method: 'GET',
    target: '/v1/overview/events',
    headers: {},
    remote: '',
    client: new TestHttpClient(),
  };
  const { body } = await cluster.until(
    gateway.onRequest({ ...request, readBody: async () => new Uint8Array(0) }),
  );
  const events: Overview[] = [];
  void (async () => {
    for await (const chunk of body as AsyncIterable<Uint8Array>)
      events.push(JSON.parse(/^event: overview\ndata: (.*)\n\n$/.exec(Buffer.from(chunk).toString())![1]!));
  })();
  await cluster.eventually(() => events.length > 0);
  return events;
}

t.test('a healthy cluster, with the traffic from before the first viewer', async (t) => {
  const rig = await HttpRig.formed();
  for (const name of ['a', 'b', 'c', 'c']) await rig.askNode(name, 'PUT /v1/kv/k', { body: 'x' });
  await rig.cluster.run(11_000);
  const overview = await overviewOf(rig);
  t.matchStrict(overview, {
    node: 'a',
    verdict: { level: 'healthy', text: '3 of 3 members serving' },
    warnings: { length: 0 },
    tolerates: 1,
    slotsUnavailable: 0,
    members: ['a', 'b', 'c'].map((name) => ({ name, state: 'serving', share: 1 / 3, version: String })),
  });
  t.strictSame(overview.cluster, (await rig.ask('GET /v1/cluster')).json());
  t.strictSame(overview.moves, (await rig.ask('GET /v1/cluster/moves')).json());
  const { requestsPerSecond } = overview.traffic.series.set;
  t.equal(Math.round(10 * requestsPerSecond.reduce((sum, rate) => sum + rate)), 4);
  const plain = await rig.cluster.status('a');
  t.notOk('traffic' in plain || 'nonVoting' in plain, 'a plain STATUS is unchanged');
});

for (const fault of ['crash', 'pause'] as const) {
  t.test(`after a ${fault}, the stream keeps its pace and shows the member as down within 5 s`, async (t) => {
    const rig = await HttpRig.formed();
    const { cluster } = rig;
    const events = await watch(rig, rig.gateway('a'));
    cluster[fault]('c');
    await cluster.run(5000);
    t.strictSame(new Set(events.slice(1).map(({ atMs }, i) => atMs - events[i]!.atMs)), new Set([1000]));
    const down = events.at(-1)!;
    t.strictSame(statesOf(down), ['serving', 'serving', 'down']);
    t.matchStrict(down.verdict, {
      level: 'degraded',
      text: /^2 of 3 members serving; c: down for (at least )?\d+ seconds?$/,
    });
    t.matchStrict(down, {
      tolerates: 0,
      warnings: { length: 1, 0: { text: /^c (is|has been) down/ } },
    });
    t.equal(down.members[2]!.version, undefined);
    await cluster.run(15_000);
    t.strictSame(
      events.filter(({ warnings }) => warnings.length > 1),
      [],
      'one failure is one warning',
    );

    cluster.crash('b');
    await cluster.run(5000);
    t.matchStrict(events.at(-1), { verdict: { level: 'unavailable' }, slotsUnavailable: 4096 });

    await cluster.restart('b');
    if (fault === 'crash') await cluster.restart('c');
    else cluster.resume('c');
    // A freeze stays a warning for a while.
    await cluster.eventually(
      () => events.at(-1)!.verdict.level === (fault === 'crash' ? 'healthy' : 'warning'),
    );
    t.equal(events.at(-1)!.tolerates, 1);
  });
}

t.test('viewers share one gathering, and a new epoch does not disturb the verdict', async (t) => {
  const rig = await HttpRig.formed();
  const first = await watch(rig, rig.gateway('a'));
  await rig.cluster.run(300);
  const second = await watch(rig, rig.gateway('a'));
  await rig.ask('POST /v1/cluster/changes', { body: '{"change":"pause"}' });
  await rig.cluster.run(4000);
  t.strictSame(second.slice(0, 4), first.slice(0, 4));
  t.strictSame(new Set(first.map(({ verdict }) => verdict.level)), new Set(['healthy']));
  t.equal(first.at(-1)!.cluster.isPaused, true);
});

t.test('a member that recovers lost data does not count as a replica', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  cluster.crash('c');
  cluster.disk('c').cutLog();
  cluster.crash('b');
  await cluster.restart('c');
  await cluster.run(5000);
  const overview = await overviewOf(rig);
  t.strictSame(statesOf(overview), ['serving', 'down', 'syncing']);
  t.matchStrict(overview, { slotsUnavailable: 4096, members: { 2: { sync: { slotsLeft: 4096 } } } });
  t.matchStrict(overview.conditions[1], { name: 'recovery-blocked', text: /^c: recovering lost data/ });
});

t.test('the links have a row per member, without values for one that is down', async (t) => {
  const rig = await HttpRig.formed();
  rig.cluster.skew('b', 3000);
  rig.cluster.crash('c');
  await rig.cluster.run(20_000);
  const { names, rttMs, clockOffsetMs }: OverviewLinks = JSON.parse(
    (await rig.ask('GET /v1/overview/links')).text,
  );
  t.strictSame(names, ['a', 'b', 'c']);
  t.matchStrict(rttMs, [
    [null, Number, null],
    [Number, null, null],
    [null, null, null],
  ]);
  t.strictSame(
    [clockOffsetMs[0]![1]!, clockOffsetMs[1]![0]!].map((ms) => Math.round(ms / 1000)),
    [3, -3],
  );
});
