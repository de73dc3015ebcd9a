import t from 'tap';
import {
  compareBytes,
  copyBetween,
  copyBytes,
  copyInLoop,
  equalBytes,
  equalInLoop,
  latin1,
  latin1Bytes,
  readU64,
  toBytes,
  viewOf,
  writeU64,
} from '../../src/base/bytes.ts';
import { fc } from '../support/fast-check.ts';

const bytes = () => fc.uint8Array({ maxLength: 40 });

t.test('text becomes UTF-8 and bytes stay the same array', async (t) => {
  const given = Uint8Array.of(1, 2);
  t.equal(toBytes(given), given);
  t.strictSame([...toBytes('aé€😀')], [0x61, 0xc3, 0xa9, 0xe2, 0x82, 0xac, 0xf0, 0x9f, 0x98, 0x80]);
});

t.test('bytes compare as unsigned, a prefix first', async (t) => {
  const cases: [number[], number[], number][] = [
    [[], [], 0],
    [[], [0], -1],
    [[1], [1, 0], -1],
    [[0x7f], [0x80], -1],
    [[0xff], [0], 1],
    [[1, 2, 3], [1, 3], -1],
    [[5, 5], [5, 5], 0],
  ];
  for (const [a, b, sign] of cases) {
    const order = compareBytes(Uint8Array.from(a), Uint8Array.from(b));
    t.equal(Math.sign(order), sign, `${a} against ${b}`);
    t.equal(equalBytes(Uint8Array.from(a), Uint8Array.from(b)), sign === 0);
  }
});

t.test('the order of bytes is that of Buffer.compare', async () => {
  await fc.assert(
    fc.property(bytes(), bytes(), (a, b) => {
      return (
        Math.sign(compareBytes(a, b)) === Buffer.compare(a, b) &&
        equalBytes(a, b) === (Buffer.compare(a, b) === 0)
      );
    }),
  );
});

t.test('a copy does not follow its source', async (t) => {
  const source = Uint8Array.of(9, 1, 2, 9).subarray(1, 3);
  const copy = copyBytes(source);
  source.fill(0);
  t.strictSame([...copy], [1, 2]);
  t.equal(copy.buffer.byteLength, 2);
});

t.test('a view covers exactly its bytes', async (t) => {
  const window = Uint8Array.of(1, 2, 3, 4).subarray(1, 3);
  const view = viewOf(window);
  t.equal(view.byteLength, 2);
  t.equal(view.getUint16(0), 0x0203);
});

t.test('64-bit integers', async (t) => {
  const cases: [number, string][] = [
    [0, '0000000000000000'],
    [1, '0000000000000001'],
    [0xffffffff, '00000000ffffffff'],
    [0x100000000, '0000000100000000'],
    [Number.MAX_SAFE_INTEGER, '001fffffffffffff'],
  ];
  for (const [value, hex] of cases) {
    const target = new Uint8Array(10);
    writeU64(viewOf(target), 1, value);
    t.equal(Buffer.from(target).toString('hex'), `00${hex}00`, String(value));
    t.equal(readU64(viewOf(target), 1), value);
  }
  t.test('read as BigInt reads them', async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), (value) => {
        const view = new DataView(new ArrayBuffer(8));
        writeU64(view, 0, value);
        return view.getBigUint64(0) === BigInt(value) && readU64(view, 0) === value;
      }),
    );
  });
  t.test('beyond 2^53 stay beyond it, so that callers can refuse them', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 2n ** 53n, max: 2n ** 64n - 1n }), (value) => {
        const view = new DataView(new ArrayBuffer(8));
        view.setBigUint64(0, value);
        return readU64(view, 0) > Number.MAX_SAFE_INTEGER;
      }),
    );
  });
});

t.test('a range is copied whole, and nothing beside it', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 600, size: 'max' }), fc.nat(9), fc.nat(9), (range, from, at) => {
      const source = Uint8Array.from([...new Uint8Array(from), ...range, 1, 2, 3, 4]);
      const target = new Uint8Array(at + range.length + 5).fill(0xee);
      const expected = target.slice();
      expected.set(range, at);
      const second = target.slice();
      copyBetween(viewOf(target), at, viewOf(source), from, range.length);
      copyInLoop(second, at, source, from, range.length);
      return equalBytes(target, expected) && equalBytes(second, expected);
    }),
    { numRuns: 1000 },
  );
});

t.test('two ranges are equal unless a byte within them differs', async (t) => {
  const a = Uint8Array.from({ length: 16 }, (_, i) => i);
  for (let length = 0; length <= 13; length++) {
    const differing = [...a.keys()].filter((at) => {
      const b = Uint8Array.of(99, ...a);
      b[at + 1] = 99;
      return !equalInLoop(a, 1, b, 2, length);
    });
    t.strictSame(differing, [...a.subarray(1, 1 + length)]);
  }
});

t.test('bytes become one character each, and the same bytes again', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100, size: 'max' }), fc.nat(9), (range, start) => {
      const within = Uint8Array.from([7, ...new Uint8Array(start), ...range, 1]).subarray(1);
      const text = Buffer.from(range).toString('latin1');
      return (
        latin1(range) === text &&
        latin1(within, start, range.length) === text &&
        equalBytes(latin1Bytes(text), range)
      );
    }),
    { numRuns: 1000 },
  );
});
