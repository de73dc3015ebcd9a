/** How promises to proposers affect what a replica accepts and replies. */

import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { FULL_VOTE_LEVEL } from '../../src/membership/config/feature-level.ts';
import { EMPTY_PLACEMENT } from '../../src/node/placement.ts';
import type { Placement, ReplicaPeer } from '../../src/replication/peer.ts';
import { KeyPromises } from '../../src/replication/replica/acceptor/key-promises.ts';
import { ReplicaClient } from '../../src/replication/replica/replica-client.ts';
import type { Reply } from '../../src/replication/reply.ts';
import { type KeyHasher, loadKeyHasher } from '../../src/ring/hash.ts';
import type { KeyRef } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { testStorage } from '../storage/fixtures/test-storage.ts';
import { SAME_HASH } from '../support/colliding-keys.ts';
import { HASH_HI, HASH_LO, keyRef, type ReplicaRig, replicaRig } from './replica-rig.ts';

function record(time: number, value: string, hashLo = HASH_LO): RecordRef {
  const bytes = new TextEncoder().encode(value);
  return new RecordRef().setWhole(
    encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value: bytes }, hashLo),
  );
}

async function applied(rig: ReplicaRig, time: number, isRepair = false): Promise<string> {
  rig.replica.apply(rig.key('k'), record(time, `v${time}`), isRepair, rig.client, 1);
  await rig.settle();
  return rig.client.take();
}

/** The kind of the reply to a write, and whether it has the flag PASSED. */
async function verdict(rig: ReplicaRig, time: number): Promise<string> {
  let text = '';
  const client = new (class extends ReplicaClient {
    override onReply(_id: number, { kind, isPassed, isNonVoting }: Reply): void {
      text = isPassed ? `${kind} passed` : kind;
      if (kind === 'unsure' && isNonVoting) text += ' non-voting';
    }
  })();
  rig.replica.apply(rig.key('k'), record(time, `v${time}`), false, client, 1);
  await rig.settle();
  return text;
}

/** Requests a promise, with a base record of the time `base` if given. */
async function promised(rig: ReplicaRig, ballot: number, base = 0, node = 2): Promise<string> {
  const brought = base === 0 ? undefined : record(base, `v${base}`);
  rig.replica.acceptor.promise(rig.key('k'), ballot, node, base, base === 0 ? 0 : 2, brought, rig.client, 1);
  await rig.settle();
  return rig.client.take();
}

/** The same for another proposer. The ballot 30 is that of node 3. */
function promisedToRival(rig: ReplicaRig, ballot: number): Promise<string> {
  return promised(rig, ballot, 0, ballot / 10);
}

t.test('a promise blocks all lower versions until a higher one is stored', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  t.equal(await promised(rig, 20), '1 record 10.2 v10');
  t.equal(await applied(rig, 15), '1 barred 20.2');
  t.equal(await applied(rig, 15, true), '1 barred 20.2', 'a repair, too');
  t.equal(await applied(rig, 20), '1 applied existed', 'the operation itself');
  t.equal(await applied(rig, 15), '1 stale 20.2');
  t.equal(await applied(rig, 30), '1 applied existed');
});

t.test('a low ballot is rejected, and a rival ballot is blocked briefly', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  t.equal(await promised(rig, 9), '1 stale 10.2');
  t.equal(await promised(rig, 20), '1 record 10.2 v10');
  t.equal(await promised(rig, 20), '1 record 10.2 v10', 'the same again');
  t.equal(await promised(rig, 19), '1 stale 20.2');
  t.equal(await promisedToRival(rig, 30), '', 'it waits');
  rig.clock.advance(1000);
  t.equal(rig.client.take(), '1 barred 20.2');
  t.equal(await promisedToRival(rig, 30), '1 record 10.2 v10', 'the first one seems to be abandoned');
  t.equal(await applied(rig, 20), '1 barred 30.3');
});

t.test('a proposer does not wait for its own earlier ballot, which stays outstanding', async (t) => {
  const rig = await replicaRig();
  await promised(rig, 20);
  t.equal(await promised(rig, 30), '1 same');
  rig.replica.acceptor.release(rig.key('k'), 30, 2);
  t.equal(await applied(rig, 15), '1 barred 20.2');
});

