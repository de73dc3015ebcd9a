/** Keys that a speculative run only reads: when they get no lock, and when they do. `planted/unlocked-read-bugs.ts` has the races. */

import t, { type Test } from 'tap';
import { definite, indefinite } from '../../src/base/errors.ts';
import { pairOf } from '../../src/ops/keys.ts';
import { pause } from '../../src/ports/pause.ts';
import { Replica } from '../../src/replication/replica/replica.ts';
import { SlotWatermarks } from '../../src/storage/due/slot-watermarks.ts';
import { Registers } from '../../src/transactions/protocol/registers.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Locks } from '../../src/transactions/sharing/locks.ts';
import { Snapshot } from '../../src/transactions/snapshot.ts';
import type { TransactionView } from '../../src/transactions/view.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { findProvisional } from '../simulation/transactions/at-rest.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { bytes, countersOn, sessionOn, snapshot, text } from './rig.ts';

const cluster = await Cluster.formed({ delayMs: [0.5, 0.5] });
const [a, b] = [sessionOn(cluster, 'a'), sessionOn(cluster, 'b')];
const { lock, observe } = Steps.prototype;
const { validate } = Locks.prototype;
const set = (key: string, value?: string, expiryMs = 0) =>
  b.write(bytes(key), value === undefined ? undefined : bytes(value), expiryMs);

/** Copies an undeclared key to `copy`. */
function copy(source: string) {
  const run = (view: TransactionView) => {
    view.read(bytes('first'));
    const { value, expiryMs } = view.read(bytes(source));
    view.write(bytes('copy'), { value: bytes(`${text(value)}`), expiryMs: 0 });
    return { value: text(value), expiryMs };
  };
  return a.transact({ keys: ['first', 'copy'].map(bytes), run });
}

/** @returns what the transaction saw, and the keys that it locked. */
async function copyFrom(source: string) {
  const locked: unknown[] = [];
  const undo = patch(Steps.prototype, {
    lock(key, ...rest) {
      locked.push(text(key));
      return lock.call(this, key, ...rest);
    },
  });
  const outcome = await cluster.until(copy(source)).finally(undo);
  return { ...(outcome.isCommitted && outcome.result), locked: locked.sort().join(' ') };
}

function beforeValidation(t: Test, act: () => Promise<unknown>): void {
  const undo = patch(Locks.prototype, {
    async validate() {
      undo();
      await act();
      return validate.call(this);
    },
  });
  t.teardown(undo);
}

await cluster.until(copy('source'));

t.beforeEach(async () => {
  await cluster.run(100);
  await cluster.until(Promise.all([set('first', 'f'), set('source', 'old'), set('deleted')]));
  await cluster.run(100);
});

for (const [source, value] of [
  ['source', 'old'],
  ['deleted', undefined],
  ['never written', undefined],
] as const)
  t.test(`the key "${source}" gets no lock`, async (t) => {
    t.strictSame(await copyFrom(source), { value, expiryMs: 0, locked: 'copy' });
  });

t.test('present keys, absent keys and intents are read in batches', async (t) => {
  const { read } = Replica.prototype;
  const single: unknown[] = [];
  t.teardown(
    patch(Replica.prototype, {
      read(key, ...rest) {
        single.push(text(key.key()));
        read.call(this, key, ...rest);
      },
    }),
  );
  for (const source of ['source', 'deleted', 'never written']) await copyFrom(source);
  t.strictSame(single, []);
});

t.test('after a change between the reads, the same attempt locks every key', async (t) => {
  const { attempts } = countersOn(cluster, 'a');
  beforeValidation(t, () => set('source', 'new'));
  t.strictSame(await copyFrom('source'), { value: 'new', expiryMs: 0, locked: 'copy first source' });
  t.equal(countersOn(cluster, 'a').attempts, attempts + 1);
});

t.test('after a conflict, the next attempt locks every key', async (t) => {
  beforeValidation(t, () => set('copy', 'overwritten'));
  t.equal((await copyFrom('source')).locked, 'copy copy first source');
});

