/** What the store answers from: the cache, the queue beside it, the engine, and nothing when the record is corrupt. */

import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { flushVersion } from '../../src/replication/coordinator/flush-fences.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { KeySnapshot } from '../../src/storage/records/key-snapshot.ts';
import { LoggedVersions } from '../../src/storage/records/logged-versions.ts';
import {
  COLD,
  COMMITTED,
  CORRUPT,
  MISSING,
  QUEUED,
  RecordStore,
} from '../../src/storage/records/record-store.ts';
import { encodeRecord, recordTime } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { HASH_HI, HASH_LO, keyRef, type ReplicaRig, replicaRig } from '../replication/replica-rig.ts';
import { decodeRecord } from '../support/decoded-record.ts';
import { testStorage } from './fixtures/test-storage.ts';

function put(store: RecordStore, key: string, value: string, time = 10): number {
  const bytes = new TextEncoder().encode(value);
  const record = encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value: bytes }, HASH_LO);
  const ref = keyRef(key);
  return store.put(HASH_HI, HASH_LO, ref.bytes, 0, ref.length, new RecordRef().setWhole(record));
}

function find(store: RecordStore, key: string, forRead = false): string {
  const { bytes, length } = keyRef(key);
  const state = forRead
    ? store.findForRead(HASH_HI, HASH_LO, bytes, 0, length)
    : store.find(HASH_HI, HASH_LO, bytes, 0, length);
  const name = {
    [MISSING]: 'missing',
    [COMMITTED]: 'committed',
    [QUEUED]: 'queued',
    [CORRUPT]: 'corrupt',
    [COLD]: 'cold',
  }[state];
  if (state !== COMMITTED && state !== QUEUED) return name;
  const record = decodeRecord(store.bytes.subarray(store.start, store.start + store.length));
  return `${name} ${new TextDecoder().decode(record.value)}`;
}

for (const cacheBytes of [65536, 0]) {
  const name = cacheBytes === 0 ? 'without a cache' : 'with a cache';
  t.test(`${name}: queued, committed, and read again from the engine`, async (t) => {
    const rig = await replicaRig({ cacheBytes });
    const { store } = rig;
    t.equal(find(store, 'k'), 'missing');
    t.ok(await rig.clock.finish(store.isEmpty()));
    put(store, 'k', 'a');
    t.equal(find(store, 'k'), 'queued a');
    t.notOk(await rig.clock.finish(store.isEmpty()), 'a queued record counts');
    rig.clock.runDeferred();
    put(store, 'k', 'b');
    t.equal(find(store, 'k'), 'queued b', 'the newest');
    await rig.settle();
    t.equal(find(store, 'k'), 'committed b');
    store.forgetMemory();
    t.equal(find(store, 'k'), 'committed b');
    t.notOk(await rig.clock.finish(store.isEmpty()));
  });
}

t.test('records that are too large for the cache are found while they are queued', async (t) => {
  const rig = await replicaRig({ cacheBytes: 4096 });
  const large = 'x'.repeat(5000);
  put(rig.store, 'k', 'small');
  put(rig.store, 'k', large);
  t.equal(find(rig.store, 'k'), `queued ${large}`, 'not the small one');
  put(rig.store, 'k', 'small again');
  t.equal(find(rig.store, 'k'), 'queued small again');
  await rig.settle();
  for (let i = 0; i < 600; i++) put(rig.store, `k${i}`, large);
  t.equal(find(rig.store, 'k0'), `queued ${large}`, 'no sweep takes what is queued');
  await rig.settle();
  t.equal(find(rig.store, 'k0'), `committed ${large}`);
});

t.test('the version of a long record is known without a read, until it is found corrupt', async (t) => {
  const rig = await replicaRig({ cacheBytes: 65536 });
  const { store, engine } = rig;
  const large = 'x'.repeat(5000);
  for (let i = 0; i < 600; i++) {
    put(store, `k${i}`, large);
    if (i % 100 === 0) await rig.settle();
  }
  let asked = 0;
  engine.borrow = () => {
    asked++;
    return wholeOf(new Uint8Array(5000));
  };
  const { bytes, length } = keyRef('k0');
  const findVersion = () => store.findVersion(HASH_HI, HASH_LO, bytes, 0, length);
  t.strictSame([findVersion(), asked], [COMMITTED, 0]);
  t.equal(recordTime(store.bytes, store.start), 10);
  t.strictSame([find(store, 'k0'), asked], ['corrupt', 1]);
  t.strictSame([findVersion(), asked], [CORRUPT, 2], 'or nothing could be put in its place');
});