t.test('waiting ballots are promised in ascending order, each when the one before has ended', async (t) => {
  const rig = await replicaRig();
  const release = async (ballot: number) => {
    rig.replica.acceptor.release(rig.key('k'), ballot, ballot / 10);
    await rig.settle();
    return rig.client.take();
  };
  await promised(rig, 20);
  for (const ballot of [50, 30, 40]) t.equal(await promisedToRival(rig, ballot), '');
  t.equal(await release(40), '', 'a released ballot stops waiting');
  t.equal(await applied(rig, 20), '1 applied; 1 record 20.2 v20');
  t.equal(await applied(rig, 25), '1 barred 30.3');
  t.equal(await release(30), '1 record 20.2 v20');
  t.equal(await applied(rig, 45), '1 barred 50.5');
});

t.test('a replica without a record does not confirm a named version, also after a wait', async (t) => {
  const rig = await replicaRig();
  const { acceptor } = rig.replica;
  for (const ballot of [20, 30])
    acceptor.promise(rig.key('k'), ballot, ballot / 10, 10, 2, undefined, rig.client, ballot);
  await rig.settle();
  t.equal(rig.client.take(), '20 version 0.0');
  acceptor.release(rig.key('k'), 20, 2);
  await rig.settle();
  t.equal(rig.client.take(), '30 version 0.0');
});

t.test('a ballot that has waited is not promised once the slot has other owners', async (t) => {
  const rig = await replicaRig();
  rig.promises.onPlacement(since(1));
  await promised(rig, 20);
  await promisedToRival(rig, 30);
  rig.promises.onPlacement(since(2));
  t.equal(await applied(rig, 20), '1 barred 20.2; 1 applied');
});

t.test('an abandoned promise keeps its age when a later one is released', async (t) => {
  const rig = await replicaRig();
  await promised(rig, 20);
  rig.clock.advance(1000);
  // Another replica was not ready for the ballot yet, so it is given up, and others follow.
  for (const ballot of [30, 31, 32]) {
    t.equal(await promised(rig, ballot), '1 same');
    rig.replica.acceptor.release(rig.key('k'), ballot, 2);
  }
  t.equal(await applied(rig, 15), '1 barred 20.2', 'it counts all the same');
});

t.test('a base is stored, unless it is below the promise to another ballot', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  t.equal(await promised(rig, 20, 15), '1 same');
  t.equal(await applied(rig, 15), '1 applied', 'its writer learns that it is there');
  rig.clock.advance(1000);
  t.equal(await promised(rig, 30, 17), '1 version 15.2');
  rig.replica.acceptor.release(rig.key('k'), 30, 2);
  t.equal(await applied(rig, 18), '1 barred 20.2', 'the one before counts again');
});

t.test('a proposal that was superseded at once counts as accepted', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  await promised(rig, 20);
  await applied(rig, 25);
  t.equal(await applied(rig, 20), '1 applied');
  await promised(rig, 30);
  await applied(rig, 35);
  t.equal(await applied(rig, 20), '1 applied', 'the next operation was computed from a later version');
});

t.test('a proposal that the next proposer may have skipped has not taken effect', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  await promised(rig, 20);
  rig.clock.advance(1000);
  await promised(rig, 30);
  await applied(rig, 30);
  t.equal(await verdict(rig, 20), 'stale passed');
});

t.test('a write is passed only between the base and the ballot of a promise', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  await promised(rig, 20);
  await applied(rig, 20);
  await applied(rig, 30);
  await promised(rig, 50);
  await promised(rig, 50, 40);
  await applied(rig, 60);
  const verdicts: string[] = [];
  for (const time of [5, 15, 25, 35, 45, 55]) verdicts.push(await verdict(rig, time));
  t.strictSame(verdicts, ['stale', 'stale passed', 'stale', 'stale', 'stale passed', 'stale']);
  await promised(rig, 70);
  rig.replica.acceptor.release(rig.key('k'), 50, 2);
  t.equal(await verdict(rig, 45), 'stale', 'a released ballot skips nothing');
  t.equal(await verdict(rig, 15), 'stale passed');
});

