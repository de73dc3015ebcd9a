/** What a replica may have forgotten costs its vote, however it came about and whatever happens next; and it heals. */
import t from 'tap';
import { ALL_SLOTS } from '../../src/ring/slot.ts';
import { Cluster } from '../support/cluster.ts';
import { codeOf } from '../support/code-of.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);

async function setAll(cluster: Cluster, at: string, value: string, quorum = 0): Promise<void> {
  const client = cluster.client(at);
  const answers = KEYS.map((key) => client.set(key, value, { quorum }));
  const outcomes = (await cluster.until(Promise.all(answers))).map(brief);
  client.close();
  if (outcomes.some((outcome) => outcome !== 'done')) throw new Error(`not all written: ${outcomes.join()}`);
}

/** The different answers that a node gives for all keys. */
async function readAll(cluster: Cluster, at: string): Promise<string[]> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  client.close();
  return [...new Set(answers.map(brief))].sort();
}

async function stateOf(cluster: Cluster, name: string): Promise<unknown> {
  return (await cluster.status(name)).state;
}

/** All have the old values on disk; the new ones are with a and c only, and c has not synced them. */
async function newValuesAtAAndC(): Promise<Cluster> {
  const cluster = await Cluster.joined({ options: { fsync: 'everysec' } });
  await setAll(cluster, 'a', 'old', 3);
  await cluster.run(3000);
  cluster.pause('b');
  await setAll(cluster, 'a', 'new');
  return cluster;
}

/** b comes back with its old values and a goes: whatever b and c agree on now would be stale. */
async function leaveOnlyBAndC(cluster: Cluster): Promise<void> {
  cluster.crash('b');
  cluster.crash('a');
  await cluster.until(cluster.start('b'));
  await cluster.run(20_000);
}

t.test('a loss of power is remembered by the start after one that failed', async (t) => {
  const cluster = await newValuesAtAAndC();
  cluster.losePower('c');
  cluster.takePort('c');
  t.equal(await codeOf(cluster.until(cluster.start('c'))), 'CONNECT_FAILED');
  cluster.crash('c');
  cluster.takePort('c', false);
  await cluster.until(cluster.start('c'));
  await leaveOnlyBAndC(cluster);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
  await cluster.until(cluster.start('a'));
  await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
  t.strictSame(await readAll(cluster, 'c'), ['new']);
});

t.test('a loss of power is remembered by the start after one that was killed at any moment', async (t) => {
  for (const afterMs of [0.1, 0.3, 0.6, 1, 1.5, 2, 3, 5, 20]) {
    const cluster = await newValuesAtAAndC();
    cluster.losePower('c');
    void cluster.start('c').catch(() => undefined);
    await cluster.run(afterMs);
    cluster.crash('c');
    await cluster.until(cluster.start('c'));
    await leaveOnlyBAndC(cluster);
    t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!'], `killed after ${afterMs} ms`);
  }
});

t.test('a loss from a corrupt log is remembered across failed starts', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'old', 3);
  await cluster.run(3000);
  await cluster.restart('c');
  await cluster.linked();
  cluster.pause('b');
  await setAll(cluster, 'a', 'new');
  cluster.crash('c');
  cluster.disk('c').cutLog();
  const machine = cluster.machine('c');
  const { options } = machine;
  machine.options = { ...options, name: 'other' };
  for (let i = 0; i < 3; i++) {
    t.equal(await codeOf(cluster.until(cluster.start('c'))), 'NOT_A_MEMBER');
    cluster.crash('c');
  }
  machine.options = options;
  await cluster.until(cluster.start('c'));
  await leaveOnlyBAndC(cluster);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
});

t.test('a replica that drops part of a corrupt log on reopening becomes non-voting', async (t) => {
  const cluster = await newValuesAtAAndC();
  const disk = cluster.disk('c');
  disk.cutLog();
  disk.failure = 'input/output error';
  await cluster.until(cluster.client('c').set('other', 'x', { budgetMs: 100 }));
  disk.failure = undefined;
  await cluster.eventually(() => cluster.log.some((line) => line.startsWith('c info storage reopened')));
  await leaveOnlyBAndC(cluster);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
  await cluster.until(cluster.start('a'));
  await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
  t.strictSame(await readAll(cluster, 'c'), ['new']);
});

t.test('a replica that reopens an empty log is non-voting, also after a restart', async (t) => {
  for (const isRestarted of [false, true]) {
    const cluster = await newValuesAtAAndC();
    const disk = cluster.disk('c');
    disk.cutLog();
    disk.failure = 'input/output error';
    await cluster.until(cluster.client('c').set('other', 'x', { budgetMs: 100 }));
    disk.failure = undefined;
    await cluster.run(5000);
    if (isRestarted) await cluster.restart('c');
    await leaveOnlyBAndC(cluster);
    t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
    await cluster.until(cluster.start('a'));
    await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
    t.strictSame(await readAll(cluster, 'c'), ['new']);
  }
});

t.test('a reopen that drops the log does not bring back the trees of the last shutdown', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'old', 3);
  await cluster.stop('c');
  await cluster.until(cluster.start('c'));
  await cluster.linked();
  const disk = cluster.disk('c');
  disk.cutLog();
  // The engine reports the damage twice, and a start that hears of it distrusts the checkpoint anyway.
  for (let reopens = 0; reopens < 2; reopens++) {
    disk.failure = 'input/output error';
    await cluster.until(cluster.client('c').set('other', 'x', { budgetMs: 100 }));
    disk.failure = undefined;
    await cluster.run(5000);
    await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
  }
  await setAll(cluster, 'a', 'new', 3);
  cluster.crash('c');
  await cluster.until(cluster.start('c'));
  const [inA, inC] = ['a', 'c'].map((name) => cluster.machine(name).parts!.trees);
  await cluster.eventually(() => inC!.builtCount === ALL_SLOTS.length);
  t.strictSame(inC!.digest(ALL_SLOTS), inA!.digest(ALL_SLOTS));
});