t.test('a log failure discards the queued records', async (t) => {
  const rig = await replicaRig();
  put(rig.store, 'k', 'a');
  await rig.settle();
  rig.fail();
  t.ok(put(rig.store, 'k', 'b') > 0);
  await rig.settle();
  t.equal(put(rig.store, 'k', 'c'), 0, 'nothing is taken while it has failed');
  await rig.recover();
  t.matchStrict(find(rig.store, 'k'), /^committed [ab]$/);
});

t.test('corrupt and unreadable records', async (t) => {
  const rig = await replicaRig();
  put(rig.store, 'k', 'a');
  await rig.settle();
  rig.corrupt('k');
  t.equal(find(rig.store, 'k'), 'corrupt');
  t.matchStrict(rig.log.lines.at(-1), /^debug a stored record cannot be read/);
  put(rig.store, 'k', 'b');
  t.equal(find(rig.store, 'k'), 'queued b');
  const { key } = { key: keyRef('k') };
  t.notOk(
    rig.store.find(HASH_HI, HASH_LO + 1, key.bytes, 0, key.length) === COMMITTED,
    'another hash, another key',
  );
});

t.test('a batched read of an absent key leaves no entry in the cache', async (t) => {
  const { store } = await replicaRig();
  const { bytes } = keyRef('k');
  await store.warm([{ key: bytes, hashHi: HASH_HI, hashLo: HASH_LO }]);
  t.strictSame([find(store, 'k'), store.cachedRecords], ['missing', 0]);
});

t.test("an absent key is answered at once, although the turn's reads are used up", async (t) => {
  const rig = await replicaRig();
  const { store } = rig;
  const keys = Array.from({ length: 300 }, (_, i) => `${i}`);
  for (const key of keys) put(store, key, 'v');
  await rig.settle();
  store.forgetMemory();
  t.equal(keys.map((key) => find(store, key, true)).at(-1), 'cold');
  const { misses } = store;
  t.strictSame([find(store, 'absent', true), store.misses], ['missing', misses]);
});

t.test('lookups of absent keys take no room in the cache, and are not disk reads', async (t) => {
  const rig = await replicaRig({ cacheBytes: 4096 });
  const { store } = rig;
  const keys = Array.from({ length: 40 }, (_, i) => `${1000 + i}`);
  // A group looks up all of its keys before it writes the first.
  for (const key of keys) find(store, key);
  for (const key of keys) put(store, key, 'v'.repeat(30));
  await rig.settle();
  const absent = new Set(Array.from({ length: 1000 }, (_, i) => find(store, `absent:${i}`, true)));
  t.strictSame([...absent], ['missing'], 'none has to wait for the next turn');
  for (const key of keys) find(store, key);
  t.strictSame([store.cachedRecords, store.misses], [keys.length, 0]);
});

t.test('a key is missing until it is written, and again once it is removed', async (t) => {
  const rig = await replicaRig();
  const { store } = rig;
  await store.warm([{ key: keyRef('k').bytes, hashHi: HASH_HI, hashLo: HASH_LO }]);
  t.strictSame([find(store, 'k'), find(store, 'k', true)], ['missing', 'missing']);
  t.ok(await rig.clock.finish(store.isEmpty()), 'that a key is not there is no record');
  put(store, 'k', 'a');
  await rig.settle();
  t.equal(find(store, 'k'), 'committed a');
  const ref = keyRef('k');
  store.remove(HASH_HI, HASH_LO, ref.bytes, 0, ref.length);
  t.equal(find(store, 'k'), 'missing');
  await rig.settle();
  t.equal(find(store, 'k'), 'missing');
  put(store, 'k', 'b');
  t.equal(find(store, 'k'), 'queued b');
});

t.test('a key that a batch repeats is read from the engine once', async (t) => {
  const { store, engine } = await replicaRig();
  const calls = t.capture(engine, 'getMany', engine.getMany);
  await store.warm(
    ['k', 'l', 'k', 'k'].map((name) => ({ key: keyRef(name).bytes, hashHi: HASH_HI, hashLo: HASH_LO })),
  );
  t.strictSame(
    calls().map(({ args }) => args[0].length),
    [2],
  );
});

