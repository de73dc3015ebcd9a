/** The encodings of a HyperLogLog. `clients/differential-computed.long.test.ts` compares their bytes with those of Redis. */
import assert from 'node:assert/strict';
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { REGISTERS } from '../../src/ops/hyperloglog/hash.ts';
import { DenseRegisters, SparseRegisters } from '../../src/ops/hyperloglog/registers.ts';
import { Sketch } from '../../src/ops/hyperloglog/sketch.ts';
import { fc } from '../support/fast-check.ts';

t.test('both encodings keep the highest rank of each register', async () => {
  const index = fc.oneof(fc.nat(12), fc.nat(REGISTERS - 1));
  await fc.assert(
    fc.property(fc.array(fc.tuple(index, fc.constantFrom(1, 1, 2, 32)), { minLength: 40 }), (raises) => {
      for (const registers of [new SparseRegisters(), new DenseRegisters()]) {
        const [expected, actual] = [new Uint8Array(REGISTERS), new Uint8Array(REGISTERS)];
        for (const [at, rank] of raises) {
          assert.equal(registers.raise(at, rank), rank > expected[at]! ? 'raised' : 'unchanged');
          expected[at] = Math.max(expected[at]!, rank);
        }
        registers.mergeInto(actual);
        assert.deepEqual(actual, expected);
      }
    }),
  );
});

t.test('a dense merge keeps the higher of any two ranks, at each position in a word', async (t) => {
  const registers = new DenseRegisters();
  const addedAt = (i: number) => ((i >> 2) + 21 * (i & 3)) & 63;
  for (let i = 0; i < REGISTERS; i++) registers.raise(i, addedAt(i));
  const ranks = new Uint8Array(REGISTERS).map((_, i) => i >> 8);
  const expected = ranks.map((rank, i) => Math.max(rank, addedAt(i)));
  registers.mergeInto(ranks);
  t.equal(Buffer.compare(ranks, expected), 0);
});

t.test('a damaged value is used or refused, and never changed', async (t) => {
  const original = new Sketch(undefined);
  for (let i = 0; i < 20; i++) original.add(Uint8Array.of(i));
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(fc.nat(80), fc.nat(255), fc.integer({ min: 10, max: 150 }), (at, byte, length) => {
      const value = original
        .encode()
        .slice(0, length)
        .fill(byte, at, at + 1);
      const before = value.slice();
      try {
        const sketch = new Sketch(value);
        sketch.add(Uint8Array.of(byte));
        outcomes.add(typeof sketch.count());
      } catch (error) {
        assert.ok(error instanceof KvError && error.definite);
        outcomes.add(error.code);
      }
      assert.deepEqual(value, before);
    }),
  );
  t.strictSame([...outcomes].sort(), ['BAD_REQUEST', 'WRONG_TYPE', 'bigint']);
});

t.test('saturated registers give the largest count', async (t) => {
  const value = new Uint8Array(12_304).fill(0xff);
  value.set(Buffer.from('HYLL\0'));
  t.equal(new Sketch(value).count(), 2n ** 63n - 1n);
});
