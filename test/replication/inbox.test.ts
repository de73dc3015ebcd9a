/** Writes and prepare requests that wait for their key's record while the files are cold. */
import t from 'tap';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { keyRef, replicaRig, WordsClient } from './replica-rig.ts';

const KEY = keyRef('k');

function record(time: number, value = `v${time}`): RecordRef {
  const fields = { time, node: 1, tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  return new RecordRef().setWhole(encodeRecord(fields, KEY.hashLo));
}

/** The key has version 10, which is only on the disk. */
async function coldRig() {
  const rig = await replicaRig();
  const { disk } = rig;
  disk.setPageCacheShare(0);
  rig.replica.apply(KEY, record(10), false, rig.client, 1);
  await rig.settle();
  rig.client.take();
  rig.store.forgetMemory();
  disk.setCold(() => true);
  const before = disk.blockingReads;
  const { inbox } = rig.replica;
  return {
    ...rig,
    inbox,
    blockingReads: () => disk.blockingReads - before,
    prepare: (time: number, id: number, client = rig.client) =>
      inbox.promise(KEY, { time, node: 2 }, NO_VERSION, undefined, client, id),
    async replies(): Promise<string> {
      for (let i = 0; i < 3; i++) await rig.settle();
      return rig.client.take();
    },
  };
}

t.test('requests keep their order and their bytes', async (t) => {
  const { inbox, client, prepare, replies, blockingReads } = await coldRig();
  const first = record(11);
  inbox.apply(KEY, first, false, client, 1);
  first.bytes.fill(0);
  prepare(20, 2);
  inbox.apply(KEY, record(12), false, client, 3);
  t.equal(client.take(), '');
  t.strictSame((await replies()).split('; ').sort(), [
    '1 applied existed',
    '2 record 11.1 v11',
    '3 barred 20.2',
  ]);
  t.equal(blockingReads(), 0);
  t.notOk(inbox.has(KEY));
});

t.test('a release does not overtake its prepare request', async (t) => {
  const { inbox, client, prepare, replies } = await coldRig();
  prepare(20, 1);
  inbox.release(KEY, 20, 2);
  await replies();
  inbox.apply(KEY, record(12), false, client, 2);
  t.equal(await replies(), '2 applied existed');
});

t.test('a promise reports a repair that was stored during the load', async (t) => {
  const { replica, clock, prepare, replies } = await coldRig();
  prepare(20, 1);
  await clock.advanceAsync(0.5);
  replica.apply(KEY, record(15), true, new WordsClient(), 2);
  t.equal(await replies(), '1 record 15.1 v15');
});

t.test('a request is refused if its slot moves meanwhile', async (t) => {
  const { inbox, client, promises, prepare, replies } = await coldRig();
  prepare(20, 1);
  inbox.apply(KEY, record(21), false, client, 2);
  promises.since = () => 7;
  t.equal(await replies(), '1 refused EPOCH_MISMATCH; 2 refused EPOCH_MISMATCH');
  t.equal(promises.size, 0);
});

t.test('a request is dropped if its link closes meanwhile', async (t) => {
  const { promises, prepare, replies } = await coldRig();
  prepare(20, 1, Object.defineProperty(new WordsClient(), 'isConnected', { value: false }));
  await replies();
  t.equal(promises.size, 0);
});

t.test('beyond its memory bound, the inbox delivers at once and in order', async (t) => {
  const { inbox, client, replies, blockingReads } = await coldRig();
  for (let i = 1; i <= 5; i++) inbox.apply(KEY, record(10 + i, 'x'.repeat(1024 * 1024)), false, client, i);
  t.notOk(inbox.has(KEY));
  t.equal(blockingReads(), 1);
  t.equal(await replies(), [1, 2, 3, 4, 5].map((id) => `${id} applied existed`).join('; '));
});

t.test('a new key does not wait', async (t) => {
  const { inbox, client } = await coldRig();
  inbox.apply(keyRef('new'), record(11), false, client, 1);
  t.notOk(inbox.has(keyRef('new')));
});