t.test('a failed engine read is not treated as an absent key', async (t) => {
  const rig = await replicaRig();
  const { store, engine } = rig;
  put(store, 'k', 'a');
  await rig.settle();
  store.forgetMemory();
  const { getMany } = engine;
  engine.getMany = () => Promise.reject(new Error('a damaged block'));
  const { bytes } = keyRef('k');
  await store.warm([{ key: bytes, hashHi: HASH_HI, hashLo: HASH_LO }]);
  engine.getMany = getMany;
  t.equal(find(store, 'k'), 'committed a');
});

async function stored(rig: ReplicaRig, key: string): Promise<void> {
  const ref = keyRef(key);
  await rig.store.warm([{ key: ref.bytes, hashHi: HASH_HI, hashLo: HASH_LO }]);
}

/** The engine answers when it is told to, with what was there when it was asked. @returns what tells it, for each question. */
function answeringLate(rig: ReplicaRig): readonly (() => void)[] {
  const answers: (() => void)[] = [];
  const engine = rig.engine as {
    getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  };
  const getMany = engine.getMany.bind(engine);
  engine.getMany = async (keys) => {
    const values = await getMany(keys);
    await new Promise<void>((resolve) => answers.push(resolve));
    return values;
  };
  return answers;
}

t.test('a record that is being removed when it is asked for does not come back', async (t) => {
  const rig = await replicaRig();
  put(rig.store, 'k', 'old');
  await rig.settle();
  const answers = answeringLate(rig);
  const { bytes, length } = keyRef('k');
  t.ok(rig.store.remove(HASH_HI, HASH_LO, bytes, 0, length) > 0);
  const warmed = stored(rig, 'k');
  await rig.settle();
  for (const answer of answers) answer();
  await warmed;
  t.equal(find(rig.store, 'k'), 'missing');
});

t.test('a record that waits for the log is not replaced by what the engine has until then', async (t) => {
  const rig = await replicaRig();
  put(rig.store, 'k', 'old');
  await rig.settle();
  rig.store.forgetMemory();
  // Asked for at the end of a turn in which it was written, too.
  put(rig.store, 'k', 'new', 20);
  const warmed = stored(rig, 'k');
  await rig.clock.settle();
  await warmed;
  t.matchStrict(find(rig.store, 'k'), /new$/);
  await rig.settle();
  t.matchStrict(find(rig.store, 'k'), /new$/);
});

t.test(
  'a record that is written while it is read from the engine is not replaced by the older one',
  async (t) => {
    const rig = await replicaRig();
    put(rig.store, 'k', 'old');
    await rig.settle();
    rig.store.forgetMemory();
    const answers = answeringLate(rig);
    const first = stored(rig, 'k');
    await rig.clock.settle();
    put(rig.store, 'k', 'new', 20);
    await rig.settle();
    // It leaves memory again, and is asked for a second time before the first answer has come.
    rig.cache.clear();
    const second = stored(rig, 'k');
    await rig.clock.settle();
    answers[0]!();
    await first;
    t.equal(find(rig.store, 'k'), 'committed new');
    answers[1]!();
    await second;
    t.equal(find(rig.store, 'k'), 'committed new');
  },
);

t.test('removals that queue up in one turn cost a constant amount each', async (t) => {
  const { store, committer } = await replicaRig();
  let checks = 0;
  // Each look at a tracked removal compares its batch with this one.
  const committedSeq = { valueOf: () => 0 * checks++ };
  Object.defineProperty(committer, 'committedSeq', { value: committedSeq });
  for (let i = 0; i < 5000; i++) {
    const { bytes, length } = keyRef(`k${i}`);
    store.remove(HASH_HI, HASH_LO, bytes, 0, length);
  }
  t.ok(checks > 0 && checks < 3 * 5000, `${checks} checks`);
});

/** A store whose records are in the page cache only. */
async function uncachedRig(values: Record<string, string>, cacheBytes = 65536) {
  const rig = await replicaRig({ cacheBytes });
  for (const [key, value] of Object.entries(values)) put(rig.store, key, value);
  await rig.settle();
  rig.store.forgetMemory();
  return rig;
}

t.test('a read from the page cache completes at once, and its record outlives the next read', async (t) => {
  for (const cacheBytes of [65536, 0]) {
    const { store, disk } = await uncachedRig({ a: 'first', b: '2nd', c: 'third' }, cacheBytes);
    const read = (...keys: string[]) => keys.map((key) => find(store, key, true));
    t.strictSame(read('a', 'b'), ['committed first', 'committed 2nd']);
    disk.setPageCacheShare(0);
    t.strictSame(read('a', 'c', 'd'), ['committed first', 'cold', 'missing']);
    t.equal(find(store, 'c'), 'committed third', 'a write waits for the disk');
  }
});