t.test('damage that was recovered does not cost the vote again after a kill', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'v', 3);
  while ((await stateOf(cluster, 'c')) === 'serving') {
    await cluster.stop('c');
    cluster.damageLog('c');
    await cluster.restart('c');
  }
  await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
  await cluster.restart('c');
  t.equal(await stateOf(cluster, 'c'), 'serving');
});

t.test('a founder whose log is gone still knows its cluster after a restart', async (t) => {
  const cluster = await Cluster.joined();
  const { epoch } = await cluster.status('a');
  const disk = cluster.disk('a');
  disk.cutLog();
  disk.failure = 'input/output error';
  await cluster.until(cluster.client('a').set('other', 'x', { budgetMs: 100 }));
  disk.failure = undefined;
  await cluster.eventually(() => cluster.log.some((line) => line.startsWith('a info storage reopened')));
  await cluster.run(1000);
  await cluster.stop('a');
  await cluster.until(cluster.start('a'));
  t.matchStrict(await cluster.status('a'), { epoch, state: 'syncing' });
  await cluster.eventually(async () => (await stateOf(cluster, 'a')) === 'serving');
});

t.test('a replica that lost its disk does not trust the report of one with a truncated log', async (t) => {
  const cluster = await newValuesAtAAndC();
  // b has lost nothing by it, but cannot know that; what c had is with a alone, which goes before c has it back.
  cluster.losePower('b');
  cluster.crash('c');
  cluster.disk('c').lose();
  cluster.network.setDelay('a', 'c', [300, 300]);
  await cluster.until(cluster.start('b'));
  await cluster.until(cluster.start('c'));
  cluster.crash('a');
  await cluster.run(30_000);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
  await cluster.until(cluster.start('a'));
  for (const name of ['b', 'c'])
    await cluster.eventually(async () => (await stateOf(cluster, name)) === 'serving');
  t.strictSame(await readAll(cluster, 'c'), ['new']);
});

t.test('a founder that loses its disk and then its power rejoins as non-voting', async (t) => {
  const cluster = await Cluster.joined({ options: { fsync: 'everysec' } });
  const { epoch } = await cluster.status('a');
  await setAll(cluster, 'c', 'v');
  cluster.crash('a');
  cluster.disk('a').lose();
  cluster.isolate('a');
  await cluster.until(cluster.start('a'));
  await cluster.run(3000);
  cluster.losePower('a');
  await cluster.until(cluster.start('a'));
  cluster.heal();
  await cluster.eventually(async () => (await cluster.status('a')).epoch === Number(epoch) + 1);
  t.ok(
    cluster.log.some((line) => line.startsWith('a warn this node may have lost its data')),
    'it knows what it has lost',
  );
  await cluster.eventually(async () => (await stateOf(cluster, 'a')) === 'serving');
  cluster.crash('c');
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'a'), ['v']);
});

t.test('a corrupt record on a peer does not block recovery from a lost disk forever', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'v', 3);
  await cluster.run(3000);
  cluster.crash('a');
  cluster.disk('a').corrupt(cluster.engineKey('key-7'), 8);
  cluster.disk('a').garble(cluster.engineKey('key-8'));
  await cluster.until(cluster.start('a'));
  cluster.crash('c');
  cluster.disk('c').lose();
  await cluster.until(cluster.start('c'));
  await cluster.run(5000);
  t.matchStrict(await cluster.status('c'), { sync: { problem: /is corrupt/ } }, 'the status gives the cause');
  // No copy of this record is provably the same, so only a write can replace it.
  await cluster.until(cluster.client('a').set('key-8', 'v'));
  await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving');
  cluster.crash('b');
  await cluster.run(3000);
  t.strictSame(await readAll(cluster, 'a'), ['v'], 'a and c have everything');
});

t.test('when two disks are lost together, both recover from the third', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'v', 3);
  for (const name of ['b', 'c']) {
    cluster.crash(name);
    cluster.disk(name).lose();
  }
  await cluster.until(Promise.all([cluster.start('b'), cluster.start('c')]));
  for (const name of ['b', 'c'])
    await cluster.eventually(async () => (await stateOf(cluster, name)) === 'serving');
  cluster.crash('a');
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'b'), ['v']);
});

t.test('a record that is corrupt on disk but intact in memory is rewritten', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'v', 3);
  await cluster.run(3000);
  cluster.disk('a').corrupt(cluster.engineKey('key-7'), 8);
  cluster.crash('c');
  cluster.disk('c').lose();
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => (await stateOf(cluster, 'c')) === 'serving', 5000);
  t.ok(cluster.isSound('a', 'key-7'), 'on the disk of a');
});

t.test('a recovery that waits for a dead node completes once that node is replaced', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'a', 'v', 3);
  cluster.loseDisk('c');
  cluster.network.setDelay('a', 'c', [300, 300]);
  await cluster.until(cluster.start('c'));
  cluster.crash('a');
  await cluster.run(30_000);
  t.matchStrict(await cluster.status('c'), { state: 'syncing', sync: { problem: /from a is still needed/ } });
  cluster.loseDisk('a');
  await cluster.until(cluster.start('a'));
  for (const name of ['a', 'c'])
    await cluster.eventually(async () => (await stateOf(cluster, name)) === 'serving');
  cluster.crash('b');
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'c'), ['v']);
});
