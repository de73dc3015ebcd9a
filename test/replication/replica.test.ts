/** What a replica accepts, how it replies otherwise, and that every reply waits for the log. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { PageRef } from '../../src/collections/tree/page-source.ts';
import { AcceptedBound } from '../../src/replication/replica/accepted-bound.ts';
import { LocalRecords } from '../../src/replication/replica/local-records.ts';
import type { ReplicaOptions } from '../../src/replication/replica/replica-options.ts';
import { CORRUPT, MISSING } from '../../src/storage/records/record-store.ts';
import { encodeRecord, expiredForm } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { FLAG_FOR_WRITE, FLAG_VERSION_ONLY } from '../../src/wire/message-type.ts';
import { type ReplicaRig, replicaRig } from './replica-rig.ts';

function record(time: number, value: string | undefined, node = 2, expiryMs = 0): Uint8Array {
  const bytes = new TextEncoder().encode(value ?? '');
  return encodeRecord({ time, node, tombstone: value === undefined, expiryMs, value: bytes }, 7);
}

function apply(rig: ReplicaRig, id: number, bytes: Uint8Array, repair = false): void {
  rig.replica.apply(rig.key('k'), new RecordRef().setWhole(bytes), repair, rig.client, id);
}

async function applied(rig: ReplicaRig, bytes: Uint8Array, repair = false): Promise<string> {
  apply(rig, 1, bytes, repair);
  await rig.settle();
  return rig.client.take();
}

t.test('a higher version is accepted, and acknowledged only once it is in the log', async (t) => {
  const rig = await replicaRig();
  apply(rig, 5, record(10, 'a'));
  t.equal(rig.client.take(), '', 'nothing yet');
  await rig.settle();
  t.equal(rig.client.take(), '5 applied');
  t.equal(await applied(rig, record(11, 'b')), '1 applied existed');
  t.equal(await applied(rig, record(12, undefined)), '1 applied existed');
  t.equal(await applied(rig, record(13, 'c')), '1 applied', 'what was there was deleted');
});

t.test('the held version is accepted again, and a lower one is STALE', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'));
  t.equal(await applied(rig, record(10, 'a')), '1 applied', 'the same again');
  t.equal(await applied(rig, record(9, 'z')), '1 stale 10.2');
  t.equal(await applied(rig, record(10, 'z', 0)), '1 stale 10.2', 'equal times are told apart by the node');
  t.equal(await applied(rig, record(9, 'z'), true), '1 stale 10.2', 'a repair too');
});

t.test('STALE and the repeated acceptance of a queued record wait for the log too', async (t) => {
  const rig = await replicaRig();
  apply(rig, 1, record(10, 'a'));
  apply(rig, 2, record(9, 'z'));
  apply(rig, 3, record(10, 'a'));
  t.equal(rig.client.take(), '');
  await rig.settle();
  t.equal(rig.client.take(), '1 applied; 2 stale 10.2; 3 applied');
});

t.test('a version delivered by a repair and since replaced is still accepted from its writer', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'), true);
  await applied(rig, record(20, 'b'));
  t.equal(await applied(rig, record(10, 'a')), '1 applied');
  t.equal(await applied(rig, record(11, 'x')), '1 stale 20.2', 'another one is not');
});

t.test('a version counts as accepted if its expired form is held or was delivered by a repair', async (t) => {
  const rig = await replicaRig();
  await applied(rig, expiredForm(record(10, 'a', 2, 1000), 0, 7), true);
  t.equal(await applied(rig, record(10, 'a', 2, 1000)), '1 applied', 'it is what expired');
  rig.replica.forgetHistory();
  t.equal(await applied(rig, record(10, 'a', 2, 1000)), '1 applied', 'and that is seen without memory');
  await applied(rig, expiredForm(record(15, 'a', 2, 1000), 0, 7), true);
  await applied(rig, record(20, 'b'));
  t.equal(await applied(rig, record(15, 'a', 2, 1000)), '1 applied', 'remembered');
  await rig.clock.advanceAsync(2 * REQUEST_TIMEOUT_MS_MAX);
  t.equal(await applied(rig, record(10, 'a', 4, 1000)), '1 stale 20.2', 'another node of the same time');
});

t.test('after a restart the replica is unsure for the request lifetime', async (t) => {
  const rig = await replicaRig({ hasPast: true });
  await applied(rig, record(10, 'a'));
  t.equal(await applied(rig, record(9, 'z')), '1 unsure');
  t.equal(await applied(rig, record(9, 'z'), true), '1 stale 10.2', 'a repair is told what is higher');
  await rig.clock.advanceAsync(REQUEST_TIMEOUT_MS_MAX + 1);
  t.equal(await applied(rig, record(9, 'z')), '1 stale 10.2');
});

t.test(
  'after its storage failed it is unsure too: what it remembers may never have reached the log',
  async (t) => {
    const rig = await replicaRig();
    await applied(rig, record(30, 'b'), true);
    rig.fail();
    apply(rig, 1, record(40, 'c'), true);
    await rig.settle();
    t.equal(rig.client.take(), '1 lost');
    await rig.recover();
    await applied(rig, record(50, 'd'));
    t.equal(await applied(rig, record(40, 'c')), '1 unsure');
  },
);

t.test('a read returns the record, its version, or that it is unchanged', async (t) => {
  const rig = await replicaRig();
  const read = (time: number, versionOnly = false): string => {
    rig.replica.read(
      rig.key('k'),
      time,
      time === 0 ? 0 : 2,
      versionOnly ? FLAG_VERSION_ONLY : 0,
      rig.client,
      1,
    );
    return rig.client.take();
  };
  t.equal(read(0), '1 same', 'both hold nothing');
  t.equal(read(5), '1 version 0.0');
  await applied(rig, record(10, 'a'));
  t.equal(read(0), '1 record 10.2 a');
  t.equal(read(0, true), '1 version 10.2');
  t.equal(read(10), '1 same');
  t.equal(read(11), '1 version 10.2');
  t.equal(read(9), '1 record 10.2 a');
});

t.test('a read of a queued record answers with it as it was, once it is in the log', async (t) => {
  const rig = await replicaRig();
  apply(rig, 1, record(10, 'a'));
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 2);
  rig.replica.read(rig.key('k'), 10, 2, 0, rig.client, 3);
  rig.replica.read(rig.key('k'), 0, 0, FLAG_VERSION_ONLY, rig.client, 4);
  t.equal(rig.client.take(), '');
  rig.clock.runDeferred(); // The batch is on its way: what follows goes into the next one.
  apply(rig, 5, record(20, 'b'));
  await rig.settle();
  t.equal(rig.client.take(), '1 applied; 2 record 10.2 a; 3 same; 4 version 10.2; 5 applied existed');
});

t.test('after a log failure, writes are lost, then refused, and reads return the stored state', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'));
  rig.fail();
  apply(rig, 1, record(20, 'b'));
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 2);
  await rig.settle();
  t.equal(rig.client.take(), '1 lost; 2 lost');
  t.notOk(rig.replica.isServing);
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 3);
  apply(rig, 4, record(30, 'c'));
  t.equal(rig.client.take(), '3 refused STORAGE_FAILED; 4 refused STORAGE_FAILED');
  await rig.recover();
  t.ok(rig.replica.isServing);
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 5);
  t.matchStrict(rig.client.take(), /^5 record (10\.2 a|20\.2 b)$/);
});

t.test('during catch-up, a slot stores writes without voting', async (t) => {
  const rig = await replicaRig();
  rig.votes.withhold('incoming', [0]);
  apply(rig, 1, record(10, 'a'));
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 2);
  await rig.settle();
  t.equal(rig.client.take(), '2 refused SYNCING; 1 unsure');
  rig.votes.grant('incoming', [0]);
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 3);
  t.equal(rig.client.take(), '3 record 10.2 a');
});

t.test('a replica does not vote on a corrupt record until it is restored', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'));
  rig.corrupt('k');
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 1);
  apply(rig, 2, record(9, 'b'));
  t.equal(rig.client.take(), '1 refused STORAGE_FAILED; 2 refused STORAGE_FAILED');
  t.equal(rig.corruptKeys.join(), 'k,k');
  rig.replica.maintenance.restore(rig.key('k'), record(15, 'r'));
  await rig.settle();
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 3);
  t.equal(rig.client.take(), '3 record 15.2 r');
  rig.replica.maintenance.restore(rig.key('k'), record(12, 'old'));
  await rig.settle();
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 4);
  t.equal(rig.client.take(), '4 record 15.2 r', 'a sound record is not replaced');
  await applied(rig, record(30, 'c'));
  t.equal(await applied(rig, record(15, 'r')), '1 applied', 'the restored version counts as accepted');
});

t.test('a write above the version bound of a corrupt record replaces it', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'));
  rig.corrupt('k');
  rig.replica.read(rig.key('k'), 0, 0, FLAG_VERSION_ONLY | FLAG_FOR_WRITE, rig.client, 1);
  t.equal(rig.client.take(), '1 version 10.0', 'a writer is told what it can have been');
  const other = new RecordRef().setWhole(record(50, 'other'));
  rig.replica.apply(rig.key('other'), other, false, rig.client, 2);
  await rig.settle();
  t.equal(rig.client.take(), '2 applied');
  t.equal(await applied(rig, record(11, 'b')), '1 applied', 'writes to other keys do not matter');
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 3);
  t.equal(rig.client.take(), '3 record 11.2 b');
  rig.corrupt('k');
  t.equal(await applied(rig, record(50, 'c')), '1 refused STORAGE_FAILED', 'now it can have been from then');
});

t.test('reading the version after the lookup of a corrupt record is an assertion failure', async (t) => {
  const rig = await replicaRig();
  const { store, incomplete } = rig;
  const records = new LocalRecords({
    store,
    incomplete,
    accepted: new AcceptedBound(0, () => {}),
  } as ReplicaOptions);
  await applied(rig, record(10, 'a'));
  rig.corrupt('k');
  t.equal(records.find(rig.key('k')), CORRUPT);
  t.throws(() => records.heldTime, /assertion failed: a failed lookup/);
  t.throws(() => records.heldNode, /assertion failed: a failed lookup/);
  t.equal(records.find(rig.key('other')), MISSING);
  t.equal(records.heldTime, 0, 'a missing record has the version 0');
});

t.test('an older record does not supersede a corrupt one that also lacks a page', async (t) => {
  const rig = await replicaRig();
  const { maintenance } = rig.replica;
  const key = rig.key('k');
  await applied(rig, record(20, 'a'));
  rig.incomplete.add({ key, missing: {} as PageRef });
  rig.corrupt('k');
  t.ok(maintenance.isCorrupt(key));
  t.notOk(maintenance.isSupersededBy(key, record(10, 'older')));
  t.ok(maintenance.isSupersededBy(key, record(30, 'newer')));
});
