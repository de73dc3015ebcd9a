import t from 'tap';
import { ReadQueue } from '../../src/os/read-queue.ts';

const THREADS = 4;

/** 400 clients each read again and again. @returns the reads in the pool at the end of each turn. */
function poolDepths(readsPerTurn: readonly number[]): number[] {
  const deferred: (() => void)[] = [];
  const queue = new ReadQueue(THREADS, (callback) => deferred.push(callback));
  let inPool = 0;
  const read = () => queue.begin(() => inPool++);
  for (let client = 0; client < 400; client++) read();
  return readsPerTurn.map((reads) => {
    for (let left = Math.min(reads, inPool); left > 0; left--) {
      inPool--;
      queue.end();
      read();
    }
    for (const callback of deferred.splice(0)) callback();
    return inPool;
  });
}

t.test('on a slow disk, an append finds no more reads in the pool than it has threads', async (t) => {
  t.equal(Math.max(...poolDepths(Array(100).fill(1))), THREADS);
});

t.test('a fast disk gets all that it can read in a turn, until it becomes slow', async (t) => {
  const depths = poolDepths([...Array(10).fill(1000), ...Array(500).fill(1)]);
  t.strictSame([depths[9], depths.at(-1)], [400, THREADS]);
});
