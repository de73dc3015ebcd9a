// @ownProcess because it measures resident memory.
import { existsSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import t from 'tap';
import { processBytes } from '../../../bench/servers/process-memory.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { Scratch } from '../../../src/storage/log/scratch.ts';
import { collectGarbage } from '../../support/collect-garbage.ts';
import { skip } from '../../support/skip.ts';

const MIB = 1024 * 1024;
const STATUS = '/proc/self/status';

/** Leaves out V8's heap, which grows by tens of megabytes whenever V8 decides to. */
function residentOutsideHeap(): number {
  collectGarbage();
  return processBytes(process.pid, 'VmRSS')! - getHeapStatistics().total_physical_size;
}

t.test('the index reserves little address space, and returns memory after deletions', async (t) => {
  if (!existsSync(STATUS)) return skip(t, `needs ${STATUS}`);
  const keys = 1_000_000;
  const hashOf = (key: number) => Math.imul(key, 0x9e3779b1);
  const index = new KeyIndex();
  const before = processBytes(process.pid, 'VmSize')!;
  for (let key = 0; key < keys; key++) {
    index.tableToFill(key % 4096).put(hashOf(key), key, 1, 1);
    if (key % 1000 === 0) index.compact();
  }
  const reserved = processBytes(process.pid, 'VmSize')! - before;
  t.ok(reserved < 1024 * MIB, `${reserved} bytes reserved for an index of ${index.bytes}`);

  const full = { index: index.bytes, resident: residentOutsideHeap() };
  for (let key = 0; key < keys; key++) {
    index.table(key % 4096)!.remove(hashOf(key), key);
    if (key % 1000 === 0) index.compact();
  }
  const returned = full.resident - residentOutsideHeap();
  t.ok(returned > full.index / 2, `${returned} of ${full.index} bytes returned`);
});

t.test('merge buffers reserve little address space', async (t) => {
  if (!existsSync(STATUS)) return skip(t, `needs ${STATUS}`);
  const scratch = new Scratch();
  const before = processBytes(process.pid, 'VmSize')!;
  for (const words of [10, MIB, 4 * MIB]) t.equal(scratch.take(`${words}`, words).length, words);
  t.ok(processBytes(process.pid, 'VmSize')! - before < 1024 * MIB);
});
