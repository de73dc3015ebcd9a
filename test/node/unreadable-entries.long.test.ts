/** A replica has an entry that it cannot read, while other replicas are away or damaged too. Virtual nodes with the log engine. */
import t from 'tap';
import type { NodeStatus } from '../../src/base/node-status.ts';
import { SLOTS_LEFT_MAX } from '../../src/membership/config/absence.ts';
import { SlotPurge } from '../../src/replication/moving/slot-purge.ts';
import { WAIT_MS } from '../../src/replication/recovery/corrupt-recovery.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { exclusionKey, PROMISE_RANGE, slotOfEngineKey } from '../../src/storage/keyspace.ts';
import { REPAIR, SCAN } from '../../src/wire/message-type.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { countStored, numberedKeys, slotOfKey, writeKeys } from '../support/many-keys.ts';

const OPTIONS = { tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 };
/** These keys share a slot, and `NEIGHBOUR` is in another slot of its part. */
const [KEY, SECOND, GONE, NEIGHBOUR] = ['key', 'second16616', 'gone1875', 'neighbour2425'];

async function started({ options, ...more }: ClusterOptions = {}) {
  const cluster = await Cluster.formed({ ...more, options: { ...OPTIONS, ...options } });
  const slot = slotOfEngineKey(cluster.engineKey(KEY));
  const status = async (name: string) => (await cluster.status(name)) as unknown as NodeStatus;
  const isHealthy = async (name: string) => {
    const { state, doubt, antiEntropy, members } = await status(name);
    const isMarked = members?.some(({ absence }) => absence !== undefined);
    return state === 'serving' && doubt === undefined && antiEntropy.slots.unbuilt === 0 && !isMarked;
  };
  const write = async (keys: string[], value?: string) => {
    const client = cluster.client('a');
    for (const key of keys) {
      const answer = await cluster.until(
        value === undefined ? client.delete(key, cluster.plainWrite('a')) : client.set(key, value),
      );
      if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
    }
    await cluster.run(1500);
  };
  return {
    cluster,
    slot,
    status,
    write,
    count: (text: string) => cluster.log.filter((line) => line.includes(text)).length,
    start: (...names: string[]) => cluster.until(Promise.all(names.map((name) => cluster.start(name)))),
    async read(name: string, keys: string[], quorum?: number) {
      const client = cluster.client(name);
      const answers = await cluster.until(
        Promise.all(keys.map((key) => client.get(key, quorum ? { quorum } : {}))),
      );
      return answers.map((answer) => (answer.kind === 'value' ? answer.value : answer.kind));
    },
    /** Deletes the keys, and waits until `a` and `b` have collected the tombstones. */
    async collect(keys: string[]) {
      await write(keys);
      await cluster.eventually(() =>
        keys.every((key) => cluster.storedValues(key, ['a', 'b']).join('') === ''),
      );
    },
    /** Damages the key's entry in a closed file, and leaves the node killed. */
    async damage(name: string, key: string, how: 'name' | 'value' | 'zeros' = 'name') {
      if (cluster.isRunning(name)) await cluster.stop(name);
      await cluster.until(cluster.start(name));
      cluster.crash(name);
      const disk = cluster.disk(name);
      if (how === 'name') disk.loseEntry(cluster.engineKey(key));
      else if (how === 'value') disk.corruptEntry(cluster.engineKey(key));
      else disk.zeroEntry(cluster.engineKey(key));
    },
    async healed(...names: string[]) {
      for (const name of names) await cluster.eventually(() => isHealthy(name), 120_000);
    },
    async release(name: string) {
      const answer = await cluster.until(cluster.client(name).call(REPAIR, { slot, acceptLoss: true }));
      return answer.kind === 'result' ? answer.body.recordsGivenUp : answer;
    },
  };
}

/** `c` is excused, and `a` and `b` have collected a tombstone in the slot after they acknowledged `KEY`. */
async function duringOutage(options?: ClusterOptions) {
  const rig = await started(options);
  await rig.write([SECOND, GONE, NEIGHBOUR], 'old');
  rig.cluster.crash('c');
  await rig.cluster.run(3000);
  await rig.write([KEY], 'new');
  await rig.collect([GONE]);
  return rig;
}