t.test('large, corrupt and removed records are not served from the page cache', async (t) => {
  const large = 'x'.repeat(33_000);
  const { store, corrupt } = await uncachedRig({ large, bad: 'a', gone: 'b' });
  corrupt('bad');
  store.remove(HASH_HI, HASH_LO, keyRef('gone').bytes, 0, 4);
  t.strictSame(
    ['large', 'bad', 'gone'].map((key) => find(store, key, true)),
    ['cold', 'corrupt', 'missing'],
  );
  t.equal(find(store, 'large'), `committed ${large}`);
});

t.test('reads from the page cache are limited per turn, by count and by size', async (t) => {
  for (const [bytes, perTurn] of [
    [1, 256],
    [30_000, 35],
  ] as const) {
    const keys = Array.from({ length: perTurn + 1 }, (_, i) => `k${i}`);
    const { store, clock } = await uncachedRig(
      Object.fromEntries(keys.map((key) => [key, 'x'.repeat(bytes)])),
    );
    t.equal(
      keys.findIndex((key) => find(store, key, true) === 'cold'),
      perTurn,
    );
    clock.runDeferred();
    t.matchStrict(find(store, keys[perTurn]!, true), /^committed/);
  }
});

async function withLoggedVersions(): Promise<{ store: RecordStore; versions: LoggedVersions }> {
  const versions = new LoggedVersions(new SeededRandom(1));
  versions.limitBytes = Infinity;
  const rig = await replicaRig();
  return { store: new RecordStore({ ...rig, ...testStorage(rig), versions }), versions };
}

function tombstoneOf(time: number, node: number): Uint8Array {
  return encodeRecord({ time, node, tombstone: true, expiryMs: 0, value: new Uint8Array(0) }, HASH_LO);
}

t.test(
  'a lookup without the key finds no tombstone of a flush, which may be that of another key',
  async (t) => {
    const { store, versions } = await withLoggedVersions();
    const cases = [
      [2, true],
      [3, true],
      [flushVersion(10).node, false],
    ] as const;
    for (const [node, isFound] of cases) {
      store.put(HASH_HI, HASH_LO, keyRef('k').bytes, 0, 1, new RecordRef().setWhole(tombstoneOf(10, node)));
      versions.set(keyRef('k'), tombstoneOf(10, node), 0);
      t.equal(store.findCachedVersion(HASH_HI, HASH_LO, 10, node), isFound, 'cached');
      t.equal(store.hasLogged(HASH_HI, HASH_LO, 10, node), isFound, 'logged');
    }
  },
);

t.test('an overwrite spares a key with the same hash that was just read from the same buffer', async (t) => {
  const { store, versions } = await withLoggedVersions();
  put(store, 'k', 'a');
  versions.set(keyRef('l'), tombstoneOf(5, 2), 0);
  const key = keyRef('k');
  store.find(HASH_HI, HASH_LO, key.bytes, 0, 1);
  key.bytes.set(keyRef('l').bytes);
  t.ok(store.findLogged(key));
  store.put(HASH_HI, HASH_LO, key.bytes, 0, 1, new RecordRef().setWhole(tombstoneOf(20, 2)));
  t.strictSame([find(store, 'k'), find(store, 'l')], ['queued a', 'queued ']);
});

t.test('reading the bytes after a lookup that found nothing is an assertion failure', async (t) => {
  const { store } = await replicaRig();
  put(store, 'k', 'v');
  t.equal(find(store, 'k'), 'queued v');
  t.equal(find(store, 'other'), 'missing');
  t.throws(() => store.bytes, /assertion failed: a record is read only after/);
});

t.test('once nameless records of a slot are removed, a snapshot takes no key of it for absent', async (t) => {
  const rig = await replicaRig();
  const { store } = rig;
  const read = (key: string) => snapshot.read({ key: keyRef(key).bytes, hashHi: HASH_HI, hashLo: HASH_LO });
  put(store, 'intact', 'v');
  await rig.settle();
  const snapshot = new KeySnapshot(store, 0, 'all keys');
  put(store, 'created before', 'v');
  t.equal(read('unknown'), MISSING);
  store.removeNameless(new Map([[slotOf(HASH_HI), []]]), await loadKeyHasher(), () => {});
  put(store, 'restored', 'v');
  t.strictSame(['unknown', 'restored', 'created before'].map(read), [CORRUPT, CORRUPT, MISSING]);
  t.type(read('intact'), Uint8Array);
  t.ok(snapshot.hasLostKeysIn(slotOf(HASH_HI)));
});
