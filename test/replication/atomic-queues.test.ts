/** Queueing and backpressure of atomic operations. */

import t from 'tap';
import type { AtomicBatch } from '../../src/replication/atomic/batch.ts';
import { AtomicQueues } from '../../src/replication/atomic/queues.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { WorkBudget } from '../../src/scheduling/work-budget.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

function keyOf(name: string): KeyRef {
  const key = new KeyRef();
  key.set(Buffer.from(name), 0, name.length, 1, 1);
  return key;
}

t.test('a queued operation times out at its own deadline while the batch ahead still runs', async (t) => {
  const clock = new VirtualClock();
  const batches: AtomicBatch[] = [];
  const queues = new AtomicQueues(
    { clock, work: new WorkBudget(clock) },
    (_key, batch) => batches.push(batch),
    () => {},
  );
  const said: string[] = [];
  const add = (name: string, budgetMs: number): void =>
    queues.add(
      keyOf('k'),
      {
        terms: NODE_TERMS,
        apply: () => undefined,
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

const MIB = 1024 * 1024;

/** Queues with `count` operations on distinct keys. @param localBytes the size that a batch learns while it starts. */
function queued(count: number, budgetMs: number, localBytes?: number) {
  const clock = new VirtualClock();
  const running: AtomicBatch[] = [];
  const errors: string[] = [];
  const queues = new AtomicQueues(
    { clock, work: new WorkBudget(clock) },
    (_key, batch) => {
      if (localBytes !== undefined) batch.owner.onResize(localBytes);
      running.push(batch);
    },
    () => {},
  );
  const operation = {
    terms: NODE_TERMS,
    apply: () => undefined,
    onDone() {},
    onError: (code: string) => errors.push(code),
  };
  for (let i = 0; i < count; i++) queues.add(keyOf(`k${i}`), operation, budgetMs);
  const pass = (ms: number) => {
    clock.advance(ms);
    queues.onSweep(clock.monotonicMs());
  };
  const succeed = () => running.shift()!.succeed({ time: 1, node: 2 }, false);
  return { clock, queues, running, errors, pass, succeed };
}

t.test('a burst starts over several turns of the event loop', async (t) => {
  const { clock, running } = queued(300, 0, 100);
  t.equal(running.length, 128);
  clock.runDeferred();
  t.equal(running.length, 300);
});

t.test('few batches start while their records are large, or of unknown size', async (t) => {
  t.equal(queued(100, 0, MIB).running.length, 2);
  const { running, succeed } = queued(100, 0);
  t.equal(running.length, 16);
  for (const batch of running) batch.owner.onResize(100);
  succeed();
  t.ok(running.length > 16, 'small records make room');
});

t.test('the window grows while batches are fast, and shrinks while they are slow', async (t) => {
  const { running, pass, succeed } = queued(100, 0, MIB);
  for (let i = 0; i < 6; i++) succeed();
  t.equal(running.length, 8);
  pass(500);
  for (let i = 0; i < 8; i++) succeed();
  t.equal(running.length, 2);
});

t.test('only an operation without an explicit timeout keeps waiting while others succeed', async (t) => {
  for (const [budgetMs, timeouts] of [
    [0, 0],
    [2000, 17],
  ] as const) {
    const { errors, pass, succeed } = queued(20, budgetMs, MIB);
    for (let i = 0; i < 3; i++) {
      pass(1500);
      succeed();
    }
    t.equal(errors.length, timeouts);
    pass(2000);
    t.equal(errors.length, timeouts || 15, 'without progress, all that wait time out');
  }
});

t.test('closing fails the operations that wait', async (t) => {
  const { queues, errors, running, succeed } = queued(10, 0, MIB);
  queues.close();
  t.equal(errors.length, 8);
  succeed();
  t.equal(running.length, 1);
});

t.test('keys with the same hash have separate queues', async (t) => {
  const clock = new VirtualClock();
  const batches = new Map<string, AtomicBatch>();
  const queues = new AtomicQueues(
    { clock, work: new WorkBudget(clock) },
    (key, batch) => batches.set(key.id(), batch),
    () => {},
  );
  const names = ['ab', 'a', 'ac'];
  for (const name of names)
    queues.add(keyOf(name), { terms: NODE_TERMS, apply: () => undefined, onDone() {}, onError() {} }, 0);
  t.strictSame([...batches.keys()], names);
  batches.get('a')?.end();
  t.strictSame(
    names.map((name) => queues.isBusy(keyOf(name))),
    [true, false, true],
  );
});
