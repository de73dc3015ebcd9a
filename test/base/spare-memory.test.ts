import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { recycleMemory, takeMemory, transientCopy } from '../../src/base/spare-memory.ts';
import { collectGarbage } from '../support/collect-garbage.ts';

const KIB = 1024;

t.test('released memory is reused once', async (t) => {
  const memory = takeMemory(300 * KIB);
  t.ok(memory.length >= 300 * KIB);
  recycleMemory(memory);
  t.equal(takeMemory(290 * KIB), memory, 'a little less fits too');
  t.not(takeMemory(290 * KIB), memory, 'it is in use');
});

t.test('an allocation is at least the requested size, and not much larger', async (t) => {
  const memory = takeMemory(1024 * KIB);
  recycleMemory(memory);
  t.ok(takeMemory(1025 * KIB).length >= 1025 * KIB);
  t.ok(takeMemory(100 * KIB).length <= 200 * KIB);
  t.equal(takeMemory(1024 * KIB), memory);
});

t.test('small arrays are not pooled, and the pool is bounded', async (t) => {
  const small = takeMemory(100);
  recycleMemory(small);
  t.strictSame([small.length, takeMemory(100) === small], [100, false]);
  const many = Array.from({ length: 40 }, () => takeMemory(1024 * KIB));
  for (const memory of many) recycleMemory(memory);
  const again = Array.from({ length: 40 }, () => takeMemory(1024 * KIB));
  t.equal(again.filter((memory) => many.includes(memory)).length, 16);
});

t.test('the largest arrays are reused beyond that bound, but only until a collection', async (t) => {
  const take = () => Array.from({ length: 3 }, () => takeMemory(17 * KIB * KIB));
  const firstBytes = (arrays: Uint8Array[]) => arrays.map((memory) => memory[0]);
  const cycle = () => {
    const arrays = take();
    const found = firstBytes(arrays);
    for (const [i, memory] of arrays.entries()) recycleMemory(memory.fill(i + 1, 0, 1));
    return found;
  };
  cycle();
  t.strictSame(cycle(), [1, 2, 3]);
  await setImmediate();
  collectGarbage();
  t.strictSame(cycle(), [0, 0, 0]);
});

t.test('transient copies are independent of their sources and of each other', async (t) => {
  const sources = Array.from({ length: 3 * KIB }, (_, length) => new Uint8Array(length).fill(length));
  const copies = sources.map(transientCopy);
  for (const source of sources) source.fill(0);
  t.ok(copies.every((copy, length) => Buffer.alloc(length, length).equals(copy)));
});