t.test('a resync from a damaged source leaves one slot, and loses no write', async (t) => {
  const { cluster, slot, damage, start, status, read, healed } = await duringOutage({
    options: { fsync: 'everysec' },
  });
  cluster.crash('b');
  await damage('a', KEY);
  await start('a', 'c');
  await cluster.run(40_000);
  t.matchStrict((await status('c')).sync, { slotsLeft: 1, problem: new RegExp(`slot ${slot} on a `) });
  t.hasStrict((await status('a')).doubt, { slots: [slot], waitsFor: ['b', 'c'] });
  t.strictSame(await read('c', [NEIGHBOUR, GONE]), ['old', 'error']);
  await start('b');
  await healed('a', 'b', 'c');
  cluster.losePower('b');
  await start('b');
  await healed('b');
  t.strictSame(await read('c', [KEY, SECOND, GONE], 3), ['new', 'old', 'absent']);
});

t.test('a slot that was left keeps its epoch when the member is excused again', async (t) => {
  const { cluster, damage, start, status, read, healed, write, count } = await duringOutage();
  cluster.crash('b');
  await damage('a', KEY, 'zeros');
  await start('a', 'c');
  await cluster.eventually(async () => (await status('c')).sync?.slotsLeft === 1);
  cluster.crash('c');
  await start('b');
  await write([NEIGHBOUR]);
  await cluster.eventually(() => count('excused an absent member') > 1 && !cluster.stored('b', NEIGHBOUR));
  await start('c');
  await healed('a', 'b', 'c');
  t.strictSame(await read('c', [KEY, GONE, NEIGHBOUR], 3), ['new', 'absent', 'absent']);
  t.equal(cluster.stored('c', GONE), undefined);
});

t.test('whole parts wait once the mark can list no more slots', async (t) => {
  const { cluster, damage, start, status, healed } = await duringOutage();
  const keys = numberedKeys(SLOTS_LEFT_MAX + 50);
  await writeKeys(cluster, 'a', keys);
  await cluster.eventually(() => countStored(cluster, 'a', keys, '') === keys.length);
  await writeKeys(cluster, 'a', keys, 'new');
  cluster.crash('b');
  await damage('a', KEY);
  for (const key of keys) cluster.disk('a').loseEntry(cluster.engineKey(key));
  await start('a', 'c');
  await cluster.run(40_000);
  const damaged = new Set([KEY, ...keys].map((key) => slotOfKey(cluster, key)));
  const { slotsLeft } = (await status('c')).sync!;
  t.ok(slotsLeft > damaged.size && slotsLeft < SLOT_COUNT, `${slotsLeft} slots are left`);
  await start('b');
  await healed('a', 'b', 'c');
  t.equal(countStored(cluster, 'c', keys, 'new'), keys.length);
});

t.test('the entry of a deleted key on the returning member is removed', async (t) => {
  const { cluster, slot, write, collect, start, status, read, healed, count } = await started();
  await write([KEY, GONE], 'old');
  await cluster.stop('c');
  await collect([KEY, GONE]);
  cluster.disk('c').loseEntry(cluster.engineKey(KEY));
  await start('c');
  await cluster.eventually(
    async () => (await status('c')).sync?.problem.includes(`slot ${slot} on this node`) === true,
  );
  await healed('c');
  t.strictSame(await read('c', [KEY, GONE], 3), ['absent', 'absent']);
  cluster.crash('c');
  await start('c');
  await healed('c');
  t.strictSame(
    [count('unreadable records found'), count('may have lost'), count('may be permanently lost')],
    [1, 0, 0],
  );
});

t.test('two damaged sources restore each other, and the member returns', async (t) => {
  const { damage, start, read, healed } = await duringOutage();
  await damage('a', KEY, 'value');
  await damage('b', SECOND, 'value');
  await start('a', 'b', 'c');
  await healed('a', 'b', 'c');
  t.strictSame(await read('c', [KEY, SECOND, GONE], 3), ['new', 'old', 'absent']);
});

