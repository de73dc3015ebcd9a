/** The other replicas keep the cluster going while one disk hangs, so nothing but that replica can bound what waits for the disk. */
import t from 'tap';
import { HintCredit } from '../../src/replication/hints/hint-credit.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const BACKLOG = { bytes: 20_000, waitMs: 200 };
const HANG_MS = 60_000;
const ROUNDS = 250;
/** 20 rounds fit in the backlog's wait. */
const PAUSE_MS = 10;
const QUEUED_MAX = 150;
const VALUE = 'v'.repeat(1000);

type Load = (cluster: Cluster, node: string, round: number) => Promise<unknown>;

const set: Load = (cluster, node, round) => cluster.client(node).set(`k${round}`, VALUE);
const LOADS: Record<string, Load> = {
  writes: set,
  'atomic operations': (cluster, node, round) => cluster.client(node).append(`n${round}`, VALUE),
  'reads of a queued record': (cluster, node) => cluster.client(node).get('queued'),
};

async function formWithHungDisk(options = {}): Promise<Cluster> {
  const cluster = await Cluster.formed({ options: { diskBacklog: BACKLOG, ...options } });
  await cluster.run(3000);
  cluster.disk('c').writeMs = [HANG_MS, HANG_MS];
  await cluster.until(cluster.client('a').set('queued', VALUE));
  return cluster;
}

for (const [name, load] of Object.entries(LOADS))
  for (const node of ['a', 'c'])
    t.test(`${name} through ${node} do not pile up behind the hung disk of c`, async (t) => {
      const cluster = await formWithHungDisk();
      for (let round = 0; round < ROUNDS; round++) {
        void load(cluster, node, round);
        await cluster.run(PAUSE_MS);
      }
      const { commitsQueued, answersWaiting } = cluster.gauges('c')!;
      t.ok(commitsQueued! <= QUEUED_MAX, `${commitsQueued} operations are queued`);
      t.ok(answersWaiting! <= QUEUED_MAX, `${answersWaiting} replies are waiting`);
    });

for (const [name, value] of [
  ['that travel with their record', VALUE.repeat(20)],
  ['of uploads', VALUE.repeat(600)],
])
  t.test(`pages ${name} do not pile up either`, async (t) => {
    const cluster = await formWithHungDisk({ plainStringBytesMax: 12 });
    const appendTo = async (keys: string) => {
      for (const key of keys) {
        t.not((await cluster.until(cluster.client('a').append(key, value!))).kind, 'error');
        await cluster.run(PAUSE_MS);
      }
      return cluster.gauges('c')!.commitsQueued;
    };
    // No hints are sent, which have a bound of their own.
    t.intercept(HintCredit.prototype, 'grant', { value: () => 0 });
    await appendTo('abcdefghijklmnopqrst');
    await cluster.run(BACKLOG.waitMs);
    t.equal(await appendTo(''), await appendTo('uvwxyz'));
  });

t.test('the writes succeed, and reach the replica once its disk works again', async (t) => {
  const cluster = await formWithHungDisk();
  const outcomes = new Set<string>();
  for (let round = 0; round < 100; round++) {
    outcomes.add((await cluster.until(cluster.client('a').set(`k${round}`, VALUE))).kind);
    await cluster.run(PAUSE_MS);
  }
  t.notOk(outcomes.has('error'));
  cluster.disk('c').writeMs = [0.1, 0.1];
  await cluster.run(HANG_MS);
  await cluster.eventually(async () => cluster.storedBytes('c', 'k99') !== undefined, 120_000);
  t.equal(brief(await cluster.until(cluster.client('c').set('last', 'v', { quorum: 3 }))), 'done');
});

t.test('a write that needs the replica learns the cause', async (t) => {
  const cluster = await formWithHungDisk();
  for (let round = 0; round < 40; round++) await cluster.until(set(cluster, 'a', round));
  await cluster.run(BACKLOG.waitMs);
  const answer = await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  t.matchStrict(answer, { kind: 'error', message: /the disk of this replica is too far behind/ });
});

t.test('a burst above the limit is not refused while the disks keep up', async (t) => {
  const cluster = await Cluster.formed({ options: { diskBacklog: BACKLOG } });
  for (const node of cluster.names) cluster.disk(node).writeMs = [50, 50];
  const writes = Array.from({ length: 100 }, (_, i) =>
    cluster.client('a').set(`k${i}`, VALUE, { quorum: 3 }),
  );
  const answers = await cluster.until(Promise.all(writes));
  t.strictSame(
    answers.filter(({ kind }) => kind === 'error'),
    [],
  );
});

t.test('a few writes wait for a slow disk as long as their timeout allows', async (t) => {
  const cluster = await Cluster.formed({ hasLargeFiles: true, options: { diskBacklog: BACKLOG } });
  cluster.disk('c').syncMs = 600;
  void cluster.client('a').set('first', 'v');
  await cluster.run(2 * BACKLOG.waitMs);
  t.not((await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }))).kind, 'error');
});
