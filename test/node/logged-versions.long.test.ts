/** Replicas that know the versions of their uncached records, under corruption, storage failure and memory pressure. */
import t from 'tap';
import { LoggedVersions } from '../../src/storage/records/logged-versions.ts';
import { ColdCluster, VALUE } from '../support/cold-cluster.ts';

const MIB = 1024 * 1024;
const SCRUB_MS = 310_000;

async function withColdKey(options = {}): Promise<ColdCluster> {
  const cold = await ColdCluster.start(options);
  await cold.store(['k']);
  return cold;
}

t.test('a corrupt record that was only confirmed is repaired when its value is needed', async (t) => {
  const cold = await withColdKey();
  const { cluster } = cold;
  cluster.disk('b').corruptEntry(cluster.engineKey('k'));
  t.matchStrict(await cluster.until(cluster.client('a').get('k', { quorum: 3 })), { kind: 'value' });
  t.notOk(cluster.isSound('b', 'k'));
  t.matchStrict(await cold.send('b', ['k'], 'GET'), [new RegExp(VALUE)]);
  await cluster.eventually(() => cluster.isSound('b', 'k'));
  t.strictSame(cluster.storedValues('k'), [VALUE, VALUE, VALUE]);
});

t.test('a replica that has found its record corrupt no longer confirms it', async (t) => {
  const cold = await withColdKey();
  const { cluster } = cold;
  await cluster.stop('c');
  cluster.disk('b').corruptEntry(cluster.engineKey('k'));
  t.matchStrict(await cold.send('a', ['k'], 'GET'), [new RegExp(VALUE)]);
  await cold.send('b', ['k'], 'GET');
  t.matchStrict(await cold.send('a', ['k'], 'GET'), [/QUORUM|CLUSTERDOWN|TRYAGAIN/]);
});

t.test('the scrub leads to the repair of records whose versions are known', async (t) => {
  const cold = await ColdCluster.start();
  const { cluster } = cold;
  const keys = ['corrupt value', 'unreadable key'] as const;
  await cold.store(keys);
  cluster.disk('b').corruptEntry(cluster.engineKey(keys[0]));
  cluster.disk('b').loseEntry(cluster.engineKey(keys[1]));
  t.notOk(keys.some((key) => cluster.isSound('b', key)));
  await cluster.run(SCRUB_MS);
  await cluster.eventually(() => keys.every((key) => cluster.isSound('b', key)));
  for (const key of keys) t.strictSame(cluster.storedValues(key), [VALUE, VALUE, VALUE], key);
});

t.test('a key that is corrupt on all replicas fails, and can be set', async (t) => {
  const cold = await withColdKey();
  const { cluster } = cold;
  for (const name of cluster.names) cluster.disk(name).corruptEntry(cluster.engineKey('k'));
  t.matchStrict(await cold.send('a', ['k'], 'GET'), [/^-/]);
  t.strictSame(await cold.send('a', ['k'], 'SET', 'new'), ['+OK']);
  t.matchStrict(await cold.send('b', ['k'], 'GET'), [/new/]);
});

t.test('a storage failure drops the versions, because the log may have lost their records', async (t) => {
  const cold = await withColdKey();
  const { cluster } = cold;
  const calls = t.capture(LoggedVersions.prototype, 'clear', LoggedVersions.prototype.clear);
  cluster.disk('b').failure = 'EIO: i/o error';
  await cold.send('a', ['other'], 'SET', VALUE);
  t.equal(calls().length, 1);
});

t.test('versions give way to other use, and return a minute after there is room', async (t) => {
  const cold = await withColdKey({ memoryLimitBytes: 104 * MIB });
  const { cluster } = cold;
  const { memory } = cluster.machine('b');
  const readsAt = async (mib: number, afterMs: number) => {
    memory.liveBytes = mib * MIB;
    await cluster.run(afterMs);
    await cold.evict();
    return cold.readsOf(() => cold.send('a', ['k'], 'SET', VALUE));
  };
  t.strictSame(await readsAt(91, 1000), [0, 0, 0]);
  t.strictSame(await readsAt(95, 1000), [0, 1, 0]);
  t.strictSame(await readsAt(60, 2000), [0, 1, 0]);
  t.strictSame(await readsAt(60, 60_000), [0, 0, 0]);
});

t.test('memory that versions hold is no reason to refuse keys', async (t) => {
  const cold = await withColdKey({ memoryLimitBytes: 104 * MIB });
  const { cluster } = cold;
  const { memory } = cluster.machine('b');
  const { clear } = LoggedVersions.prototype;
  // The reading includes their slab of 1 MiB, and only that takes it past the limit's reserve.
  memory.liveBytes = 100.5 * MIB;
  t.intercept(LoggedVersions.prototype, 'clear', {
    value(this: LoggedVersions) {
      memory.liveBytes = 70 * MIB;
      clear.call(this);
    },
  });
  const levels = new Set<string>();
  for (let i = 0; i < 30; i++) {
    await cluster.run(100);
    levels.add(cluster.machine('b').node!.space!.levelOf('memory'));
  }
  t.strictSame([...levels], ['enough']);
});