t.test('old promises are merged into one range that no release removes', async (t) => {
  for (const [promises, pauseMs] of [
    [100, 0],
    [4, 3000],
  ] as const) {
    const rig = await replicaRig();
    for (let i = 1; i <= promises; i++) {
      await applied(rig, 10 * i);
      await promised(rig, 10 * i + 4);
      rig.clock.advance(pauseMs);
    }
    await applied(rig, 5000);
    t.equal(await verdict(rig, 10 * promises - 2), 'stale');
    for (let i = 2; i <= promises; i++) rig.replica.acceptor.release(rig.key('k'), 10 * i + 4, 2);
    t.equal(await verdict(rig, 12), 'stale passed');
    t.equal(await verdict(rig, 18), 'stale passed', 'the gaps are forgotten');
  }
});

t.test('an abandoned promise that blocks a write is reported', async (t) => {
  const rig = await replicaRig();
  await promised(rig, 20);
  await applied(rig, 15);
  t.strictSame(rig.abandonedKeys, []);
  rig.clock.advance(1000);
  await applied(rig, 15);
  t.strictSame(rig.abandonedKeys, ['k']);
});

t.test('a corrupt record is not restored below an outstanding promise', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 10);
  await promised(rig, 20);
  rig.corrupt('k');
  rig.replica.maintenance.restore(rig.key('k'), record(15, 'v15').bytes);
  await rig.settle();
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 1);
  t.equal(rig.client.take(), '1 refused STORAGE_FAILED');
  t.strictSame(rig.abandonedKeys, ['k'], 'the operation is brought to its end first');
  rig.replica.maintenance.restore(rig.key('k'), record(16, 'v16').bytes, true);
  await rig.settle();
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 1);
  t.equal(
    rig.client.take(),
    '1 record 16.2 v16',
    'unless every replica was asked: nothing else can come of it then',
  );
  rig.corrupt('k');
  rig.replica.maintenance.restore(rig.key('k'), record(30, 'v30').bytes);
  await rig.settle();
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 1);
  t.equal(rig.client.take(), '1 record 30.2 v30');
});

t.test('a non-voting replica copies records below its own promise', async (t) => {
  const rig = await replicaRig();
  await promised(rig, 20);
  const takeOver = async (time: number) => {
    rig.replica.apply(rig.key('k'), record(time, `v${time}`), true, rig.client, 1, true);
    await rig.settle();
    return rig.client.take();
  };
  t.equal(await takeOver(15), '1 barred 20.2');
  rig.votes.withhold('lost', [slotOf(HASH_HI)]);
  t.equal(await takeOver(15), '1 applied');
  t.equal(await applied(rig, 17), '1 barred 20.2', 'but not a record from any other source');
});

t.test('promises in a slot that has moved away are dropped, on disk too', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  promises.make(rig.key('k'), 20, 2);
  promises.onPlacement(since(1));
  t.equal(promises.blockerOf(keyRef('k'), 19, 2)?.time, 20);
  promises.onPlacement({ ...since(2), owners: () => [] });
  t.equal(promises.blockerOf(keyRef('k'), 19, 2), undefined);
  await rig.settle();
  t.equal((await restarted(rig)).size, 0);
});

t.test('a recovering replica marks a newer, the held and an older version as non-voting', async (t) => {
  const rig = await replicaRig();
  rig.votes.withhold('lost', [slotOf(HASH_HI)]);
  for (const time of [20, 20, 10]) t.equal(await verdict(rig, time), 'unsure non-voting');
});

t.test('a new owner is unsure only of versions from before its vote', async (t) => {
  const rig = await replicaRig();
  await applied(rig, 20);
  rig.promises.onVotingStarted(new Set([slotOf(HASH_HI)]), 20);
  await applied(rig, 30);
  t.equal(await verdict(rig, 15), 'unsure passed');
  t.equal(await verdict(rig, 25), 'stale');
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  t.equal(await verdict(rig, 15), 'stale');
});