t.test('a renewal between the reads is a change, although it keeps the version', async (t) => {
  const expiry = Math.floor(cluster.clock.wallMs()) + 60_000;
  const { version } = await cluster.until(
    b.execute(bytes('source'), { op: 'setLeased', value: bytes('held'), expiry }),
  );
  await cluster.run(100);
  beforeValidation(t, () =>
    b.execute(bytes('source'), { op: 'renew', if: pairOf(version), expiry: expiry + 1 }),
  );
  t.equal((await copyFrom('source')).expiryMs, expiry + 1);
});

t.test('a key that expires after its first read gets a lock', async (t) => {
  await cluster.until(set('source', 'brief', cluster.clock.wallMs() + 100));
  await cluster.run(20);
  t.teardown(
    patch(Steps.prototype, {
      async observe(...args) {
        const first = await observe.apply(this, args);
        await pause(cluster.clock, 100);
        return first;
      },
      // As if the clock had stepped back.
      isUnchanged: async () => true,
    }),
  );
  t.strictSame(await copyFrom('source'), { value: undefined, expiryMs: 0, locked: 'copy first source' });
});

t.test('an absent key gets a lock while its replicas report different watermarks', async (t) => {
  let next = 0;
  t.teardown(patch(SlotWatermarks.prototype, { watermark: () => next++ % 2 }));
  t.equal((await copyFrom('deleted')).locked, 'copy deleted');
});

t.test('a slow read that ends after its attempt takes no lock', async (t) => {
  const undo = patch(Steps.prototype, {
    observe(key, options) {
      if (text(key) !== 'slow') return observe.call(this, key, options);
      undo();
      return pause(cluster.clock, 700).then(() => undefined);
    },
  });
  t.teardown(undo);
  await cluster.until(Promise.all([copy('source'), copy('slow')]));
  await cluster.run(500);
  t.strictSame(
    findProvisional(cluster).filter((problem) => problem.includes('slow')),
    [],
  );
});

for (const [event, expected] of [
  ['nothing happens', { passes: 2, updates: 0, value: undefined }],
  ['the watermark rises', { passes: 2, updates: 1, value: undefined }],
  ['the replicas report different watermarks', { passes: 2, updates: 1, value: undefined }],
  ['it is set', { passes: 3, updates: 0, value: 'new' }],
  ['it is set and deleted', { passes: 3, updates: 2, value: undefined }],
] as const)
  t.test(`a snapshot finds a key absent, and ${event}`, async (t) => {
    const { pass } = Snapshot.prototype;
    const { update } = Registers.prototype;
    let [passes, updates, reports] = [0, 0, 0];
    if (event.includes('watermark')) {
      const watermark = () => (event === 'the watermark rises' ? passes : reports++);
      t.teardown(patch(SlotWatermarks.prototype, { watermark }));
    }
    t.teardown(
      patch(Snapshot.prototype, {
        async pass(watchOf) {
          passes++;
          if (passes === 2 && event.startsWith('it is set')) await set('deleted', 'new');
          if (passes === 2 && event === 'it is set and deleted') await set('deleted');
          return pass.call(this, watchOf);
        },
      }),
    );
    t.teardown(
      patch(Registers.prototype, {
        update(key, change, options) {
          if (text(key) === 'deleted') updates++;
          return update.call(this, key, change, options) as Promise<never>;
        },
      }),
    );
    const [value] = await cluster.until(snapshot(a, ['deleted', 'first']));
    t.strictSame({ passes, updates, value }, expected);
  });

for (const [error, expected] of [
  [definite('TOO_LARGE', 'too large'), '"old"'],
  [indefinite('QUORUM_UNAVAILABLE', 'no quorum'), '-QUORUM_UNAVAILABLE no quorum'],
] as const)
  t.test(`the snapshot of a script that has never written fails with ${error.code}`, async (t) => {
    const client = await RespClient.connect(cluster, 'a');
    const keys = ['source', ...Array.from({ length: 31 }, (_, i) => `unused${i}`)];
    const call = () =>
      client.run('EVAL', `return redis.call('get', KEYS[1]) -- ${error.code}`, '32', ...keys);
    t.equal(await call(), '"old"');
    const snapshots = t.capture(Snapshot.prototype, 'atOneInstant', () => Promise.reject(error));
    t.equal(await call(), expected);
    t.equal(snapshots().length, 1);
    t.equal(await call(), expected);
    t.equal(snapshots().length, error.code === 'TOO_LARGE' ? 0 : 1, 'only the size is remembered');
  });
