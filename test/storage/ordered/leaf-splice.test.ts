/** The operations that copy a leaf's entries undecoded must give the bytes that decoding and encoding would. */
import assert from 'node:assert/strict';
import t from 'tap';
import { latin1Bytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Changes, encodeChange, type KeyState } from '../../../src/storage/ordered/changes.ts';
import { type LeafContent, LeafWriter, splitContent } from '../../../src/storage/ordered/leaf-content.ts';
import { LeafSplicer } from '../../../src/storage/ordered/leaf-splice.ts';
import { MergedEntries } from '../../../src/storage/ordered/merged-entries.ts';
import { Removals } from '../../../src/storage/ordered/removals.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';

const ROUNDS = 600;
/** Many keys are prefixes of each other, and their lengths lie around those at which a header's numbers take two bytes. */
const PARTS = ['\x00', 'a', 'b', '\xfe', 'b'.repeat(62), 'b'.repeat(125)];

type Change = readonly [key: string, state: KeyState];

const [writer, entries, removals] = [
  new LeafWriter(),
  new MergedEntries(),
  new Removals(new SeededRandom(1)),
];
const EMPTY = writer.finish();

function randomChanges(random: SeededRandom): Change[] {
  const partsMax = 1 + random.below(5);
  const randomKey = () =>
    Array.from({ length: 1 + random.below(partsMax) }, () => PARTS[random.below(PARTS.length)]).join('');
  return Array.from({ length: random.below(40) }, () => [randomKey(), random.below(2) as KeyState]);
}

function encoded(list: readonly Change[]): Changes {
  const changes = new Changes();
  for (const [key, state] of list) changes.add(encodeChange(latin1Bytes(key), 0, key.length, state), 0);
  return changes;
}

function merged({ bytes }: LeafContent, list: readonly Change[]): LeafContent {
  for (entries.open(bytes, removals, encoded(list)); entries.next();) writer.add(entries);
  return writer.finish();
}

t.test(`seed ${FUZZ_SEED}: a splice equals decoding, merging and encoding`, async () => {
  const [random, splicer] = [new SeededRandom(FUZZ_SEED), new LeafSplicer()];
  for (let round = 0; round < ROUNDS; round++) {
    const [content, list] = [merged(EMPTY, randomChanges(random)), randomChanges(random)];
    const before = content.bytes.slice();
    assert.deepEqual(splicer.splice(content, encoded(list)), merged(content, list));
    assert.deepEqual(content.bytes, before, "the content may be the engine's own buffer");
  }
});

t.test(
  `seed ${FUZZ_SEED}: the halves of a split equal the encoded keys on each side of its fence`,
  async () => {
    const random = new SeededRandom(FUZZ_SEED);
    for (let round = 0; round < ROUNDS; round++) {
      const list = randomChanges(random);
      const content = merged(EMPTY, list);
      if (content.count < 2) continue;
      const { left, fence, right } = splitContent(content);
      const sideOf = (isLeft: boolean) => list.filter(([key]) => `\x00${key}` < fence === isLeft);
      assert.deepEqual([left, right], [merged(EMPTY, sideOf(true)), merged(EMPTY, sideOf(false))]);
      assert.ok(left.count > 0 && right.count > 0);
    }
  },
);