t.test(
  'a promise that was taken over leaves a key to atomic operations until one has written it',
  async (t) => {
    const rig = await replicaRig();
    const hasher = await loadKeyHasher();
    const key = hashedKey(hasher);
    const slot = slotOf(key.hashHi);
    const read = async () => {
      rig.replica.read(key, 0, 0, 0, rig.client, 1);
      await rig.settle();
      return rig.client.take();
    };
    const write = async (time: number) => {
      rig.replica.apply(key, record(time, `v${time}`, key.hashLo), false, rig.client, 1);
      await rig.settle();
      return rig.client.take();
    };
    const promise = async (ballot: number) => {
      rig.replica.acceptor.promise(key, ballot, 2, 0, 0, undefined, rig.client, 1);
      await rig.settle();
      return rig.client.take();
    };
    await write(10);
    rig.promises.inherit({ slot, key: key.key(), ballot: { time: 20, node: 2 } });
    rig.promises.onVotingStarted(new Set([slot]), 20);
    t.strictSame([...rig.promises.slotsWithNonVotingKeys], [slot]);
    t.equal(await read(), '1 refused SYNCING', 'what it holds may be wrong');
    t.equal(await write(10), '1 unsure', 'what it holds already');
    t.equal(await write(15), '1 unsure', 'what the promise keeps out may be elsewhere');
    t.equal(await promise(30), '1 record 10.2 v10', 'the operation is abandoned');
    t.equal(await read(), '1 refused SYNCING');
    t.equal(await write(30), '1 applied existed');
    t.equal(await read(), '1 record 30.2 v30');
    t.strictSame([...rig.promises.slotsWithNonVotingKeys], []);
  },
);

t.test('an inherited promise has no effect if its record is already held', async (t) => {
  const rig = await replicaRig();
  const hasher = await loadKeyHasher();
  const key = hashedKey(hasher);
  rig.replica.apply(key, record(20, 'v20', key.hashLo), false, rig.client, 1);
  await rig.settle();
  const slot = slotOf(key.hashHi);
  rig.promises.inherit({ slot, key: key.key(), ballot: { time: 20, node: 2 } });
  rig.promises.onVotingStarted(new Set([slot]), 20);
  t.strictSame([...rig.promises.slotsWithNonVotingKeys], []);
});

/** A replica that holds the version 10 of a key. The key has its real hash, which a reload computes again. */
async function reloadRig() {
  const rig = await replicaRig();
  const hasher = await loadKeyHasher();
  const key = hashedKey(hasher);
  rig.votes.markFullVote(FULL_VOTE_LEVEL);
  const queue = (time: number) =>
    rig.replica.apply(key, record(time, `v${time}`, key.hashLo), false, rig.client, 1);
  const write = async (time: number) => {
    queue(time);
    await rig.settle();
    return rig.client.take();
  };
  /** Fails the batch that is queued, reopens the storage without it, and reloads the promises. */
  const loseBatch = async () => {
    // A failed batch may be stored all the same.
    const putBack = rig.disk.copy();
    rig.fail();
    await rig.settle();
    if (!rig.storage.isFailed) throw new Error('no batch was queued');
    putBack();
    await rig.recover();
    rig.client.take();
  };
  await write(10);
  return { ...rig, hasher, key, queue, write, loseBatch };
}

t.test('an ended promise is outstanding again after the batch of its record has failed', async (t) => {
  const { promises, key, settle, queue, write, loseBatch } = await reloadRig();
  promises.make(key, 20, 2);
  await settle();
  queue(20);
  t.equal(promises.slotsWithOutstanding().size, 0, 'the queued record has ended it');
  await loseBatch();
  t.equal(promises.slotsWithOutstanding().size, 1);
  t.equal(await write(15), '1 barred 20.2');
  t.equal(await write(20), '1 applied existed');
});

t.test(
  'an ended promise is outstanding again once a later one from the failed batch is released',
  async (t) => {
    const { promises, key, settle, queue, write, loseBatch } = await reloadRig();
    promises.make(key, 20, 2);
    await settle();
    queue(20);
    t.equal(promises.slotsWithOutstanding().size, 0, 'the queued record has ended it');
    t.ok(promises.make(key, 30, 3) > 0);
    await loseBatch();
    promises.release(key, 30, 3);
    t.equal(promises.slotsWithOutstanding().size, 1);
    t.equal(await write(15), '1 barred 20.2');
  },
);

t.test(
  'a key with an inherited promise loses its vote again after the batch of its record has failed',
  async (t) => {
    const { promises, votes, key, settle, queue, write, loseBatch } = await reloadRig();
    const slot = slotOf(key.hashHi);
    votes.withhold('incoming', [slot]);
    const isNonVoting = () => promises.isNonVotingKey(key.hashHi, key.hashLo);
    promises.inherit({ slot, key: key.key(), ballot: { time: 20, node: 2 } });
    votes.grant('incoming', [slot]);
    await settle();
    t.ok(isNonVoting());
    queue(20);
    votes.markFullVote(FULL_VOTE_LEVEL);
    t.notOk(isNonVoting(), 'the queued record has ended the promise');
    await loseBatch();
    t.ok(isNonVoting());
    await write(20);
    t.notOk(isNonVoting());
  },
);

