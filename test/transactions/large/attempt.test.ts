/** A large attempt beside other requests, and across expiries. `planted/large-attempt-bugs.ts` has the races. */
import t, { type Test } from 'tap';
import { definite } from '../../../src/base/errors.ts';
import { CLAIMED_KEYS_MAX } from '../../../src/base/limits.ts';
import { pause } from '../../../src/ports/pause.ts';
import { SlotWatermarks } from '../../../src/storage/due/slot-watermarks.ts';
import { LargeClaims } from '../../../src/transactions/contention/large-claims.ts';
import { Claimant } from '../../../src/transactions/large/claimant.ts';
import { LargeLocks } from '../../../src/transactions/large/large-locks.ts';
import { LargeSeries } from '../../../src/transactions/large/large-series.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import type { TransactionView } from '../../../src/transactions/view.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { longTest } from '../../support/long-test.ts';
import { bytes, get, sessionOn, snapshot, text, transfer } from '../rig.ts';
import { appendAll, beforeLock, counting, largeCluster, numbered, put } from './rig.ts';

const cluster = await largeCluster();
const [a, b, c] = [sessionOn(cluster, 'a'), sessionOn(cluster, 'b'), sessionOn(cluster, 'c')];
for (const session of [a, b, c]) session.terms = session.terms.with({ timeout: 'none' });
const { clock } = cluster;
const set = (key: string, value: string, expiryMs = 0) => b.write(bytes(key), bytes(value), expiryMs);

t.beforeEach(() => cluster.run(200));

/** The next run of a large attempt takes this long, and progresses meanwhile. */
function slowRun(t: Test, ms: number, before = async (): Promise<unknown> => undefined): void {
  const { run } = LargeSeries.prototype;
  let isDue = true;
  t.teardown(
    patch(LargeSeries.prototype, {
      async run(participant, ...rest) {
        if (!isDue) return run.call(this, participant, ...rest);
        isDue = false;
        await before();
        for (let waited = 0; waited < ms; waited += 500) {
          await pause(clock, 500);
          participant.job.deadline.onProgress();
        }
        return run.call(this, participant, ...rest);
      },
    }),
  );
}

/** Runs `act` before each of the next validations. */
function beforeValidations(t: Test, count: number, act: (i: number) => Promise<unknown>): void {
  const { validate } = LargeLocks.prototype;
  let done = 0;
  t.teardown(
    patch(LargeLocks.prototype, {
      async validate() {
        if (done < count) await act(done++);
        return validate.call(this);
      },
    }),
  );
}

const withoutClaims = (t: Test) => t.teardown(patch(Claimant.prototype, { async add() {} }));

/** Reads all keys, and writes the first. */
function readAll(keys: readonly string[]) {
  const run = (view: TransactionView) => {
    const values = keys.map((key) => text(view.read(bytes(key)).value));
    put(view, keys[0]!, 'written');
    return values;
  };
  return cluster
    .until(a.transact({ keys: keys.map(bytes), run }))
    .then((each) => each.isCommitted && each.result);
}

for (const [ttlMs, runMs, seen] of [
  [1000, 2000, undefined],
  [9000, 11_000, undefined],
  [10_500, 11_000, 'token'],
] as const)
  longTest(`after ${runMs} ms, a key with a TTL of ${ttlMs} ms reads as ${seen ?? 'absent'}`, async (t) => {
    const keys = numbered(`ttl ${ttlMs}:`, 3);
    await cluster.until(set(keys[1]!, 'token', Math.floor(clock.wallMs()) + ttlMs));
    slowRun(t, runMs);
    t.strictSame(await readAll(keys), [undefined, seen, undefined]);
    t.equal(await cluster.until(get(b, keys[1]!)), undefined, 'it has expired afterwards');
  });

