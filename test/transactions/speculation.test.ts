/** Speculative runs: what they save, and that a wrong prediction never counts. */

import t, { type Test } from 'tap';
import { foundByRead } from '../../src/ops/key-view.ts';
import { pairOf } from '../../src/ops/keys.ts';
import { pause } from '../../src/ports/pause.ts';
import { COLD, RecordStore } from '../../src/storage/records/record-store.ts';
import { LocalStates } from '../../src/transactions/local-states.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Locks } from '../../src/transactions/sharing/locks.ts';
import type { TransactionView } from '../../src/transactions/view.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { numbers } from './pages/rig.ts';
import { add, bytes, get, sessionOn, text } from './rig.ts';

const cluster = await Cluster.formed();
const [a, b] = [sessionOn(cluster, 'a'), sessionOn(cluster, 'b')];
const { acquire } = Locks.prototype;
const { lock } = Steps.prototype;
const set = (key: string, value: string | undefined, ttlMs = 0) =>
  b.write(
    bytes(key),
    value === undefined ? undefined : bytes(value),
    ttlMs && cluster.clock.wallMs() + ttlMs,
  );

/** Follows the chain of keys from `head`, and stores its path. */
function walk(view: TransactionView): string {
  const path: string[] = [];
  for (let key: string | undefined = 'head'; key !== undefined; key = text(view.read(bytes(key)).value))
    path.push(key);
  view.write(bytes('path'), { value: bytes(path.join(' ')), expiryMs: 0 });
  return path.join(' ');
}

async function transact<R>(work: (view: TransactionView) => R, more = {}) {
  let runs = 0;
  const run = (view: TransactionView) => {
    runs++;
    return work(view);
  };
  const outcome = await a.transact({ keys: ['head', 'spare'].map(bytes), run, ...more });
  return { result: outcome.isCommitted ? outcome.result : 'changed', runs };
}

/** Wraps the next round of locks. */
function aroundLocks(t: Test, wrap: (locking: () => Promise<void>) => Promise<unknown>): void {
  const undo = patch(Locks.prototype, {
    async acquire() {
      undo();
      await wrap(() => acquire.call(this));
    },
  });
  t.teardown(undo);
}

t.beforeEach(async () => {
  await cluster.run(100);
  await cluster.until(Promise.all([set('head', 'x'), set('x', 'y'), set('y', undefined), set('spare', 'z')]));
  await cluster.run(100);
});

t.test(
  'a transaction with undeclared keys runs once, and the next also locks only what it writes',
  async (t) => {
    const locked: unknown[] = [];
    t.teardown(
      patch(Steps.prototype, {
        lock(key, ...rest) {
          locked.push(text(key));
          return lock.call(this, key, ...rest);
        },
      }),
    );
    t.strictSame(await cluster.until(transact(walk)), { result: 'head x y', runs: 1 });
    t.strictSame(locked.splice(0), ['head', 'spare', 'x', 'y', 'path']);
    await cluster.run(100);
    t.strictSame(await cluster.until(transact(walk)), { result: 'head x y', runs: 1 });
    t.strictSame(locked, ['path']);
  },
);

t.test('keys that are only on the disk cost no second run', async (t) => {
  t.teardown(patch(RecordStore.prototype, { findForRead: () => COLD }));
  t.strictSame(await cluster.until(transact(walk)), { result: 'head x y', runs: 1 });
});

t.test('each participant builds on the speculative writes before it', async (t) => {
  const enqueue = (view: TransactionView) => {
    const id = add(view, 'id', 1);
    return add(view, `job:${id}`, id);
  };
  const ids = [1, 2, 3];
  t.strictSame(
    await cluster.until(Promise.all(ids.map(() => transact(enqueue)))),
    ids.map((result) => ({ result, runs: 1 })),
  );
});

for (const [change, key, value, path] of [
  ['a declared key changes', 'head', 'y', 'head y'],
  ['an undeclared key is deleted', 'x', undefined, 'head x'],
  ['an absent key is created', 'y', 'z', 'head x y z'],
  ['a skipped key becomes necessary', 'x', 'spare', 'head x spare z'],
] as const)
  t.test(`the run is repeated if ${change} before the locks`, async (t) => {
    aroundLocks(t, (locking) => set(key, value).then(locking));
    t.equal((await cluster.until(transact(walk))).result, path);
    t.equal(await cluster.until(get(b, 'path')), path);
  });

t.test('the run is repeated if a key expires after it was read, and again under its lock', async (t) => {
  await cluster.until(set('x', 'y', 100));
  await cluster.run(20);
  aroundLocks(t, (locking) => locking().then(() => pause(cluster.clock, 100)));
  t.strictSame(await cluster.until(transact(walk)), { result: 'head x', runs: 3 });
});

t.test('the run is repeated with a new time after slow locks', async (t) => {
  const startMs = cluster.clock.wallMs();
  aroundLocks(t, (locking) => pause(cluster.clock, 500).then(locking));
  const { result } = await cluster.until(transact((view) => view.nowMs));
  t.ok(Number(result) > startMs + 400);
});

t.test('a watch fires on a key that no run touches', async (t) => {
  const { version } = await cluster.until(a.execute(bytes('spare'), { op: 'describe' }));
  await cluster.until(set('spare', 'new'));
  const guarded = () => transact(walk, { watched: new Map([['spare', { if: pairOf(version) }]]) });
  t.equal((await cluster.until(guarded())).result, 'changed');

  let late!: ReturnType<typeof guarded>;
  aroundLocks(t, (locking) => {
    late = guarded();
    return set('x', undefined).then(locking);
  });
  await cluster.until(transact(walk));
  t.equal((await cluster.until(late)).result, 'changed', 'also if it arrives during a speculative attempt');
});

t.test('the memory of predictions is returned', async (t) => {
  await cluster.until(set('spare', 'x'.repeat(1_000_000)));
  const runs = new Set<number>();
  const run = (view: TransactionView) => [view.read(bytes('spare')).expiryMs, walk(view)];
  for (let i = 0; i < 10; i++) {
    await cluster.run(100);
    runs.add((await cluster.until(transact(run))).runs);
  }
  t.strictSame([...runs], [1]);
});

t.test('a stale root whose pages are gone fails no transaction', async (t) => {
  const paged = await Cluster.formed({ options: { pageBytes: 256 } });
  await (await RespClient.connect(paged, 'a')).run('RPUSH', 'list', ...numbers(300));
  await paged.run(100);
  const record = paged.storedBytes('a', 'list')!;
  const { peek } = LocalStates.prototype;
  t.teardown(
    patch(LocalStates.prototype, {
      peek(key) {
        return text(key) === 'list' ? foundByRead(record, 0, record.length) : peek.call(this, key);
      },
    }),
  );
  await cluster.until(transact(walk));
  const redis = await RespClient.connect(cluster, 'a');
  t.equal(
    await redis.run('EVAL', `return redis.call('LINDEX', KEYS[2], 150) or 0`, '2', 'head', 'list'),
    ':0',
  );
});