t.test('a new owner receives the outstanding promises of earlier epochs', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  const [key, slot] = [rig.key('k'), slotOf(HASH_HI)];
  promises.onPlacement(since(1));
  promises.make(key, 20, 2);
  t.strictSame(
    [promises.slotsWithOutstanding().has(slot), promises.slotsWithOutstanding(true).has(slot)],
    [true, false],
  );
  promises.onPlacement(since(2));
  t.ok(promises.slotsWithOutstanding(true).has(slot), 'the owners have changed');
  promises.make(key, 30, 2);
  t.ok(promises.slotsWithOutstanding(true).has(slot), 'another one does not end it');
  promises.onAccepted(keyRef('k'), 30, 2);
  promises.make(key, 40, 2);
  t.strictSame(
    [promises.slotsWithOutstanding().has(slot), promises.slotsWithOutstanding(true).has(slot)],
    [true, false],
    'a record does',
  );
});

/** The promises that a restart would load. */
async function restarted(rig: ReplicaRig): Promise<KeyPromises> {
  const promises = new KeyPromises({ ...rig, ...testStorage(rig) });
  await rig.clock.finish(promises.load());
  return promises;
}

function hashedKey(hasher: KeyHasher): KeyRef {
  const key = keyRef('k');
  hasher.hash(key.key());
  key.set(key.bytes, key.start, key.length, hasher.hi, hasher.lo);
  return key;
}

/** All slots are this replica's, and have their owners since an epoch. */
function since(epoch: number): Placement {
  const owners = [{ isSelf: true } as ReplicaPeer];
  return { ...EMPTY_PLACEMENT, epoch, owners: () => owners, since: () => epoch };
}

t.test('an ended promise is evicted after the request lifetime, on disk too', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  promises.make(rig.key('k'), 20, 2);
  promises.onAccepted(keyRef('k'), 20, 2);
  promises.evictEnded();
  t.equal(promises.size, 1);
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  promises.evictEnded();
  t.equal(promises.size, 0);
  await rig.settle();
  t.equal((await restarted(rig)).size, 0);
});

t.test('a promise outstanding for longer than the request lifetime is reported as overdue', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  promises.make(rig.key('k'), 20, 2);
  t.strictSame(promises.overdueKeys(), []);
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  const [left] = promises.overdueKeys();
  t.equal(new TextDecoder().decode(left?.key()), 'k');
  t.strictSame([left?.hashHi, left?.hashLo], [HASH_HI, HASH_LO]);
  promises.onAccepted(keyRef('k'), 20, 2);
  t.strictSame(promises.overdueKeys(), []);
});

t.test('abandoned promises are reported for the given slots', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  promises.make(rig.key('k'), 20, 2);
  const slots = new Set([slotOf(HASH_HI)]);
  t.strictSame(promises.abandonedIn(slots), []);
  rig.clock.advance(301);
  t.equal(promises.abandonedIn(slots).length, 1);
  t.strictSame(promises.abandonedIn(new Set([slotOf(HASH_HI) + 1])), []);
  promises.onAccepted(keyRef('k'), 20, 2);
  t.strictSame(promises.abandonedIn(slots), []);
});

t.test('promises survive a restart, ended ones for the request lifetime', async (t) => {
  const rig = await replicaRig();
  const hasher = await loadKeyHasher();
  const key = hashedKey(hasher);
  new KeyPromises(rig).make(key, 20, 2);
  await rig.settle();
  const later = await restarted(rig);
  t.equal(later.blockerOf(key, 19, 2)?.time, 20);
  t.equal(later.blockerOf(key, 20, 2), undefined);
  later.onAccepted(key, 20, 2);
  t.equal(later.statusOf(key, 19, 2), 'skippable');
  t.equal(later.statusOf(key, 20, 2), 'skippable', 'it may have been inherited');
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  later.make(keyRef('other'), 40, 2);
  t.equal(later.statusOf(key, 19, 2), 'clear');
  await rig.settle();
  t.equal((await restarted(rig)).size, 1, 'only the open one is stored');
});