t.test('keys that are named after the time settle in a slow attempt', async (t) => {
  slowRun(t, 500);
  const counts = counting(t);
  const run = (view: TransactionView) => put(view, `at ${view.nowMs}`, 'x');
  await cluster.until(a.transact({ keys: numbered('time', 3).map(bytes), run }));
  t.matchStrict(counts, { runs: 1, lock: 1 });
});

t.test('writes to its keys wait beyond their timeout, and other keys are free', async (t) => {
  const keys = numbered('held', 4);
  const order: string[] = [];
  const writes: Promise<unknown>[] = [];
  slowRun(t, 2500, async () => {
    writes.push(
      set(keys[0]!, 'plain').then(() => order.push('waited')),
      c.execute(bytes(keys[1]!), { op: 'increment', by: '1' }).then(() => order.push('waited')),
      transfer(b, keys[2]!, keys[3]!).then(() => order.push('waited')),
      transfer(c, 'other 1', 'other 2').then(() => order.push('other')),
    );
  });
  const counts = counting(t);
  t.strictSame(await readAll(keys), [undefined, undefined, undefined, undefined]);
  await cluster.until(Promise.all(writes));
  t.strictSame(order, ['other', 'waited', 'waited', 'waited']);
  t.matchStrict(counts, { attempts: 1, runs: 1 });
  t.strictSame(await cluster.until(snapshot(b, keys)), ['plain', '1', '-1', '1']);
});

t.test('it finishes in one attempt while other nodes keep using its keys', async (t) => {
  const keys = numbered('busy', 20);
  let [isBusy, transfers] = [true, 0];
  const loops = [b, c, b, c].map(async (session, i) => {
    for (; isBusy; transfers++)
      await Promise.all([transfer(session, 'from', 'to'), set(keys[(transfers + i) % 20]!, '')]);
  });
  await cluster.run(30);
  const counts = counting(t);
  const run = (view: TransactionView) => {
    for (const key of keys) put(view, key, 'large');
    return ['from', 'to'].reduce(
      (sum, key) => sum + Number(view.execute(bytes(key), { op: 'increment', by: '1' }).value),
      0,
    );
  };
  const outcome = await cluster.until(a.transact({ keys: ['from', 'to', ...keys].map(bytes), run }));
  isBusy = false;
  await cluster.until(Promise.all(loops));
  t.strictSame([outcome, counts.attempts], [{ isCommitted: true, result: 2 }, 1]);
});

t.test('without a claim, a plain write costs one lock, one run and a second validation', async (t) => {
  const keys = numbered('overwritten', 5);
  withoutClaims(t);
  beforeValidations(t, 1, () => set(keys[2]!, 'plain '));
  const counts = counting(t);
  await cluster.until(appendAll(a, keys, 'large'));
  t.matchStrict(counts, { attempts: 1, runs: 2, lock: 6, isLocked: 10 });
  t.equal(await cluster.until(get(b, keys[2]!)), 'plain large');
});

t.test('after three failed validations it locks the keys that it only reads', async (t) => {
  const keys = numbered('read', 8);
  withoutClaims(t);
  beforeValidations(t, 3, (i) => set(keys[i + 1]!, 'x'));
  const counts = counting(t);
  t.strictSame(await readAll(keys), [undefined, 'x', 'x', 'x', undefined, undefined, undefined, undefined]);
  t.matchStrict(counts, { attempts: 1, lock: 8 });
});

t.test('absent keys whose watermark has moved get locks, and need no further run', async (t) => {
  beforeValidations(t, 1, async () => t.teardown(patch(SlotWatermarks.prototype, { watermark: () => 1 })));
  const counts = counting(t);
  await readAll(numbered('collected', 4));
  t.matchStrict(counts, { attempts: 1, runs: 1, lock: 4 });
});

