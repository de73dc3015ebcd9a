/** What a batch keeps of the memory that it has needed, and the hashes that it stores. */

import t from 'tap';
import { equalBytes, viewOf } from '../../../src/base/bytes.ts';
import { KeyHash } from '../../../src/storage/log/key-hash.ts';
import { type BatchOwner, LogBatch } from '../../../src/storage/log/log-batch.ts';
import { copyValue, sumOf } from '../../../src/storage/log/log-entry.ts';
import { fc } from '../../support/fast-check.ts';

const MIB = 1024 * 1024;

t.test('a batch releases the buffer of one large value, and keeps that of many small ones', async (t) => {
  const owner = { index: { groupOf: () => 0 }, hash: { of: () => {}, a: 0, b: 0 } } as unknown as BatchOwner;
  const batch = new LogBatch(owner);
  const key = Buffer.from([0, 0, 1]);
  batch.put(key, new Uint8Array(8 * MIB));
  t.ok(batch.bytes.length >= 8 * MIB);
  batch.reset();
  t.ok(batch.bytes.length <= MIB, `${batch.bytes.length} bytes are kept`);
  for (let i = 0; i < 100; i++) batch.put(key, new Uint8Array(1000));
  const { bytes } = batch;
  batch.reset();
  t.equal(batch.bytes, bytes);
});

t.test('a value is written with its checksum and zero padding at any offset', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300, size: 'max' }), fc.nat(9), (value, before) => {
      const memory = new Uint8Array(before + value.length + 9).fill(0xee);
      memory.set(value, before);
      const length = Math.ceil(value.length / 4);
      const words = new Int32Array(2 + length).fill(-1);
      const bytes = new Uint8Array(words.buffer);
      const within = { bytes: memory, view: viewOf(memory), start: before, length: value.length };
      const sum = copyValue(words, bytes, 2, 2 + length, within);
      const expected = new Uint8Array(length * 4);
      expected.set(value);
      return equalBytes(bytes.subarray(8), expected) && sum === sumOf(words, 2, 2 + length);
    }),
    { numRuns: 1000 },
  );
  t.pass('1,000 values');
});

t.test('the hash of a key is that of earlier releases', async (t) => {
  const words = Int32Array.from({ length: 6 }, (_, i) => Math.imul(i, 0x9e3779b1));
  const hash = new KeyHash(1, -2);
  for (const [length, ...halves] of [
    [0, -2013235899, 169377634],
    [1, -1057775374, -881890406],
    [4, 1758311132, 146146564],
    [18, 142263716, -1812791000],
  ] as const) {
    hash.of(words, 1, length);
    t.strictSame([hash.a, hash.b], halves, `${length} bytes`);
  }
});
