/** `kvcli cluster quorum` and the change behind it, against real nodes on a virtual clock. */
import t from 'tap';
import { connected, outcome } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const quorum = (cluster: Cluster, flags = '') =>
  kvcli(cluster, 'a', 'cluster', 'quorum', ...flags.split(' ').filter((word) => word !== ''));

/** `R/W` on each running node. */
async function quorums(cluster: Cluster): Promise<string[]> {
  const running = cluster.names.filter((name) => cluster.isRunning(name));
  const statuses = await Promise.all(running.map((name) => cluster.status(name)));
  return statuses.map(({ readQuorum, writeQuorum }) => `${readQuorum}/${writeQuorum}`);
}

t.test('without options it shows the quorums', async (t) => {
  const cluster = await Cluster.formed({ options: { writeQuorum: 3 } });
  t.equal((await quorum(cluster)).text, 'R = 2 (majority), W = 3 of 3 replicas: linearizable\n');
  t.strictSame((await quorum(cluster, '--json')).json(), [
    { replicas: 3, readQuorum: 0, writeQuorum: 3, r: 2, w: 3, linearizable: true },
  ]);
});

t.test('every node and a connected client use the new quorums, also after a restart', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const { exitCode, notes } = await quorum(cluster, '--write 3');
  t.strictSame([exitCode, notes, await quorums(cluster)], [0, [], ['2/3', '2/3', '2/3']]);
  await cluster.restart('a');
  await cluster.stop('c');
  await cluster.run(3000);
  t.matchStrict(await outcome(cluster, kv.set('k', 'v')), /^QUORUM_UNAVAILABLE: .* needs 3 of its 3/);
  t.equal((await quorum(cluster, '--write majority --force')).exitCode, 0);
  await cluster.run(1000);
  await cluster.until(kv.set('k', 'v'));
  t.equal(await cluster.until(kv.get('k')), 'v');
});

for (const [from, flags, lagging, expected] of [
  [[2, 2], '--read 1 --write 3', ['c'], ['2/2', '2/3', '1/3']],
  [[3, 1], '--read 2 --write 2', ['b', 'c'], ['3/1', '3/2', '2/2']],
  [[1, 3], '--read 2 --write 2', [], ['1/3', '2/3', '2/2']],
] as const) {
  t.test(`${expected.join(' to ')}: every read quorum has the earlier writes`, async (t) => {
    const keys = Array.from({ length: 20 }, (_, i) => `key-${i}`);
    let onAdopted = (_epoch: unknown): void => {};
    const cluster = await Cluster.formed({
      options: { readQuorum: from[0], writeQuorum: from[1], hintsMax: 0 },
      onLog: (_node, _level, message, { epoch }) => {
        if (message === 'cluster configuration') onAdopted(epoch);
      },
    });
    const client = cluster.client('a');
    // The lagging replicas miss writes that are acknowledged under the old W, and no hint records that.
    for (const name of lagging) await cluster.stop(name);
    for (const key of keys) await cluster.until(client.set(key, 'v'));
    for (const name of lagging) await cluster.until(cluster.start(name));
    await cluster.linked();
    const incomplete = () => keys.filter((key) => cluster.storedValues(key).includes(''));
    t.equal(incomplete().length > 0, lagging.length > 0, 'replicas lag before the change');

    const lastEpoch = ((await cluster.status('a')).epoch as number) + 2;
    const missing: string[][] = [];
    onAdopted = (epoch) => void (epoch === lastEpoch && missing.push(incomplete()));
    const { exitCode, text } = await quorum(cluster, flags);
    t.equal(exitCode, 0);
    t.strictSame(missing, [[], [], []], 'no replica lags when a node adopts the final quorums');
    const steps = [...text.matchAll(/^set R = (\d), W = (\d)/gm)].map(([, r, w]) => `${r}/${w}`);
    t.strictSame(steps, expected.slice(1));
    t.strictSame(await quorums(cluster), new Array(3).fill(expected[2]));
  });
}

t.test('it warns when reads stop being linearizable', async (t) => {
  const cluster = await Cluster.formed();
  t.matchStrict((await quorum(cluster, '--read 1 --write 3')).notes, [
    /not linearizable.*concurrent reads may disagree/,
  ]);
  t.matchStrict((await quorum(cluster, '--write 1')).notes, [/not linearizable.*stale.*only replica/]);
  t.strictSame((await quorum(cluster, '--read majority --write majority')).notes, []);
});

t.test('a change of N warns when it leaves a fixed quorum below a majority', async (t) => {
  const cluster = await Cluster.formed({ options: { readQuorum: 2, writeQuorum: 2 } });
  const replicas = (n: string) => kvcli(cluster, 'a', 'cluster', 'plan', 'replicas', n);
  t.matchStrict((await replicas('5')).notes, [/not linearizable with R = 2, W = 2 of 5 replicas/]);
  t.strictSame((await replicas('2')).notes, []);
});