t.test('watched keys are locked before any other step, and a fired watch ends the attempt', async (t) => {
  const counts = counting(t);
  await cluster.until(set('watched', 'changed'));
  const watched = new Map([['watched', { if: [0, 0] as const }]]);
  beforeLock(t, 'watched', async () => t.equal(counts.observe, 0));
  const outcome = await cluster.until(
    a.transact({ keys: numbered('unwatched', 3).map(bytes), watched, run() {} }),
  );
  t.strictSame([outcome, counts.runs, counts.lock], [{ isCommitted: false }, 0, 1]);
});

t.test('of two attempts that wait for each other, only the younger starts again, and at once', async (t) => {
  const keys = numbered('crossed', 4);
  // Each gets one of the keys first.
  const { lock } = Steps.prototype;
  const delayed = new Set(['c crossed0', 'a crossed1']);
  t.teardown(
    patch(Steps.prototype, {
      async lock(key, owner, options) {
        if (delayed.delete(`${owner.coordinator} ${text(key)}`)) await pause(clock, 100);
        return lock.call(this, key, owner, options);
      },
    }),
  );
  slowRun(t, 0, () => pause(clock, 20));
  const counts = counting(t);
  const startMs = clock.monotonicMs();
  const older = appendAll(c, [keys[0]!, keys[1]!, keys[2]!], 'c');
  await cluster.run(2);
  await cluster.until(Promise.all([older, appendAll(a, [keys[0]!, keys[1]!, keys[3]!], 'a')]));
  const tookMs = clock.monotonicMs() - startMs;
  t.ok(tookMs < 300, `${tookMs} virtual ms, of which the test delays 120`);
  t.strictSame([await cluster.until(snapshot(b, keys)), counts.attempts], [['ca', 'ca', 'c', 'a'], 3]);
});

t.test('an aborted attempt takes no further step', async (t) => {
  const keys = numbered('aborted', 3);
  beforeLock(t, keys[0]!, (steps, _key, { id }) => steps.abort(id).then(() => pause(clock, 1000)));
  const commits = t.capture(Steps.prototype, 'commit', Steps.prototype.commit);
  const counts = counting(t);
  await cluster.until(appendAll(a, keys, 'x'));
  t.strictSame([counts.attempts, commits().length], [2, 1]);
  t.strictSame(await cluster.until(snapshot(b, keys)), ['x', 'x', 'x']);
});

for (const step of ['lock', 'storeCommit'] as const)
  t.test(`disks that stall for longer than a request during ${step} cost no restart`, async (t) => {
    const keys = numbered(`stalled ${step}`, 3);
    const real = Steps.prototype[step] as (...args: unknown[]) => Promise<never>;
    let isDue = true;
    function stalling(this: Steps, ...args: unknown[]) {
      if (isDue)
        for (const name of ['b', 'c']) {
          const disk = cluster.disk(name);
          const { writeMs } = disk;
          disk.writeMs = [2300, 2300];
          clock.setTimer(100, () => Object.assign(disk, { writeMs }));
        }
      isDue = false;
      return real.apply(this, args);
    }
    t.teardown(patch(Steps.prototype, { [step]: stalling }));
    const aborts = t.capture(Steps.prototype, 'abort', Steps.prototype.abort);
    const counts = counting(t);
    await cluster.until(appendAll(a, keys, 'x'));
    t.strictSame([counts.attempts, aborts().length], [1, 0]);
    t.strictSame(await cluster.until(snapshot(a, keys)), ['x', 'x', 'x']);
  });

for (const [refusals, expected] of [
  [20, 'committed'],
  [Infinity, 'overloaded'],
] as const)
  t.test(`${refusals} refused steps are repeated while the deadline allows`, async (t) => {
    const { isLocked } = Steps.prototype;
    let left = refusals;
    t.teardown(
      patch(Steps.prototype, {
        isLocked(...args) {
          return left-- > 0 ? Promise.reject(definite('BUSY', 'overloaded')) : isLocked.apply(this, args);
        },
      }),
    );
    const counts = counting(t);
    const outcome = appendAll(a, numbered(`refused ${refusals}`, 3), 'x').then(
      () => 'committed',
      ({ message }) => message,
    );
    t.strictSame([await cluster.until(outcome), counts.attempts], [expected, 1]);
  });

