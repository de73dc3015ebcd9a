/** Transactions that share an attempt: what they save, and that none can harm the others. */

import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import { TRANSACTION_BYTES_MAX } from '../../src/base/limits.ts';
import { pairOf } from '../../src/ops/keys.ts';
import { pause } from '../../src/ports/pause.ts';
import { runConditional } from '../../src/service/programs/conditional-transaction.ts';
import { Turns } from '../../src/transactions/contention/turns.ts';
import { Job } from '../../src/transactions/job.ts';
import { SMALL_LIMITS } from '../../src/transactions/limits.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Batch, PARTICIPANTS_MAX } from '../../src/transactions/sharing/batch.ts';
import type { TransactionView } from '../../src/transactions/view.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { holdKey } from './held-key.ts';
import { add, bytes, countersOn, get, sessionOn, snapshot, text, transfer } from './rig.ts';

const cluster = await Cluster.formed({ options: { transactionLimits: { large: SMALL_LIMITS } } });
const [a, b] = [sessionOn(cluster, 'a'), sessionOn(cluster, 'b')];
const { lock, isLocked } = Steps.prototype;
const range = (length: number) => Array.from({ length }, (_, i) => i);

/** Runs the transactions to their ends. Each result is the function's, `changed`, or an error's code or message. */
async function together(started: readonly Promise<{ isCommitted: boolean; result?: unknown }>[]) {
  const before = countersOn(cluster, 'a').attempts;
  const ends = started.map((each) =>
    each.then(
      ({ isCommitted, result }) => (isCommitted ? result : 'changed'),
      (error) => error.code ?? error.message,
    ),
  );
  const results = await cluster.until(Promise.all(ends));
  await cluster.run(3000);
  return { results, attempts: countersOn(cluster, 'a').attempts - before };
}

/** Increments `counter`, beside one other key. */
function count(counter: string, other = 'other', more = {}, also = (_view: TransactionView) => {}) {
  const run = (view: TransactionView) => {
    const value = add(view, counter, 1);
    also(view);
    return value;
  };
  return a.transact({ keys: [counter, other].map(bytes), run, ...more });
}

t.test('a backlog runs in order of arrival, in full batches', async (t) => {
  const all = range(3 * PARTICIPANTS_MAX);
  t.strictSame(await together(all.map(() => count('n'))), { results: all.map((i) => i + 1), attempts: 3 });
});

t.test('transactions on different keys share an attempt too', async (t) => {
  t.equal((await together(range(20).map((i) => transfer(a, `from${i}`, `to${i}`)))).attempts, 1);
});

t.test('a transaction on one key joins the batch on that key', async (t) => {
  const started = [count('one'), count('one', 'one'), count('one')];
  t.strictSame(await together(started), { results: [1, 2, 3], attempts: 1 });
});

t.test(
  'keys that are named after a shared counter are found in one round, even after a void run',
  async (t) => {
    await holdKey(t, 'job:1', () => cluster.until(transfer(b, 'job:1', 'payee')));
    let runs = 0;
    const addJob = (view: TransactionView) => void add(view, `job:${add(view, 'id', 0)}`, ++runs);
    t.equal((await together(range(50).map(() => count('id', 'other', {}, addJob)))).attempts, 1);
    t.strictSame(await cluster.until(snapshot(b, ['job:1', 'job:50', 'job:51'])), ['50', '100', undefined]);
  },
);

t.test('a watch sees the writes of the earlier participants', async (t) => {
  await together([count('w')]);
  const { version } = await cluster.until(a.execute(bytes('w'), { op: 'describe' }));
  const watched = new Map([['w', { if: pairOf(version) }]]);
  const started = [count('w', 'other', { watched }), count('w', 'other', { watched }), count('w')];
  t.strictSame(await together(started), { results: [2, 'changed', 3], attempts: 1 });
});

t.test('the watch of a latecomer does not fire because of a state that was locked before it', async (t) => {
  t.teardown(lockingBad((real) => pause(cluster.clock, 200).then(real)));
  const first = a.transact({ keys: ['late', 'bad'].map(bytes), run: () => 0 });
  await cluster.run(50);
  await cluster.until(b.write(bytes('late'), bytes('7')));
  const { version } = await cluster.until(a.execute(bytes('late'), { op: 'describe' }));
  const watched = new Map([['late', { if: pairOf(version) }]]);
  t.strictSame((await together([first, count('bad', 'late', { watched })])).results, [0, 1]);
});

t.test('each participant that returns a version gets that of the value it read', async (t) => {
  await together([count('v')]);
  const operations = [
    { key: bytes('v'), operation: { op: 'get' } },
    ...['v', 'other'].map((key) => ({ key: bytes(key), operation: { op: 'increment', by: '1' } }) as const),
  ] as const;
  const outcomes = await cluster.until(
    Promise.all(range(3).map(() => runConditional(a, { conditions: [], operations }, 0))),
  );
  const versions = outcomes.flatMap(
    (each) => ('results' in each && each.results[0]!.version?.toString()) || [],
  );
  t.equal(new Set(versions).size, 3);
});

