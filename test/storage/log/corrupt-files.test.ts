/** What parses the engine's files takes any bytes: it gives what is sound or nothing, and always comes to an end. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { encodeIndex, GROUP_WORDS, groupsOf } from '../../../src/storage/log/index-file.ts';
import { KeyHash } from '../../../src/storage/log/key-hash.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { LogBatch } from '../../../src/storage/log/log-batch.ts';
import { sumOf } from '../../../src/storage/log/log-entry.ts';
import { Dropped, decodeManifest, encodeManifest, type Manifest } from '../../../src/storage/log/manifest.ts';
import { decodeMetadata, encodeMetadata } from '../../../src/storage/log/metadata-copy.ts';
import { scanEntries } from '../../../src/storage/log/scan-entries.ts';

const seed = Number(process.env.SEED ?? 20260105);
const ROUNDS = Number(process.env.ROUNDS ?? 3000);
const pause = async (): Promise<void> => {};

/** Flips, overwrites or cuts some words. */
function damaged(words: Int32Array, random: SeededRandom): Int32Array {
  const copy = words.slice(0, random.below(4) === 0 ? random.below(words.length + 1) : words.length);
  for (let count = 1 + random.below(3); count > 0 && copy.length > 0; count--) {
    const at = random.below(copy.length);
    copy[at] = [copy[at]! ^ (1 << random.below(32)), 0, -1, random.u32(), random.below(64)][random.below(5)]!;
  }
  return copy;
}

function same(x: Int32Array, y: Int32Array): boolean {
  return x.length === y.length && x.every((word, i) => word === y[i]);
}

t.test('a corrupt manifest is rejected', async (t) => {
  const random = new SeededRandom(seed);
  const manifest: Manifest = {
    sequence: 7,
    nextNumber: 9,
    secret: [1, 2],
    files: [{ number: 3, before: 4, size: 100, kept: 90 }],
    counts: new Int32Array(4096).fill(5),
    dropped: new Dropped(),
  };
  const words = encodeManifest(manifest);
  t.strictSame(decodeManifest(words), manifest);
  let taken = 0;
  for (let i = 0; i < ROUNDS; i++) {
    const bad = damaged(words, random);
    if (!same(bad, words) && decodeManifest(bad) !== undefined) taken++;
  }
  t.equal(taken, 0, `SEED=${seed}`);
});

t.test('a corrupt copy of the metadata is rejected', async (t) => {
  const random = new SeededRandom(seed);
  const notes = new Map([
    ['\xff\xffidentity', Uint8Array.of(1, 2, 3, 4, 5)],
    ['\xff\xffclock', new Uint8Array(0)],
  ]);
  const words = encodeMetadata(notes);
  t.strictSame(decodeMetadata(words), notes);
  const longer = new Int32Array(words.length + 9).fill(-1);
  longer.set(words);
  t.strictSame(decodeMetadata(longer), notes, 'what a longer copy has left behind it does not matter');
  let taken = 0;
  for (let i = 0; i < ROUNDS; i++) {
    const bad = damaged(words, random);
    if (!same(bad, words) && decodeMetadata(bad) !== undefined) taken++;
  }
  t.equal(taken, 0, `SEED=${seed}`);
});

t.test('the groups of a corrupt index stay in bounds, even with a valid checksum', async (t) => {
  const random = new SeededRandom(seed);
  const { words } = await log(random);
  const index = new KeyIndex();
  const { operations } = await scan(words, index);
  const encoded = await encodeIndex(operations, index, { number: 5, size: words.length }, pause);
  t.ok(groupsOf(encoded, index)!.length > 10);
  let outside = 0;
  let refused = 0;
  for (let i = 0; i < ROUNDS; i++) {
    const bad = damaged(encoded, random);
    if (bad.length > 0) bad[bad.length - 1] = sumOf(bad, 0, bad.length - 1);
    const groups = groupsOf(bad, index);
    if (groups === undefined) refused++;
    for (let at = 0; groups !== undefined && at < groups.length; at += GROUP_WORDS) {
      if (groups[at + 1]! + groups[at + 2]! * 4 > bad.length - 1) outside++;
    }
  }
  t.equal(outside, 0, `SEED=${seed}`);
  t.ok(refused > 0);
});

t.test('a corrupt log yields exactly its intact entries', async (t) => {
  const random = new SeededRandom(seed);
  const { words, known } = await log(random);
  let unknownEntries = 0;
  let fewest = Infinity;
  for (let i = 0; i < ROUNDS / 10; i++) {
    const bad = words.slice();
    for (let hits = 0; hits < 3; hits++) bad[8 + random.below(bad.length - 8)]! ^= 1 << random.below(32);
    const { operations } = await scan(bad, new KeyIndex());
    fewest = Math.min(fewest, operations.count);
    for (let at = 0; at < operations.count * 5; at += 5) {
      if (!known.has(`${operations.words[at + 1]} ${operations.words[at + 2]}`)) unknownEntries++;
    }
  }
  t.equal(unknownEntries, 0, `SEED=${seed}`);
  t.ok(fewest >= 97, `at least ${fewest} of 100`);
});

function scan(words: Int32Array, index: KeyIndex): ReturnType<typeof scanEntries> {
  return scanEntries(words, { number: 5, isOpen: false, index, hash: new KeyHash(1, 2), pause });
}

/** The words of a log of 100 frames, and the hashes of its keys. */
async function log(random: SeededRandom): Promise<{ words: Int32Array; known: Set<string> }> {
  const owner = { index: new KeyIndex(), hash: new KeyHash(1, 2), write() {}, recycle() {} };
  const batch = new LogBatch(owner);
  for (let i = 0; i < 100; i++) {
    const key = Uint8Array.of(i & 15, i, ...new Uint8Array(random.below(20)));
    if (i % 7 === 0) batch.delete(key);
    else
      batch.put(
        key,
        Uint8Array.from({ length: random.below(90) }, () => random.below(256)),
      );
  }
  batch.seal(5, 8, 6);
  const words = new Int32Array(8 + batch.length);
  words.set(batch.words.subarray(0, batch.length), 8);
  const operations = batch.operations.words;
  const known = new Set<string>();
  for (let at = 0; at < 500; at += 5) known.add(`${operations[at + 1]} ${operations[at + 2]}`);
  return { words, known };
}
