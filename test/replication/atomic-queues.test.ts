/** Atomic operations that wait for those before them on the same key. */
import t from 'tap';
import type { AtomicBatch } from '../../src/replication/atomic/batch.js';
import { AtomicQueues } from '../../src/replication/atomic/queues.js';
import { KeyRef } from '../../src/ring/key-ref.js';
import { VirtualClock } from '../support/virtual-clock.js';

function keyOf(name: string): KeyRef {
  const key = new KeyRef();
  key.set(Buffer.from(name), 0, name.length, 1, 1);
  return key;
}

t.test('who waits behind one that has more time is answered in his own', async (t) => {
  const clock = new VirtualClock();
  const batches: AtomicBatch[] = [];
  const queues = new AtomicQueues(clock, (_key, batch) => batches.push(batch));
  const said: string[] = [];
  const add = (name: string, budgetMs: number): void =>
    queues.add(
      keyOf('k'),
      {
        change: () => undefined,
        onDone: () => said.push(`${name} is done`),
        onError: (code, _message, isDefinite) => said.push(`${name}: ${code} ${isDefinite}`),
      },
      budgetMs,
    );
  const pass = (milliseconds: number): void => {
    clock.advance(milliseconds);
    queues.onSweep(clock.monotonicMs());
  };
  add('first', 10_000);
  add('second', 100);
  add('third', 5000);
  add('fourth', 200);
  pass(99);
  t.strictSame(said, []);
  pass(1);
  t.strictSame(said.splice(0), ['second: QUORUM_TIMEOUT true']);
  pass(100);
  t.strictSame(said.splice(0), ['fourth: QUORUM_TIMEOUT true']);
  t.equal(queues.waiting, 1);
  batches[0]!.succeed({ time: 1, node: 1 }, false);
  batches[1]!.succeed({ time: 2, node: 1 }, false);
  t.strictSame(said, ['first is done', 'third is done']);
  t.equal(batches.length, 2);
});