const writing = (key: string, share: number) => (view: TransactionView) =>
  view.write(bytes(key), { value: new Uint8Array(TRANSACTION_BYTES_MAX * share), expiryMs: 0 });

/** Changes the lock of the key `bad`. */
function lockingBad(change: (real: () => ReturnType<Steps['lock']>) => ReturnType<Steps['lock']>) {
  return patch(Steps.prototype, {
    lock(...args) {
      const real = () => lock.apply(this, args);
      return text(args[0]) === 'bad' ? change(real) : real();
    },
  });
}

const TROUBLES = [
  {
    name: 'throws',
    expected: 'no',
    also: () => {
      throw new Error('no');
    },
  },
  { name: 'writes too much', expected: 'TOO_LARGE', also: writing('bad', 1) },
  {
    name: 'runs out of time',
    expected: 'QUORUM_TIMEOUT',
    more: { timeoutMs: 20 },
    plant: () => lockingBad((real) => pause(cluster.clock, 50).then(real)),
  },
  {
    name: 'has an unavailable key',
    expected: 'QUORUM_UNAVAILABLE',
    plant: () => lockingBad(() => Promise.reject(definite('QUORUM_UNAVAILABLE', 'down'))),
  },
  {
    name: 'has a slow key',
    expected: 3,
    plant: () => lockingBad((real) => pause(cluster.clock, 1500).then(real)),
  },
  {
    name: 'finds one key per run',
    expected: 3,
    also(view: TransactionView) {
      // A run that wants to report is void once it has a prediction.
      for (let i = 0; i < 20 && view.mayReport(); i++) view.read(bytes(`link:${i}`));
    },
  },
  {
    name: 'loses a key to a plain write',
    expected: 3,
    plant() {
      let written: Promise<unknown> | undefined;
      return patch(Steps.prototype, {
        async isLocked(...args) {
          written ??= b.write(bytes('bad'), bytes('1'));
          await written;
          return isLocked.apply(this, args);
        },
      });
    },
  },
];

for (const { name, expected, also, more, plant } of TROUBLES)
  t.test(`the others commit without a participant that ${name}`, async (t) => {
    if (plant !== undefined) t.teardown(plant());
    const other = () => count(name, 'other', { timeoutMs: 1000 });
    const { results } = await together([other(), count(name, 'bad', more, also), other()]);
    t.strictSame(results, [1, expected, 2]);
    t.equal(await cluster.until(get(b, name)), expected === 3 ? '3' : '2');
  });

longTest('writes that fit in a record only separately get separate attempts', async (t) => {
  const started = ['left', 'right'].map((key) => count('large', key, {}, writing(key, 0.5)));
  t.strictSame(await together(started), { results: [1, 2], attempts: 2 });
});

t.test('a transaction on two keys that are each busy does not starve', async (t) => {
  let isRunning = true;
  const streams = range(8).map(async (i) => {
    await pause(cluster.clock, 3 * i);
    while (isRunning) await count(`busy${i % 2}`, `own${i}`);
  });
  await cluster.run(50);
  t.equal((await cluster.until(count('busy0', 'busy1', { timeoutMs: 300 }))).isCommitted, true);
  isRunning = false;
  await cluster.until(Promise.all(streams));
});

t.test('a claim lapses while its transaction waits for a turn', async (t) => {
  let losses = 0;
  const { takeHere } = Turns.prototype;
  t.teardown(
    patch(Turns.prototype, {
      async takeHere(...args) {
        if (losses === 3) await pause(cluster.clock, 5000);
        return takeHere.apply(this, args);
      },
    }),
  );
  t.teardown(
    patch(Steps.prototype, {
      async isLocked(...args) {
        if (text(args[0]) !== 'claimed' || losses === 3) return isLocked.apply(this, args);
        losses++;
        return false;
      },
    }),
  );
  const loser = count('claimed', 'joint');
  await cluster.eventually(() => losses === 3);
  await t.resolves(cluster.until(b.write(bytes('claimed'), bytes('7'))));
  t.strictSame((await together([loser])).results, [8]);
});

t.test('a batch stays shared after its first job has left it and become large', async (t) => {
  const newJob = () => ({ attemptKind: 'shared', keys: new Map(), deadline: { atMs: 1 } });
  const first = { job: newJob(), hasLeft: false };
  const batch = new Batch(first as never);
  first.hasLeft = true;
  first.job.attemptKind = 'large';
  t.equal(batch.attemptKind, 'shared');
  t.ok(batch.hasRoomFor(newJob() as never));
});

t.test('a job that joins a running attempt can wait for its decision and its cleanup', async (t) => {
  const told = t.capture(Job.prototype, 'onAttempt', Job.prototype.onAttempt);
  const isLocking = new Promise<void>((resolve) => {
    t.capture(Steps.prototype, 'lock', function (this: Steps, ...args: Parameters<typeof lock>) {
      resolve();
      return lock.apply(this, args);
    });
  });
  const ends = await together([count('joined'), isLocking.then(() => count('joined'))]);
  t.strictSame(ends, { results: [1, 2], attempts: 1 });
  t.equal(told().length, 2);
});
