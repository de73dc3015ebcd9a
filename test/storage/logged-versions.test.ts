/** The versions of uncached records: an entry may be missing, but is never wrong. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import { LoggedVersions } from '../../src/storage/records/logged-versions.ts';
import { encodeRecord, headerBytes, RECORD_CRC_BYTES, type RecordFields } from '../../src/version/record.ts';
import { VERSION_TIME_MAX } from '../../src/version/version.ts';
import { longTest } from '../support/long-test.ts';

const FIELDS = { time: 10, node: 2, tombstone: false, expiryMs: 0, value: new Uint8Array(0) };

function newVersions(): LoggedVersions {
  const versions = new LoggedVersions(new SeededRandom(1));
  versions.limitBytes = Infinity;
  return versions;
}

function keyOf(name: string, hashLo = 7, slot = 0): KeyRef {
  const key = new KeyRef();
  key.set(Buffer.from(`..${name}..`), 2, name.length, slot * 2 ** 20, hashLo);
  return key;
}

function recordOf(fields: Partial<RecordFields> = {}): Uint8Array {
  return encodeRecord({ ...FIELDS, ...fields }, 0);
}

function textOf(record: Uint8Array): string {
  return Buffer.from(record.subarray(RECORD_CRC_BYTES, headerBytes(record))).toString('hex');
}

function found(versions: LoggedVersions, key: KeyRef): string | undefined {
  return versions.find(key) ? textOf(versions.header.bytes) : undefined;
}

t.test('a plain record gets an entry with its whole header, and any other gets none', async (t) => {
  const mark = { time: 1, node: 1 };
  const cases: [Partial<RecordFields>, boolean][] = [
    [{}, true],
    [{ tombstone: true, node: 3 }, true],
    [{ time: VERSION_TIME_MAX, node: 2 ** 32 - 1, expiryMs: 2 ** 42 - 1 }, true],
    [{ expiryMs: 2 ** 32 }, true],
    [{ expiryMs: 2 ** 42 }, false],
    [{ isProvisional: true }, false],
    [{ endsWithRoot: true }, false],
    [{ mark }, false],
    [{ keptVersion: mark }, false],
  ];
  for (const [fields, isKept] of cases) {
    const versions = newVersions();
    const { time, node } = { ...FIELDS, ...fields };
    versions.set(keyOf('k'), recordOf(fields), 0);
    t.strictSame(
      [found(versions, keyOf('k')), versions.has(0, 7, time, node)],
      [isKept ? textOf(recordOf(fields)) : undefined, isKept],
      JSON.stringify(fields),
    );
    t.notOk(versions.has(0, 7, time - 1, node) || versions.has(0, 7, time, node - 1));
  }
});

t.test('keys with the same hash never get the version of one another', async (t) => {
  const versions = newVersions();
  const keys = ['k', 'l', 'k\0', 'k'.repeat(8000), `${'k'.repeat(7999)}l`].map((name) => keyOf(name));
  for (const key of keys) {
    versions.set(key, recordOf(), 0);
    t.strictSame(
      keys.filter((each) => versions.find(each)),
      [key],
    );
  }
});

t.test('random changes leave the same entries as in a map', async (t) => {
  const random = new SeededRandom(1);
  const versions = newVersions();
  const keys = Array.from({ length: 600 }, (_, i) => keyOf(`k${i}`, i * 2 ** 22, i % 3));
  const model = new Map<KeyRef, string>();
  for (let round = 0; round < 40; round++) {
    const setShare = random.next();
    for (let step = 0; step < 1000; step++) {
      const key = keys[random.below(keys.length)]!;
      versions.delete(key.hashHi, key.hashLo);
      model.delete(key);
      if (random.next() > setShare) continue;
      const record = recordOf({
        time: 1 + random.u32() * 1000,
        node: random.u32(),
        expiryMs: random.below(2) * 2 ** 41,
      });
      versions.set(key, record, 0);
      model.set(key, textOf(record));
    }
    for (const key of keys) assert.equal(found(versions, key), model.get(key));
  }
  t.pass();
});

t.test('a load adds nothing that has changed, or was dropped, since it began', async (t) => {
  const cases: [string, (versions: LoggedVersions) => void, boolean[]][] = [
    ['no change', () => {}, [true, false]],
    ['another key', (versions) => versions.delete(0, 8), [true, false]],
    ['another slot', (versions) => versions.forgetSlot(2), [true, false]],
    ['the key', (versions) => versions.delete(0, 7), [false, false]],
    ['a slot of the load', (versions) => versions.forgetSlot(1), [false, true]],
    ['everything', (versions) => versions.clear(), [false, true]],
  ];
  for (const [name, change, expected] of cases) {
    const versions = newVersions();
    const load = versions.beginLoad(0, 2);
    change(versions);
    if (versions.isUnchanged(load, keyOf('k'))) versions.set(keyOf('k'), recordOf(), 0);
    versions.endLoad(load, true);
    t.strictSame([versions.find(keyOf('k')), versions.unloaded.has(0)], expected, name);
  }
});

longTest(
  'the tables take under 55 bytes per key, stop at their limit, and return their memory',
  async (t) => {
    const versions = newVersions();
    const [key, record] = [keyOf('k'), recordOf()];
    const fill = (count: number) => {
      for (let i = 1; i <= count; i++) {
        key.set(key.bytes, 2, 1, (i % 4096) * 2 ** 20, i);
        versions.set(key, record, 0);
      }
    };
    fill(300_000);
    t.ok(versions.bytes / 300_000 < 55, `${versions.bytes / 300_000} bytes per key`);
    versions.clear();
    t.strictSame([versions.bytes, versions.find(key)], [0, false]);
    versions.limitBytes = 2 ** 21;
    fill(100_000);
    t.equal(versions.bytes, 2 ** 21);
  },
);