t.test('a member that has lost the claim gets all its keys again', async (t) => {
  const keys = numbered('lost claim', 3);
  const { add } = LargeClaims.prototype;
  const losses: (() => void)[] = [];
  t.teardown(
    patch(LargeClaims.prototype, {
      add(member, part, leaseMs) {
        losses.push(() => this.remove(member, part.id));
        return add.call(this, member, part, leaseMs);
      },
    }),
  );
  let write: Promise<unknown> | undefined;
  slowRun(t, 500, async () => {
    for (const lose of losses) lose();
    await pause(clock, 400);
    write = set(keys[1]!, 'late');
  });
  t.strictSame(await readAll(keys), [undefined, undefined, undefined]);
  await cluster.until(write!);
});

t.test('tombstone GC waits for claims on many keys, but not for ever', async (t) => {
  const claims = new LargeClaims(clock);
  let nowMs = 0;
  const timed = new LargeClaims(
    Object.assign(Object.create(clock), { monotonicMs: () => nowMs, setTimer() {} }),
  );
  const keysOf = (count: number) =>
    new Uint8Array(BigUint64Array.from({ length: count }, (_, i) => BigInt(i) << 40n).buffer);
  claims.add('a', { id: '1', since: 0, at: 0, keys: keysOf(CLAIMED_KEYS_MAX) }, 1);
  t.equal(claims.defersCollection, false);
  timed.add('a', { id: '1', since: 0, at: 0, keys: keysOf(CLAIMED_KEYS_MAX + 1) }, 1);
  while (timed.defersCollection && nowMs < 1_000_000) nowMs += 1000;
  t.equal(nowMs, 300_000);
  claims.add('a', { id: '2', since: 0, at: 0, keys: keysOf(CLAIMED_KEYS_MAX + 1) }, 1);
  await cluster.run(100);
  t.strictSame([claims.isEmpty, claims.defersCollection], [true, true], 'its owner may only be slow');
  await cluster.run(10_000);
  t.equal(claims.defersCollection, false);
});

longTest('no tombstone is collected while a claim defers that', async (t) => {
  const own = await largeCluster(['a'], 100);
  let defersCollection = true;
  t.teardown(
    patch(LargeClaims.prototype, {
      get defersCollection() {
        return defersCollection;
      },
    }),
  );
  await own.until(sessionOn(own, 'a').write(bytes('deleted'), undefined));
  await own.run(5000);
  t.ok(own.stored('a', 'deleted'));
  defersCollection = false;
  await own.run(5000);
  t.notOk(own.stored('a', 'deleted'));
});

t.test('declared keys are released before those that were locked earlier', async (t) => {
  const [hot, expiring] = [numbered('hot', 2), numbered('expiring', 2)];
  for (const key of expiring) await cluster.until(set(key, 'x', Math.floor(clock.wallMs()) + 60_000));
  const releases = t.capture(Steps.prototype, 'release', Steps.prototype.release);
  await cluster.until(appendAll(a, [...hot, ...expiring], 'y'));
  await cluster.run(100);
  t.strictSame(
    releases().map(({ args }) => text(args[0])),
    [...hot, ...expiring],
  );
});

longTest('the claim of a node that has died ends by itself', async (t) => {
  const keys = numbered('orphaned', 3);
  slowRun(t, 0, () => new Promise(() => {}));
  appendAll(a, keys, 'x').catch(() => {});
  await cluster.run(100);
  cluster.crash('a');
  const startMs = clock.monotonicMs();
  await cluster.until(set(keys[0]!, 'free'));
  const waitedMs = clock.monotonicMs() - startMs;
  t.ok(waitedMs > 500 && waitedMs < 2000, `${waitedMs} ms of virtual time`);
});