t.test('over the limit, ended promises are evicted early and reported as possible', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig, undefined, { entriesMax: 2 });
  const keyOf = (lo: number) => {
    const key = rig.key(`k${lo}`);
    key.set(key.bytes, 0, 2, HASH_HI, lo);
    return key;
  };
  for (const lo of [1, 2]) t.ok(promises.make(keyOf(lo), 20, 2) > 0);
  t.equal(promises.make(keyOf(3), 20, 2), 0, 'all are open');
  promises.onAccepted(keyOf(1), 20, 2);
  t.ok(promises.make(keyOf(3), 20, 2) > 0);
  t.equal(promises.statusOf(keyOf(1), 19, 2), 'skippable');
  t.equal(promises.statusOf(keyOf(1), 21, 2), 'clear', 'a later version is not affected');
});

t.test('ended promises stay within their bytes, however long their keys are', async (t) => {
  for (const [keyBytes, size] of [
    [100, 40],
    [1600, 10],
  ] as const) {
    const rig = await replicaRig();
    const promises = new KeyPromises(rig, undefined, { bytesMax: 20_000 });
    for (let i = 0; i < 200; i++) {
      const key = rig.key(`${i}`.padEnd(keyBytes, 'k'));
      promises.make(key, 20, 2);
      promises.onAccepted(key, 20, 2);
    }
    t.equal(promises.size, size, `keys of ${keyBytes} bytes`);
  }
});

t.test('a promise in the entry of an evicted one has nothing of the other key', async (t) => {
  const rig = await replicaRig();
  const promises = new KeyPromises(rig);
  const [evicted, key] = [keyRef('a longer key'), keyRef('k')];
  evicted.hashLo = HASH_LO + 1;
  for (const time of [10, 12]) promises.make(evicted, time, 2);
  promises.onAccepted(evicted, 12, 2);
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  promises.make(key, 20, 2, { time: 15, node: 2 });
  t.equal(promises.size, 1);
  t.strictSame(
    [5, 12, 17].map((time) => promises.statusOf(keyRef('k'), time, 2)),
    ['clear', 'clear', 'skippable'],
  );
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  t.strictSame(
    promises.overdueKeys().map((each) => each.id()),
    ['k'],
  );
  promises.release(key, 20, 2);
  t.equal(promises.blockerOf(keyRef('k'), 5, 2), undefined, 'no earlier promise applies again');
});

for (const [when, entriesMax] of [
  ['there is room', 10_000],
  ['it is full', 300],
] as const) {
  t.test(`outstanding promises are not scanned for each new one, when ${when}`, async (t) => {
    const [left, made] = [100, 1000];
    const rig = await replicaRig();
    const promises = new KeyPromises(rig, undefined, { entriesMax });
    const key = keyRef('k');
    let looks = 0;
    const get = (): boolean => {
      looks++;
      return false;
    };
    for (key.hashLo = 0; key.hashLo < left; key.hashLo++) {
      promises.make(key, 20, 2);
      Object.defineProperty(promises.blockerOf(key, 0, 0), 'hasEnded', { get });
    }
    rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
    let refused = 0;
    for (; key.hashLo < left + made; key.hashLo++) {
      if (promises.make(key, 20, 2) === 0) refused++;
      promises.onAccepted(key, 20, 2);
    }
    t.ok(looks <= 2 * made, `${looks} looks`);
    t.equal(refused, 0);
    t.ok(promises.size <= entriesMax);
    rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
    promises.evictEnded();
    t.equal(promises.size, left, 'the open ones stay');
  });
}

t.test('a promise neither blocks nor ends with the writes of another key with the same hash', async (t) => {
  const rig = await replicaRig();
  rig.promises.make(keyRef('l'), 20, 2);
  t.equal(await applied(rig, 10), '1 applied');
  rig.promises.make(keyRef('k'), 30, 2);
  t.equal(await applied(rig, 25), '1 barred 30.2');
  t.equal(await applied(rig, 30), '1 applied existed');
  rig.clock.advance(REQUEST_TIMEOUT_MS_MAX + 1);
  t.strictSame(
    rig.promises.overdueKeys().map((key) => key.id()),
    ['l'],
  );
});

t.test('keys with the same hash each keep their promise in a restart', async (t) => {
  const rig = await replicaRig();
  for (const key of SAME_HASH) rig.promises.make(keyRef(key), 20, 2);
  await rig.settle();
  t.equal((await restarted(rig)).size, SAME_HASH.length);
});