t.test('a damaged source takes its record back from the returning member', async (t) => {
  const { cluster, damage, start, read, healed } = await duringOutage();
  cluster.loseDisk('b');
  await damage('a', SECOND, 'value');
  await start('a', 'b', 'c');
  await healed('a', 'b', 'c');
  t.strictSame(await read('c', [KEY, SECOND, GONE], 3), ['new', 'old', 'absent']);
});

t.test(
  'a release keeps the copy of the returning member, and a dead owner brings back the rest',
  async (t) => {
    const { cluster, damage, start, status, read, healed, release } = await duringOutage();
    cluster.crash('b');
    await damage('a', KEY, 'zeros');
    await damage('a', SECOND, 'zeros');
    await start('a', 'c');
    await cluster.run(40_000);
    t.hasStrict((await status('c')).sync, { slotsLeft: 1 });
    t.equal(await release('a'), 2);
    await healed('c');
    t.strictSame(await read('c', [KEY, SECOND, GONE]), ['absent', 'old', 'absent']);
    await start('b');
    await cluster.eventually(() => cluster.storedValues(KEY).join() === 'new,new,new');
  },
);

t.test('two damaged replicas wait for the dead third one, which has the write', async (t) => {
  const { cluster, slot, write, damage, start, status, read, healed } = await started({
    options: { excuseAfterMs: 0 },
  });
  await write([KEY, SECOND], 'old');
  cluster.crash('c');
  for (const name of 'ab') await damage(name, KEY);
  await start('a', 'b');
  await cluster.run(40_000);
  for (const name of 'ab') t.hasStrict((await status(name)).doubt, { slots: [slot], waitsFor: ['c'] });
  t.strictSame(await read('a', [SECOND]), ['old'], 'the other keys of the slot still work');
  await start('c');
  await healed('a', 'b');
  t.strictSame(await read('a', [KEY], 3), ['old']);
});

t.test('a write that no other owner has is given up with an error in the log', async (t) => {
  const { cluster, write, damage, start, read, healed, count } = await started({
    options: { excuseAfterMs: 0 },
  });
  await cluster.stop('c');
  await write([KEY, SECOND], 'new');
  for (const name of 'ab') await damage(name, KEY, 'zeros');
  await start('a', 'b', 'c');
  await healed('a', 'b', 'c');
  t.ok(count('writes may be permanently lost') > 0);
  t.strictSame(await read('c', [KEY, SECOND], 3), ['absent', 'new']);
});

t.test('a single node waits for its operator', async (t) => {
  const { cluster, slot, write, damage, start, status, read, healed, release } = await started({
    nodes: ['a'],
  });
  await write([KEY], 'old');
  await damage('a', KEY, 'zeros');
  await start('a');
  await cluster.run(40_000);
  t.hasStrict((await status('a')).doubt, { slots: [slot], hasOtherReplicas: false });
  t.strictSame(await read('a', [KEY, SECOND]), ['error', 'absent']);
  t.equal(await release('a'), 1);
  await healed('a');
  t.strictSame(await read('a', [KEY]), ['absent']);
  t.equal((await cluster.until(cluster.client('a').call(SCAN, { limit: 100 }))).kind, 'result');
});

t.test('a record with a damaged name is rewritten once a request names it', async (t) => {
  const { write, damage, start, read, healed } = await started({ nodes: ['a'] });
  await write([KEY], 'old');
  await damage('a', KEY);
  await start('a');
  await read('a', [KEY]);
  await healed('a');
  t.strictSame(await read('a', [KEY]), ['old']);
});

t.test('a recovery does not complete a slot from a damaged peer', async (t) => {
  const { cluster, write, damage, start, status, count } = await started({ options: { excuseAfterMs: 0 } });
  await cluster.stop('c');
  await write([KEY], 'new');
  await damage('a', KEY, 'zeros');
  cluster.loseDisk('b');
  await start('a', 'b', 'c');
  await cluster.eventually(async () => (await status('b')).state === 'serving', 120_000);
  t.ok(count('writes may be permanently lost: no other replica') > 0);
});

