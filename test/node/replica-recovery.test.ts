/** A replica that has lost its data: let in again, without a vote until it has synced, then like the others. */
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { recoveryLine } from '../../src/monitoring/progress-text.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);

async function setAll(cluster: Cluster, at: string, value: string, quorum = 0): Promise<void> {
  const client = cluster.client(at);
  const answers = KEYS.map((key) => client.set(key, value, { quorum }));
  for (const answer of await cluster.until(Promise.all(answers))) t.equal(brief(answer), 'done');
  client.close();
}

async function readAll(cluster: Cluster, at: string): Promise<string[]> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  client.close();
  return [...new Set(answers.map(brief))].sort();
}

/** How many of the keys a node has stored. */
function stored(cluster: Cluster, name: string): number {
  return KEYS.filter((key) => cluster.stored(name, key) !== undefined).length;
}

async function slotsLeft(cluster: Cluster, name: string): Promise<number> {
  const { sync } = (await cluster.status(name)) as { sync?: { slotsLeft: number } };
  return sync?.slotsLeft ?? 0;
}

t.test('a node that lost its disk takes its place again, and has everything before it votes', async (t) => {
  const cluster = await Cluster.formed();
  await setAll(cluster, 'a', 'v');
  cluster.crash('c');
  cluster.disk('c').lose();
  await cluster.until(cluster.start('c'));
  t.ok((await slotsLeft(cluster, 'c')) > 0, 'it says how far it is');
  t.strictSame(await readAll(cluster, 'c'), ['v'], 'it asks the others');
  await cluster.eventually(async () => (await slotsLeft(cluster, 'c')) === 0);
  t.equal(stored(cluster, 'c'), 60);
  cluster.crash('a');
  await cluster.run(3000);
  t.strictSame(await readAll(cluster, 'c'), ['v'], 'now its word counts');
  await setAll(cluster, 'c', 'w');
  t.strictSame(await readAll(cluster, 'b'), ['w']);
});

t.test('a recovering replica does not count towards a majority', async (t) => {
  const cluster = await Cluster.formed();
  // Only a and c have it.
  cluster.pause('b');
  await setAll(cluster, 'a', 'v');
  cluster.crash('c');
  cluster.disk('c').lose();
  cluster.crash('b');
  await cluster.run(500);
  const starting = cluster.start('c');
  await cluster.run(2000);
  cluster.crash('a');
  await cluster.until(cluster.start('b'));
  // b has never had the keys, c has lost them: without a, no node may say that they are absent.
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!']);
  await cluster.until(cluster.start('a'));
  await cluster.until(starting);
  await cluster.eventually(async () => (await slotsLeft(cluster, 'c')) === 0);
  cluster.crash('a');
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'b'), ['v'], 'b and c have it now');
});

longTest('recovery resumes after a crash', async (t) => {
  for (let step = 1; step <= 6; step++) {
    const cluster = await Cluster.formed({ seed: step, delayMs: [1, 20] });
    await setAll(cluster, 'a', 'v');
    cluster.crash('c');
    cluster.disk('c').lose();
    await cluster.until(cluster.start('c'));
    await cluster.run(150 * step);
    await cluster.restart('c');
    await cluster.eventually(async () => (await slotsLeft(cluster, 'c')) === 0);
    t.equal(stored(cluster, 'c'), 60, `step ${step}`);
    cluster.crash('b');
    await cluster.run(3000);
    t.strictSame(await readAll(cluster, 'c'), ['v'], `step ${step}`);
  }
});

t.test('writes during recovery reach the recovering replica', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [1, 10] });
  await setAll(cluster, 'a', 'v');
  cluster.crash('c');
  cluster.disk('c').lose();
  const starting = cluster.start('c');
  for (let round = 0; round < 10; round++) {
    await setAll(cluster, round % 2 === 0 ? 'a' : 'b', `w${round}`);
    await cluster.run(100);
  }
  await cluster.until(starting);
  await cluster.eventually(async () => (await slotsLeft(cluster, 'c')) === 0);
  cluster.crash('a');
  await cluster.run(3000);
  t.strictSame(await readAll(cluster, 'b'), ['w9']);
});

t.test('a node that lost acknowledged writes in a power loss recovers before it votes', async (t) => {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' } });
  await setAll(cluster, 'a', 'old', 3);
  await cluster.run(3000);
  // a and c accept, and c has not synced yet when its power fails.
  cluster.pause('b');
  await setAll(cluster, 'a', 'new');
  cluster.losePower('c');
  cluster.crash('b');
  await cluster.until(cluster.start('c'));
  t.ok(
    cluster.log.some((line) => line.includes('the end of its log')),
    'it knows',
  );
  cluster.crash('a');
  await cluster.until(cluster.start('b'));
  await cluster.run(15_000);
  t.strictSame(await readAll(cluster, 'b'), ['QUORUM_UNAVAILABLE!'], 'b and c must not agree on what is old');
  await cluster.until(cluster.start('a'));
  await cluster.eventually(async () => (await slotsLeft(cluster, 'c')) === 0);
  t.strictSame(await readAll(cluster, 'c'), ['new']);
});

