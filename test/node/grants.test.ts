/** A replica votes only with a stored grant, and on a withheld key only once it has rewritten it. */
import t from 'tap';
import { REWRITES_MAX } from '../../src/node/background/abandoned-promises.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import { CLUSTER_KEY, UNSYNCED_KEY } from '../../src/storage/keyspace.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import type { LogDisk } from '../support/log-disk.ts';
import { RespClient } from '../support/resp-client.ts';

const dropGrant = (disk: LogDisk) => disk.edit(UNSYNCED_KEY, undefined);

const CASES: readonly [name: string, change: (disk: LogDisk) => void, state: string][] = [
  ['an untouched directory votes', () => {}, 'serving'],
  ['a directory without its grant recovers', dropGrant, 'syncing'],
  [
    'a directory with a malformed grant recovers',
    (disk) => disk.edit(UNSYNCED_KEY, Uint8Array.of(0, 0)),
    'syncing',
  ],
  [
    'a directory from before its first configuration recovers',
    (disk) => {
      dropGrant(disk);
      disk.edit(CLUSTER_KEY, undefined);
    },
    'syncing',
  ],
];

for (const [name, change, state] of CASES) {
  t.test(name, async (t) => {
    const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
    await cluster.stop('b');
    change(cluster.disk('b'));
    await cluster.restart('b');
    t.equal((await cluster.status('b')).state, state);
    await cluster.run(10);
    t.ok(cluster.disk('b').has(UNSYNCED_KEY), 'the state is stored');
  });
}

t.test('a sole member with a full loss starts only once a seed responds, or without seeds', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const machine = cluster.machine('a');
  const { options } = machine;
  await cluster.stop('a');
  machine.options = { ...options, restored: true };
  void cluster.start('a');
  await cluster.run(1000);
  cluster.crash('a');
  machine.options = { ...options, join: ['b:7400'] };
  await t.rejects(cluster.restart('a'), { code: 'JOIN_REFUSED' }, 'also after an interrupted start');
  machine.options = options;
  await cluster.restart('a');
  t.equal((await cluster.status('a')).state, 'serving');
});

t.test('a former peer ends the wait of a one-member copy', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  await cluster.stop('a');
  const putBack = cluster.disk('a').copy();
  await cluster.restart('a');
  cluster.add('b');
  await cluster.restart('b');
  await cluster.settled();
  cluster.crash('a');
  putBack();
  const machine = cluster.machine('a');
  machine.options = { ...machine.options, founderWaitMs: 3_600_000 };
  await cluster.restart('a');
  t.equal((await cluster.status('a')).state, 'syncing');
});

t.test('a restarted node is syncing until a silent peer has had its time, and then votes', async (t) => {
  const cluster = await Cluster.formed();
  cluster.pause('a');
  cluster.crash('c');
  const started = cluster.start('c');
  await cluster.run(1000);
  t.matchStrict(await cluster.status('c'), { state: 'syncing', sync: { problem: /waiting to hear/ } });
  await cluster.until(started);
  t.equal((await cluster.status('c')).state, 'serving');
});

/** Restarts all nodes after refused writes of these keys, whose released promises are still stored. None has the full-vote marker. */
async function restartedWithPromises(nodes: readonly string[], keys: readonly string[]) {
  const cluster = await Cluster.formed({ nodes, options: { holdFeatureLevel: true }, hasLargeFiles: true });
  const writer = await RespClient.connect(cluster, 'a');
  await cluster.until(Promise.all(keys.map((key) => writer.ask('SET', key, 'v', 'XX'))));
  for (const name of nodes) await cluster.stop(name);
  return { cluster, started: Promise.all(nodes.map((name) => cluster.start(name))) };
}

for (const nodes of [['a'], ['a', 'b', 'c']])
  t.test(`once a restart of ${nodes} has ended, the keys with a released promise can be read`, async (t) => {
    const { cluster, started } = await restartedWithPromises(nodes, ['k']);
    await cluster.until(started);
    const reader = await RespClient.connect(cluster, 'a');
    t.strictSame(await reader.lines('GET k', 'KEYS *'), ['$-1', '[]']);
  });

t.test('only a limited number of withheld keys are rewritten at a time', async (t) => {
  const keys = Array.from({ length: 2 * REWRITES_MAX }, (_, i) => `k${i}`);
  const { cluster, started } = await restartedWithPromises(['a'], keys);
  const { rewrite } = Coordinator.prototype;
  const rewrites = { inFlight: 0, most: 0 };
  t.teardown(
    patch(Coordinator.prototype, {
      async rewrite(this: Coordinator, key) {
        rewrites.most = Math.max(rewrites.most, ++rewrites.inFlight);
        await rewrite.call(this, key);
        rewrites.inFlight--;
      },
    }),
  );
  await cluster.until(started);
  t.strictSame([rewrites.most, cluster.machine('a').parts!.promises.hasNonVotingKeys], [REWRITES_MAX, false]);
});
