/** A founder that is started on an empty disk with its original options rejoins its cluster instead of serving as a second one. */
import t from 'tap';
import { Cluster } from '../support/cluster.js';
import { brief } from '../support/frame-client.js';

/** The member whose name sorts first dials, so the founder's name decides which side opens its links. */
const NAME_ORDERS = [
  ['a', 'b', 'c'],
  ['c', 'a', 'b'],
] as const;

for (const nodes of NAME_ORDERS) {
  for (const downMs of [0, 700, 4100, 25_300]) {
    const [founder, other] = nodes;
    t.test(`founder ${founder} rejoins after ${downMs} ms, and acknowledges nothing before`, async (t) => {
      const cluster = await Cluster.joined({ nodes });
      const { clusterId } = await cluster.status(other);
      await cluster.until(cluster.client(other).set('lock', 'held'));
      cluster.crash(founder);
      cluster.disk(founder).lose();
      await cluster.run(downMs);
      const started = cluster.start(founder);
      await cluster.run(50);
      const early = await cluster.until(cluster.client(founder).set('lock', 'taken'));
      // If a member dials it at once, it has rejoined by now, and the write goes to the old cluster.
      const hasRejoined =
        cluster.machine(founder).node!.config?.clusterId === clusterId && brief(early) === 'done';
      if (!hasRejoined) t.equal(brief(early), 'NOT_A_MEMBER!');
      await cluster.until(started);
      t.equal((await cluster.status(founder)).clusterId, clusterId);
      await cluster.eventually(async () => (await cluster.status(founder)).state === 'serving');
      for (const name of [founder, other])
        t.equal(brief(await cluster.until(cluster.client(name).get('lock'))), hasRejoined ? 'taken' : 'held');
    });
  }
}

t.test('a bootstrap node rejoins through another member if the first to dial it dies', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  const { clusterId } = await cluster.status('b');
  cluster.crash('a');
  cluster.disk('a').lose();
  for (const name of ['c', 'd', 'e']) cluster.cut('a', name);
  const started = cluster.start('a');
  await cluster.eventually(() =>
    cluster.log.some((line) => line.includes('still a cluster member; rejoining')),
  );
  cluster.crash('b');
  cluster.heal();
  await cluster.until(started);
  t.equal((await cluster.status('a')).clusterId, clusterId);
});

t.test('a new founder serves after 2 s, and then answers the requests that arrived meanwhile', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  const started = cluster.start('a');
  await cluster.run(50);
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'done');
  await cluster.until(started);
  const waitedMs = cluster.clock.monotonicMs();
  t.ok(waitedMs >= 2000 && waitedMs < 2100, `${waitedMs} ms`);
});

t.test('a founder does not wait when it has its data, or when the wait is 0', async (t) => {
  const restarted = await Cluster.joined({ nodes: ['a'] });
  await restarted.stop('a');
  await t.resolves(restarted.until(restarted.start('a'), 500));
  const impatient = new Cluster({ nodes: ['a'], options: { founderWaitMs: 0 } });
  await t.resolves(impatient.until(impatient.start('a'), 500));
});

t.test('a founder that is stopped during the wait founds nothing and leaves nothing open', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  const started = cluster.start('a').catch(({ code }) => code);
  await cluster.run(50);
  void cluster.client('a').set('k', 'v');
  await cluster.run(50);
  t.equal(await cluster.stop('a', 200), 0, 'open connections');
  t.equal(await cluster.until(started), 'CLOSED');
  t.notOk(cluster.log.some((line) => line.includes('cluster configuration')));
});
