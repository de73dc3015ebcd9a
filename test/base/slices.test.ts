/** Plain values survive slicing, and slices are small. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { SliceJoiner, slicesOf } from '../../src/base/slices.ts';

function randomValue(random: SeededRandom, depth: number): unknown {
  const children = () => Array.from({ length: random.u32() % 12 }, () => randomValue(random, depth - 1));
  switch (random.u32() % (depth > 0 ? 12 : 4)) {
    case 0:
      return [null, true, 2n ** 70n, ''][random.u32() % 4];
    case 1:
      return random.next();
    case 2:
      return String.fromCharCode(random.u32() % 256);
    case 3:
      return new Uint8Array(random.u32() % 9).map(() => random.u32());
    case 4:
    case 5:
      return Object.fromEntries(children().map((child, i) => [`f${i}`, child]));
    default:
      return children();
  }
}

function roundTrip(value: unknown) {
  const [slices, joiner] = [[...slicesOf(value)], new SliceJoiner()];
  for (const slice of slices) joiner.add(structuredClone(slice));
  return { slices, value: joiner.value };
}

t.test('random values', async (t) => {
  let sliceCount = 0;
  for (let seed = 1; seed <= 14; seed++) {
    const given = randomValue(new SeededRandom(seed), seed >> 1);
    const { slices, value } = roundTrip(given);
    t.doesNotThrow(() => assert.deepEqual(value, given), `seed ${seed}`);
    t.equal(
      slices.findIndex(({ isLast }) => isLast),
      slices.length - 1,
    );
    sliceCount += slices.length;
  }
  t.ok(sliceCount > 14, 'some values have several slices');
});

t.test('a slice has only the bytes of its views, and ends at its size', async (t) => {
  const buffer = new Uint8Array(2 ** 20);
  const { slices } = roundTrip(Array.from({ length: 5 }, () => buffer.subarray(0, 2 ** 18)));
  t.strictSame(
    slices.map(({ bytes }) => bytes.buffer.byteLength / 2 ** 18),
    [2, 2, 1],
  );
});

t.test('a long array that threads can share is not copied', async (t) => {
  const shared = new Uint8Array(new SharedArrayBuffer(65_536));
  const { slices, value } = roundTrip([shared, shared.subarray(0, 10)]);
  shared[0] = 1;
  t.strictSame(
    (value as Uint8Array[]).map(([first]) => first),
    [1, 0],
  );
  t.equal(slices[0]!.sharedBytes, 65_536);
});