t.test('no recovery is needed after kill -9, or with fsync=always', async (t) => {
  const killed = await Cluster.formed({ options: { fsync: 'everysec' } });
  await setAll(killed, 'a', 'v');
  await killed.restart('c');
  t.equal(await slotsLeft(killed, 'c'), 0);
  const synced = await Cluster.formed({ options: { fsync: 'always' } });
  await setAll(synced, 'a', 'v');
  synced.losePower('c');
  await synced.until(synced.start('c'));
  t.equal(await slotsLeft(synced, 'c'), 0);
  const stopped = await Cluster.formed({ options: { fsync: 'everysec' } });
  await stopped.stop('c');
  stopped.losePower('c');
  await stopped.until(stopped.start('c'));
  t.equal(await slotsLeft(stopped, 'c'), 0, 'nor a loss of power after a stop in good order');
});

longTest('when all machines lost their power two of three are enough to go on', async (t) => {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' } });
  await setAll(cluster, 'a', 'v', 3);
  await cluster.run(3000);
  for (const name of cluster.names) cluster.losePower(name);
  await Promise.all([cluster.until(cluster.start('a')), cluster.until(cluster.start('c'))]);
  await cluster.run(20_000);
  t.strictSame(await readAll(cluster, 'a'), ['v']);
  await setAll(cluster, 'c', 'w');
  // When the third comes back it hears of everything, and is heard.
  await cluster.until(cluster.start('b'));
  await cluster.eventually(async () => (await slotsLeft(cluster, 'b')) === 0);
  cluster.crash('a');
  await cluster.run(8000);
  t.strictSame(await readAll(cluster, 'b'), ['w']);
});

t.test('a possible loss is logged when its slots vote, while others are still recovering', async (t) => {
  const cluster = await Cluster.formed({ options: { replicas: 2 } });
  for (const name of cluster.names) cluster.crash(name);
  for (const machine of [cluster.machine('a'), cluster.machine('c')])
    machine.options = { ...machine.options, restored: true };
  await cluster.until(Promise.all([cluster.start('a'), cluster.start('c')]));
  await cluster.run(20_000);
  t.ok((await slotsLeft(cluster, 'a')) > 0, 'the slots that a shares with b');
  t.ok(cluster.log.some((line) => /^[ac] error .*several replicas lost data together/.test(line)));
});

t.test('a single-node cluster logs the possible loss and serves at once', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { fsync: 'everysec' } });
  await setAll(cluster, 'a', 'v');
  await cluster.run(3000);
  cluster.losePower('a');
  await cluster.until(cluster.start('a'));
  t.strictSame(await readAll(cluster, 'a'), ['v']);
  t.equal(cluster.log.filter((line) => line.includes('recent writes of slots without another')).length, 1);
});

t.test('the founder lost its disk: the next member lets it in', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'b', 'v');
  cluster.crash('a');
  cluster.add('a2', { name: 'a', join: ['b:7400'] });
  await cluster.until(cluster.start('a2'));
  await cluster.eventually(async () => (await slotsLeft(cluster, 'a2')) === 0);
  t.equal(stored(cluster, 'a2'), 60);
  t.strictSame(await readAll(cluster, 'a2'), ['v']);
});

t.test('a founder that lost its disk and bootstrapped a new cluster rejoins the original', async (t) => {
  const cluster = await Cluster.joined();
  const { epoch } = await cluster.status('a');
  await setAll(cluster, 'b', 'v');
  cluster.crash('a');
  cluster.disk('a').lose();
  cluster.isolate('a');
  await cluster.until(cluster.start('a'));
  cluster.heal();
  await cluster.eventually(async () => (await cluster.status('a')).epoch === Number(epoch) + 1);
  await cluster.eventually(async () => (await slotsLeft(cluster, 'a')) === 0);
  t.equal(stored(cluster, 'a'), 60);
  t.strictSame(await readAll(cluster, 'a'), ['v']);
});

t.test('a founder that holds records of a new cluster by then refuses everything', async (t) => {
  const cluster = await Cluster.joined();
  await setAll(cluster, 'b', 'v');
  cluster.crash('a');
  cluster.disk('a').lose();
  cluster.isolate('a');
  await cluster.until(cluster.start('a'));
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'mine'))), 'done');
  cluster.heal();
  await cluster.eventually(() =>
    cluster.log.some((line) => line.startsWith('a error') && line.includes('refuses')),
  );
  t.equal(brief(await cluster.until(cluster.client('a').get('k'))), 'NOT_A_MEMBER!');
  t.strictSame(await readAll(cluster, 'b'), ['v'], 'the others go on');
});

t.test('a replaced node no longer votes', async (t) => {
  const cluster = await Cluster.formed();
  await setAll(cluster, 'a', 'v');
  cluster.isolate('c');
  await cluster.run(8000);
  cluster.add('c2', { name: 'c' });
  await cluster.until(cluster.start('c2'));
  cluster.heal();
  await cluster.run(15_000);
  t.strictSame(await readAll(cluster, 'c2'), ['v']);
  const answer = brief(await cluster.until(cluster.client('c').set('key-1', 'x')));
  t.equal(answer, 'NOT_A_MEMBER!', 'and knows it');
});

t.test('the status of a recovery reports an obstacle only if there is one', async (t) => {
  const cluster = await Cluster.formed();
  const line = async () => recoveryLine(readStatus(await cluster.status('c')).sync);
  cluster.loseDisk('c');
  cluster.network.setDelay('a', 'c', [100, 100]);
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => /^[1-9]/.test(await line()));
  t.matchStrict(await line(), /left; data from a and b is still needed$/);
  cluster.crash('a');
  await cluster.eventually(async () =>
    /; data from a is still needed, but a is unavailable/.test(await line()),
  );
});