t.test('a quorum above a lowered N does not block a change of the other', async (t) => {
  const cluster = await Cluster.formed({ options: { writeQuorum: 3 } });
  await cluster.change('a', 'replicas', { replicas: 2 });
  await cluster.run(1000);
  await cluster.settled();
  t.equal((await quorum(cluster, '--read 1')).exitCode, 0);
  t.strictSame(await quorums(cluster), ['1/2', '1/2', '1/2']);
});

t.test('R is not lowered if someone else changes the cluster meanwhile', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  cluster.clock.setTimer(5000, () => void kv.changeCluster({ change: 'quorum', writeQuorum: 2 }));
  t.matchStrict((await quorum(cluster, '--read 1 --write 3')).notes.at(-1), /changed by someone else/);
  t.strictSame(await quorums(cluster), ['2/2', '2/2', '2/2']);
});

t.test('a plan lists the steps and changes nothing', async (t) => {
  const cluster = await Cluster.formed();
  const { text } = await kvcli(cluster, 'a', ...'cluster plan quorum --read 1 --write 3'.split(' '));
  t.equal(text, 'set R = 2, W = 3\nrepair all members\nset R = 1, W = 3\n');
  t.strictSame(await quorums(cluster), ['2/2', '2/2', '2/2']);
});

t.test('it changes nothing while a member is down or data moves', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd'] });
  await cluster.change('a', 'pause');
  await cluster.change('a', 'leave', { name: 'd' });
  await cluster.run(2000);
  t.matchStrict((await quorum(cluster, '--read 1 --write 3')).notes.at(-1), /a rebalance is in progress/);
  cluster.crash('c');
  const { exitCode, notes } = await quorum(cluster, '--write 3');
  t.equal(exitCode, 2);
  t.matchStrict(notes.at(-1), /c is not responding.*--force/);
  t.strictSame(await quorums(cluster), ['2/2', '2/2', '2/2']);
});

t.test('a node that has missed a change does not pass its own quorums off as those in force', async (t) => {
  const cluster = await Cluster.formed();
  cluster.disk('a').failure = 'input/output error';
  t.equal(await cluster.change('b', 'quorum', { readQuorum: 3 }), 'done');
  for (const flags of ['--read majority', '--read majority --force']) {
    const { exitCode, notes } = await quorum(cluster, flags);
    t.not(exitCode, 0);
    t.matchStrict(notes.join(), /has a newer configuration with other quorums/);
  }
});

t.test('an interrupt leaves the larger quorums, and the same command finishes the change', async (t) => {
  const cluster = await Cluster.formed();
  const interrupt = new AbortController();
  cluster.clock.setTimer(5000, () => interrupt.abort());
  const args = '-h a:7400 cluster quorum --read 1 --write 3'.split(' ');
  const { exitCode, notes } = await interruptible(cluster, interrupt.signal, ...args);
  t.equal(exitCode, 2);
  t.matchStrict(notes.join('\n'), /stopped at R = 2, W = 3: run the same command again/);
  t.strictSame(await quorums(cluster), ['2/3', '2/3', '2/3']);
  t.matchStrict((await quorum(cluster, '--read 1 --write 3')).text, /^repair all members\n/);
  t.strictSame(await quorums(cluster), ['1/3', '1/3', '1/3']);
});

t.test('R is not lowered if a member fails before the repair', async (t) => {
  const cluster = await Cluster.formed();
  cluster.clock.setTimer(5000, () => cluster.crash('c'));
  t.equal((await quorum(cluster, '--read 1 --write 3')).exitCode, 2);
  t.strictSame(await quorums(cluster), ['2/3', '2/3']);
});

t.test('invalid quorums are refused', async (t) => {
  const cluster = await Cluster.formed();
  for (const [flags, message] of [
    ['--read 4', /the read quorum is 4, more than the 3 replicas/],
    ['--write most', /invalid write quorum "most"/],
    ['-r 1 -w 3', /use --read and --write/],
  ] as const) {
    const { exitCode, notes } = await quorum(cluster, flags);
    t.equal(exitCode, 2);
    t.matchStrict(notes, [message]);
  }
  t.matchStrict(await cluster.change('a', 'quorum'), /requires "readQuorum" or "writeQuorum"/);
  t.matchStrict(await cluster.change('a', 'quorum', { readQuorum: '2' }), /readQuorum must be an integer/);
  t.strictSame(await quorums(cluster), ['2/2', '2/2', '2/2']);
});

t.test('the library is refused a single step whose quorums miss the current ones', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const change = { change: 'quorum', readQuorum: 1, writeQuorum: 3 } as const;
  t.matchStrict(await outcome(cluster, kv.changeCluster(change)), /^BAD_REQUEST: .*first set R = 2, W = 3/);
  const { warnings } = await cluster.until(kv.planChange({ ...change, force: true }));
  t.matchStrict(warnings, [/not linearizable/, /kvcli repair --all/]);
  await cluster.until(kv.changeCluster({ ...change, force: true }));
  await cluster.settled();
  t.strictSame(await quorums(cluster), ['1/3', '1/3', '1/3']);
});