t.test('a node with an unreadable entry can leave', async (t) => {
  const { cluster, write, damage, start, read } = await started({
    nodes: [...'abcd'],
    options: { replicas: 4 },
  });
  await write([KEY], 'old');
  await cluster.stop('d');
  await damage('d', KEY, 'zeros');
  await start('d');
  await cluster.linked();
  t.equal(await cluster.change('a', 'leave', { name: 'd', force: true }), 'done');
  await cluster.eventually(() => cluster.isRemoved('d'), 120_000);
  t.strictSame(await read('a', [KEY], 3), ['old']);
});

t.test('an exclusion whose key is unreadable does not pass for none', async (t) => {
  const { cluster, slot, start, read, healed } = await duringOutage();
  await cluster.stop('a');
  cluster.disk('a').loseEntry(exclusionKey(slot));
  await cluster.stop('b');
  await start('a', 'c');
  await cluster.run(20_000);
  await start('b');
  await healed('a', 'b', 'c');
  t.strictSame(await read('c', [GONE], 3), ['absent']);
});

for (const damage of ['loseEntry', 'corruptEntry'] as const)
  t.test(`a replica recovers before it votes without a promise (${damage})`, async (t) => {
    const { cluster, start, status, healed } = await started();
    await cluster.until(cluster.client('a').append(KEY, 'x'));
    await cluster.run(100);
    await cluster.stop('b');
    cluster.disk('b')[damage](Buffer.concat([PROMISE_RANGE.from, cluster.engineKey(KEY)]));
    await start('b');
    await cluster.linked();
    t.equal((await status('b')).sync?.slotsLeft, damage === 'loseEntry' ? 4096 : 1);
    await healed('b');
  });

t.test(
  'a cached record whose entry was discarded with its slot is copied again when the slot returns',
  async (t) => {
    const { cluster, write, healed } = await started({ nodes: [...'abcd'] });
    await write([KEY], 'old');
    const owner = cluster.names.find((name) => cluster.stored(name, KEY) !== undefined)!;
    const moveTo = async (weight: number) => {
      t.equal(await cluster.change(owner, 'weight', { name: owner, weight }), 'done');
    };
    const undo = patch(SlotPurge.prototype, { onTick() {} });
    t.teardown(undo);
    await moveTo(0);
    await cluster.run(20_000);
    cluster.disk(owner).rot(cluster.engineKey(KEY), 'key');
    undo();
    await cluster.run(10_000);
    await moveTo(1);
    await cluster.run(20_000);
    await healed(owner);
    t.strictSame(cluster.storedValues(KEY, [owner]), ['old']);
  },
);

for (const isCached of [true, false])
  for (const ending of ['crash', 'losePower'] as const)
    t.test(
      `a damaged name in the open log costs no slot after its repair (${isCached ? 'cached' : 'uncached'}, ${ending})`,
      async (t) => {
        const options = { fsync: 'always', ...(!isCached && { cachedRecordBytesMax: 1 }) } as const;
        const rig = await started({ options });
        const { cluster } = rig;
        const disk = cluster.disk('a');
        await rig.write([KEY], 'value');
        t.strictSame(disk.oldFiles(cluster.engineKey(KEY)), [], 'the entry is in the open log');
        disk.rot(cluster.engineKey(KEY), 'key');
        await cluster.until(cluster.client('a').call(SCAN, {}));
        await cluster.eventually(() => cluster.isSound('a', KEY));
        await rig.healed('a');
        cluster[ending]('a');
        await rig.start('a');
        t.strictSame([(await rig.status('a')).state, rig.count('may have lost')], ['serving', 0]);
        t.strictSame(cluster.storedValues(KEY), ['value', 'value', 'value']);
      },
    );

t.test('an entry that no other replica has is removed as soon as its wait is over', async (t) => {
  const { cluster, damage, start, count } = await started({ options: { hintsMax: 0 } });
  await cluster.stop('a');
  await cluster.stop('b');
  await cluster.until(cluster.client('c').set(KEY, 'v', { quorum: 1 }));
  await damage('c', KEY);
  await start('a', 'b', 'c');
  await cluster.eventually(() => count('unreadable records found') > 0);
  await cluster.run(WAIT_MS - 500);
  t.equal(count('removing unreadable records'), 0);
  await cluster.run(1500);
  t.equal(count('removing unreadable records'), 1);
});
