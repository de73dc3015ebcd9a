/** A volume that is detached loses its unsynced writes while the boot id stays. The node must recover them before it votes. */

import t from 'tap';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { RecordStore } from '../../src/storage/records/record-store.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

async function get(cluster: Cluster, at: string): Promise<string> {
  return brief(await cluster.until(cluster.client(at).get('k')));
}

/** All replicas have synced the old value. Only a and c have the new one, and c has not synced it. */
async function unsyncedAtC(options: ClusterOptions): Promise<{ cluster: Cluster; rollBack: () => void }> {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' }, ...options });
  await cluster.until(cluster.client('a').set('k', 'old', { quorum: 3 }));
  await cluster.run(3000);
  await cluster.stop('b');
  const rollBack = cluster.disk('c').copy();
  await cluster.until(cluster.client('a').set('k', 'new'));
  cluster.crash('a');
  return { cluster, rollBack };
}

/** A torn log may keep an unsynced write by chance, so the disk is also put back. */
function detach(cluster: Cluster, rollBack: () => void): void {
  cluster.detachVolume('c');
  rollBack();
}

/** Ways in which c loses the new value. Afterwards c runs. */
const LOSSES: Record<string, (cluster: Cluster, rollBack: () => void) => Promise<void>> = {
  'the node is killed': async (cluster, rollBack) => {
    detach(cluster, rollBack);
    await cluster.restart('c');
  },
  'the node restarts in a new container': async (cluster, rollBack) => {
    detach(cluster, rollBack);
    cluster.machine('c').counters.clear();
    await cluster.restart('c');
  },
  'the first restart fails': async (cluster, rollBack) => {
    detach(cluster, rollBack);
    cluster.takePort('c');
    await cluster.restart('c').catch(() => {});
    cluster.takePort('c', false);
    await cluster.restart('c');
  },
  'the node keeps running and reopens its storage': (cluster, rollBack) => failAndReopen(cluster, rollBack),
  'the node reads the lost write from its failed storage, and then reopens it': async (cluster, rollBack) => {
    const { forgetMemory } = RecordStore.prototype;
    let failed: RecordStore | undefined;
    const restore = patch(RecordStore.prototype, {
      forgetMemory() {
        failed = this;
        forgetMemory.call(this);
      },
    });
    const { hashHi, hashLo, bytes, length } = hashedKey(await loadKeyHasher(), Buffer.from('k'));
    await failAndReopen(cluster, () => {
      failed!.find(hashHi, hashLo, bytes, 0, length);
      rollBack();
    }).finally(restore);
  },
};

async function failAndReopen(cluster: Cluster, whileFailed: () => void): Promise<void> {
  const disk = cluster.disk('c');
  disk.failure = 'input/output error';
  void cluster.client('c').set('other', 'x');
  await cluster.eventually(() => cluster.log.some((line) => line.startsWith('c error storage failed')));
  whileFailed();
  disk.failure = undefined;
  await cluster.eventually(() => cluster.log.some((line) => line.startsWith('c info storage reopened')));
}

for (const [how, lose] of Object.entries(LOSSES)) {
  t.test(`no stale read after a detach when ${how}`, async (t) => {
    const { cluster, rollBack } = await unsyncedAtC({});
    await lose(cluster, rollBack);
    t.strictSame(cluster.storedValues('k', ['b', 'c']), ['old', 'old']);
    await cluster.restart('b');
    await cluster.run(15_000);
    t.equal(await get(cluster, 'b'), 'QUORUM_UNAVAILABLE!');
    await cluster.restart('a');
    await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
    t.strictSame(cluster.storedValues('k', ['c']), ['new']);
  });
}

t.test('a killed node keeps its vote, with unsynced writes too', async (t) => {
  const { cluster } = await unsyncedAtC({});
  await cluster.restart('c');
  await cluster.restart('c');
  t.equal((await cluster.status('c')).state, 'serving');
  await cluster.restart('b');
  await cluster.linked();
  t.equal(await get(cluster, 'b'), 'new');
  t.equal(cluster.machine('c').counters.size, 1, 'the counters of earlier runs are removed');
  await cluster.stop('c');
  t.equal(cluster.machine('c').counters.size, 0, 'a graceful shutdown removes the last one');
});

t.test('a detach costs no vote when nothing was lost', async (t) => {
  for (const fsync of ['everysec', 'always'] as const) {
    const { cluster } = await unsyncedAtC({ options: { fsync } });
    if (fsync === 'everysec') await cluster.stop('c');
    cluster.detachVolume('c');
    cluster.machine('c').counters.clear();
    await cluster.restart('c');
    t.equal((await cluster.status('c')).state, 'serving', fsync);
  }
});
