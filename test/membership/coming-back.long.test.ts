/** How members that were taken for failed are alive again: after a crash, a partition, a lost disk. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { accusations, membersSeenBy, states } from '../support/member-states.ts';

const NODES = ['a', 'b', 'c', 'd', 'e'];

/** Milliseconds until no member is suspect or faulty. */
async function reconciledMs(cluster: Cluster): Promise<number> {
  const sinceMs = cluster.clock.monotonicMs();
  await cluster.eventually(async () => (await accusations(cluster)).length === 0, 20_000);
  return Math.round(cluster.clock.monotonicMs() - sinceMs);
}

const seenBy = async (cluster: Cluster, observer: string, name: string) =>
  (await membersSeenBy(cluster, observer)).find((member) => member.name === name)!;

t.test(
  'a restarted node is alive everywhere at once, with a higher incarnation (memberlist #311)',
  async (t) => {
    for (const [seed, downMs] of [100, 1200, 3000, 60_000].entries()) {
      const cluster = await Cluster.formed({ seed, nodes: NODES });
      await cluster.run(500);
      const before = (await seenBy(cluster, 'c', 'c')).incarnation;
      cluster.crash('c');
      await cluster.run(downMs);
      if (downMs >= 3000) t.equal((await states(cluster, 'a')).c, 'faulty');
      await cluster.until(cluster.start('c'));
      const tookMs = await reconciledMs(cluster);
      t.ok(tookMs < 1500, `${tookMs} ms, after ${downMs} ms down`);
      const { incarnation } = await seenBy(cluster, 'c', 'c');
      t.ok(incarnation > before, `${before}, then ${incarnation}`);
      for (const name of NODES)
        t.equal((await seenBy(cluster, name, 'c')).incarnation, incarnation, `seen by ${name}`);
    }
  },
);

t.test('a node that has forgotten its incarnation is alive again too', async (t) => {
  const cluster = await Cluster.formed({ nodes: NODES });
  for (let i = 0; i < 4; i++) await cluster.restart('c');
  await cluster.run(500);
  cluster.crash('c');
  await cluster.run(5000);
  t.equal((await states(cluster, 'a')).c, 'faulty');
  const disk = cluster.disk('c');
  for (const key of [...disk.content.keys()]) if (key.endsWith('incarnation')) disk.edit(key, undefined);
  await cluster.until(cluster.start('c'));
  const tookMs = await reconciledMs(cluster);
  t.ok(tookMs < 1500, `${tookMs} ms`);
});

t.test('all members are alive after a simultaneous restart, including faulty ones', async (t) => {
  const cluster = await Cluster.formed({ nodes: NODES });
  cluster.crash('d');
  await cluster.run(5000);
  for (const name of ['a', 'b', 'c', 'e']) cluster.crash(name);
  await cluster.until(Promise.all(NODES.map((name) => cluster.start(name))));
  const tookMs = await reconciledMs(cluster);
  t.ok(tookMs < 2000, `${tookMs} ms`);
});

const CUTS: Readonly<Record<string, (cluster: Cluster) => void>> = {
  'one node of five': (cluster) => cluster.isolate('e'),
  'the founder': (cluster) => cluster.isolate('a'),
  'two of five': (cluster) => {
    for (const one of ['a', 'b', 'c']) for (const other of ['d', 'e']) cluster.cut(one, other);
  },
  everybody: (cluster) => {
    for (const name of NODES) cluster.isolate(name);
  },
};

for (const [what, cut] of Object.entries(CUTS)) {
  t.test(`cut off for two minutes and healed, all are alive to all: ${what} (ringpop #42)`, async (t) => {
    const faulty: string[] = [];
    const cluster = await Cluster.formed({
      nodes: NODES,
      onLog: (node, _level, message, { member }) => {
        if (message === 'member is faulty') faulty.push(`${node}: ${String(member)}`);
      },
    });
    cut(cluster);
    await cluster.run(120_000);
    t.ok(
      (await accusations(cluster)).every((line) => line.endsWith('faulty')),
      'they have been given up',
    );
    t.ok(faulty.length > 0);
    faulty.length = 0;
    cluster.heal();
    const tookMs = await reconciledMs(cluster);
    t.ok(tookMs < 6000, `${tookMs} ms`);
    await cluster.run(40_000);
    t.strictSame(await accusations(cluster), [], 'and it stays so');
    t.strictSame(faulty, [], 'gossip from the other side makes no member faulty');
  });
}

t.test('the waiting side dials within a second when its peer cannot', async (t) => {
  const cluster = new Cluster({ nodes: ['a', 'b'] });
  const { network } = cluster;
  const host = network.host.bind(network);
  // a, which is to dial b, cannot any more once both are members; b can dial a.
  let isRefused = false;
  network.host = (name) => {
    const real = host(name);
    const connect: typeof real.connect = (address, handler, onConnect) => {
      if (!isRefused) return real.connect(address, handler, onConnect);
      cluster.clock.setTimer(1, () => handler.onClose?.(new Error('no way')));
    };
    return name === 'a' ? { ...real, connect } : real;
  };
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  isRefused = true;
  network.reset('a', 'b');
  await cluster.run(400);
  t.not((await states(cluster, 'b')).a, 'alive');
  await cluster.run(800);
  t.matchStrict(await cluster.status('a'), { connections: { peers: 1 } });
  await cluster.linked();
  cluster.network.reset('a', 'b');
  await cluster.run(15_000);
  t.strictSame(await states(cluster, 'b'), { a: 'alive' });
});

t.test('a link over a slow network comes up and stays, although both sides dial', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  const drops = (): number => cluster.log.filter((line) => line.includes('peer is not connected')).length;
  for (const delayMs of [100, 250, 400, 600]) {
    cluster.network.setDelay('a', 'b', [delayMs, delayMs * 1.1]);
    cluster.network.setDelay('b', 'a', [delayMs, delayMs * 1.1]);
    cluster.network.reset('a', 'b');
    await cluster.run(8000);
    const before = drops();
    await cluster.run(8000);
    t.strictSame([await states(cluster, 'a'), drops()], [{ b: 'alive' }, before], `${delayMs} ms each way`);
  }
});
