import t from 'tap';
import { journalLimit } from '../../../src/storage/ordered/journal-limit.ts';

const MIB = 1024 * 1024;
const CASES: [name: string, keys: number, bytesPerKey: number, memoryLimit: number, expected: number][] = [
  ['a small store', 1000, 35, 0, 256 * 1024],
  ['short keys', 1e6, 8, 0, 6e6],
  ['random keys get half the size of their leaves', 1e6, 35, 0, 17.5e6],
  ['very long keys', 1e6, 900, 0, 20e6],
  ['a memory limit with much room', 1e6, 35, 4096 * MIB, 17.5e6],
  ['a memory limit with some room', 1e6, 35, 512 * MIB, 8 * MIB],
  ['a store that nearly fills its memory', 2.5e6, 35, 256 * MIB, 15e6],
];

t.test('the limit follows the size of the leaves, as far as memory allows', async (t) => {
  for (const [name, keys, bytesPerKey, memoryLimit, expected] of CASES)
    t.equal(journalLimit(keys, keys * bytesPerKey, memoryLimit), expected, name);
});
