/** A node whose data was put back to what it was earlier has forgotten what it acknowledged since: the others know, and tell it. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `key-${i}`);

async function setAll(cluster: Cluster, at: string, value: string, quorum = 0): Promise<void> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.set(key, value, { quorum }))));
  client.close();
  if (answers.some((answer) => brief(answer) !== 'done')) throw new Error(`not written: ${answers}`);
}

async function readAll(cluster: Cluster, at: string): Promise<string[]> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  client.close();
  return [...new Set(answers.map(brief))].sort();
}

const isServing = async (cluster: Cluster, name: string): Promise<boolean> =>
  (await cluster.status(name)).state === 'serving';

/** How c is ended and started again with its old data. */
type Restore = (cluster: Cluster, putBack: () => void) => Promise<void>;

const killed: Restore = async (cluster, putBack) => {
  cluster.crash('c');
  putBack();
};
const stopped: Restore = async (cluster, putBack) => {
  await cluster.stop('c');
  putBack();
};
/** The copy runs twice, the first time not for long. */
const startedTwice: Restore = async (cluster, putBack) => {
  cluster.crash('c');
  putBack();
  void cluster.start('c').catch(() => undefined);
  await cluster.run(2);
  cluster.crash('c');
};

/** Only the peers can expose a backup of a stopped node. A snapshot of a running one also fails the check of its commit counter. */
const CASES = [
  ['backup', 'killed', killed],
  ['backup', 'stopped', stopped],
  ['backup', 'started twice', startedTwice],
  ['snapshot', 'killed', killed],
] as const;

for (const [kind, how, restore] of CASES) {
  t.test(`a rolled-back node is non-voting until it has recovered: ${kind}, ${how}`, async (t) => {
    const cluster = await Cluster.joined();
    await setAll(cluster, 'a', 'old', 3);
    await cluster.run(5000);
    if (kind === 'backup') await cluster.stop('c');
    const putBack = cluster.disk('c').copy();
    if (kind === 'backup') await cluster.restart('c');
    await cluster.linked();
    // The new values are with a and c only.
    cluster.cut('a', 'b');
    await cluster.run(3000);
    await setAll(cluster, 'a', 'new');
    await cluster.run(1200);
    await restore(cluster, putBack);
    cluster.crash('a');
    t.strictSame(new Set(KEYS.flatMap((key) => cluster.storedValues(key, ['b']))), new Set(['old']));
    await cluster.until(cluster.start('c'));
    await cluster.run(20_000);
    t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!'], 'b and c agree on what is old');
    t.matchStrict(await cluster.status('c'), {
      state: 'syncing',
      sync: { problem: /from a is still needed/ },
    });
    cluster.heal();
    await cluster.until(cluster.start('a'));
    await cluster.eventually(() => isServing(cluster, 'c'));
    t.strictSame(await readAll(cluster, 'c'), ['new']);
    await cluster.restart('c');
    await cluster.run(3000);
    t.ok(await isServing(cluster, 'c'), 'and it is no old copy any more');
  });
}

t.test('a killed node is not mistaken for a rolled-back one', async (t) => {
  const cluster = await Cluster.joined();
  for (let i = 0; i < 10; i++) {
    await setAll(cluster, 'a', `v${i}`);
    await cluster.run(500 * i);
    await cluster.restart('bca'[i % 3]!);
    await cluster.linked();
  }
  t.notOk(cluster.log.some((line) => line.includes('excluded from quorums until it has recovered')));
});
