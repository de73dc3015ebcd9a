/** Transactions on a virtual cluster: their results, their limits, and progress under contention and failures. */

import t from 'tap';
import { pairOf } from '../../src/ops/keys.ts';
import { Request } from '../../src/replication/coordinator/request.ts';
import { runConditional } from '../../src/service/programs/conditional-transaction.ts';
import { Registers } from '../../src/transactions/protocol/registers.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Attempt } from '../../src/transactions/sharing/attempt.ts';
import { Locks } from '../../src/transactions/sharing/locks.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { add, bytes, get, sessionOn, snapshot, text, transfer } from './rig.ts';

const sum = (values: readonly unknown[]) =>
  values.reduce((total: number, each) => total + Number(each ?? 0), 0);

t.test('on a healthy cluster', async (t) => {
  const cluster = await Cluster.formed();
  const [a, b] = [sessionOn(cluster, 'a'), sessionOn(cluster, 'b')];

  await t.test('a commit is visible through every node', async (t) => {
    t.strictSame(await cluster.until(transfer(a, 'x', 'y')), { isCommitted: true, result: [-1, 1] });
    t.strictSame(await cluster.until(snapshot(b, ['x', 'y', 'none'])), ['-1', '1', undefined]);
    t.equal(await cluster.until(get(b, 'y')), '1');
  });

  await t.test('a key that is only read keeps its version and its expiry', async (t) => {
    await cluster.until(a.write(bytes('lock'), bytes('mine'), cluster.clock.wallMs() + 60_000));
    const describe = () => cluster.until(b.execute(bytes('lock'), { op: 'describe' }));
    const before = await describe();
    await cluster.until(a.transact({ keys: ['lock', 'x'].map(bytes), run: (view) => add(view, 'x', 1) }));
    t.strictSame(await describe(), before);
    const released = await cluster.until(
      b.execute(bytes('lock'), { op: 'delete', if: pairOf(before.version) }),
    );
    t.equal(released.result.done, true);
  });

  await t.test('a run that throws writes nothing', async (t) => {
    const run = (view: Parameters<typeof add>[0]) => {
      add(view, 'p', 1);
      throw new Error('no');
    };
    await t.rejects(cluster.until(a.transact({ keys: ['p', 'q'].map(bytes), run })), { message: 'no' });
    t.equal(await cluster.until(get(b, 'p')), undefined);
  });

  await t.test('undeclared keys are added, also when one names the next', async (t) => {
    for (const [key, next] of ['12', '23', '34']) await cluster.until(a.write(bytes(key!), bytes(next!)));
    const run = (view: Parameters<typeof add>[0]) => {
      let key = '1';
      for (let i = 0; i < 3; i++) key = text(view.read(bytes(key)).value) ?? 'lost';
      return add(view, key, 7);
    };
    t.strictSame(await cluster.until(b.transact({ keys: [], run })), { isCommitted: true, result: 7 });
    t.strictSame(await cluster.until(snapshot(a, ['4', 'lost'])), ['7', undefined]);
  });

  await t.test('a search among undeclared keys locks few of those that it does not need', async (t) => {
    await cluster.until(a.write(bytes('slot:0'), bytes('x')));
    let keysSeen = 0;
    const run = (view: Parameters<typeof add>[0]) => {
      let i = 0;
      while (i < 10_000 && view.read(bytes(`slot:${i}`)).value === undefined) i++;
      keysSeen += view.missing.size;
      return i;
    };
    t.strictSame(await cluster.until(b.transact({ keys: [], run })), { isCommitted: true, result: 0 });
    t.equal(keysSeen, 16);
  });

  await t.test('an undeclared key may be named after the time', async (t) => {
    let runs = 0;
    const run = (view: Parameters<typeof add>[0]) => [++runs, add(view, `log:${view.nowMs}`, 1)];
    t.strictSame(await cluster.until(b.transact({ keys: ['x', 'y'].map(bytes), run })), {
      isCommitted: true,
      result: [1, 1],
    });
  });

  await t.test('a changed watch stops it, and the lock of another transaction is no change', async (t) => {
    const { version } = await cluster.until(a.execute(bytes('y'), { op: 'describe' }));
    const watched = new Map([['y', { if: pairOf(version) }]]);
    const guarded = () =>
      cluster.until(a.transact({ keys: [bytes('z')], watched, run: (view) => add(view, 'z', 1) }));
    t.strictSame(
      [await guarded(), await guarded()].map(({ isCommitted }) => isCommitted),
      [true, true],
    );
    await cluster.until(transfer(b, 'x', 'y'));
    t.strictSame(await guarded(), { isCommitted: false });
    t.equal(await cluster.until(get(b, 'z')), '2');
  });
});

longTest('30 clients on 6 accounts all progress, beside readers', async (t) => {
  const cluster = await Cluster.formed();
  const accounts = ['0', '1', '2', '3', '4', '5'];
  const endMs = cluster.clock.monotonicMs() + 2500;
  const repeat = async (i: number, act: (session: ReturnType<typeof sessionOn>) => Promise<unknown>) => {
    const session = sessionOn(cluster, cluster.names[i % 3]!);
    let count = 0;
    for (; cluster.clock.monotonicMs() < endMs; count++) await act(session);
    return count;
  };
  const writers = Array.from({ length: 30 }, (_, i) =>
    repeat(i, (session) => {
      const from = cluster.random.below(6);
      return transfer(session, accounts[from]!, accounts[(from + 1 + cluster.random.below(5)) % 6]!);
    }),
  );
  const sums = new Set<number>();
  const readers = [
    repeat(0, async (session) => sums.add(sum(await snapshot(session, accounts)))),
    repeat(1, async (session) =>
      sums.add(sum((await session.readTogether(accounts.map(bytes)))!.map(({ value }) => text(value)))),
    ),
    repeat(2, (session) => get(session, '0')),
    repeat(1, (session) => session.execute(bytes('1'), { op: 'increment', by: '0' })),
  ];
  const counts = await cluster.until(Promise.all([...writers, ...readers]));
  t.strictSame([...sums], [0]);
  t.ok(Math.min(...counts) >= sum(counts.slice(0, 30)) / 30 / 4, `operations per client: ${counts}`);
});

for (const kind of ['plain writes', 'increments'])
  t.test(`a stream of ${kind} starves neither a transaction nor a snapshot`, async (t) => {
    const cluster = await Cluster.formed();
    let isRunning = true;
    const streams = ['b', 'c'].map(async (name) => {
      const session = sessionOn(cluster, name);
      while (isRunning)
        await (kind === 'increments'
          ? session.execute(bytes('hot'), { op: 'increment', by: '1' })
          : session.write(bytes('hot'), bytes('5')));
    });
    const a = sessionOn(cluster, 'a');
    for (let i = 1; i <= 5; i++) {
      await cluster.until(transfer(a, 'hot', 'other'));
      t.equal((await cluster.until(snapshot(a, ['hot', 'other'])))[1], String(i));
    }
    isRunning = false;
    await cluster.until(Promise.all(streams));
  });

for (const [step, expected] of [
  ['commit', [undefined, undefined]],
  ['release', ['-1', '1']],
] as const)
  for (const fault of ['crash', 'pause'] as const)
    t.test(
      `after a ${fault} of the coordinator before its ${step}, its keys are readable within a second`,
      async (t) => {
        const cluster = await Cluster.formed();
        let undo = () => {};
        await cluster.until(
          new Promise<void>((reached) => {
            undo = patch(Steps.prototype, { [step]: () => new Promise(() => reached()) });
            transfer(sessionOn(cluster, 'a'), 'x', 'y').catch(() => {});
          }),
        );
        undo();
        cluster[fault]('a');
        const startMs = cluster.clock.monotonicMs();
        const b = sessionOn(cluster, 'b');
        t.strictSame(await cluster.until(Promise.all([get(b, 'x'), get(b, 'y')])), [...expected]);
        t.ok(
          cluster.clock.monotonicMs() - startMs < 1000,
          `${cluster.clock.monotonicMs() - startMs} virtual ms`,
        );
      },
    );

t.test('a version that a transaction returns belongs to the value that it read', async (t) => {
  const cluster = await Cluster.formed();
  const a = sessionOn(cluster, 'a');
  const key = bytes('k');
  const operations = [{ op: 'get' } as const, { op: 'increment', by: '1' } as const].map((operation) => ({
    key,
    operation,
  }));
  const outcomes = await cluster.until(
    Promise.all([1, 2, 3, 4].map(() => runConditional(a, { conditions: [], operations }, 0))),
  );
  const seen = outcomes
    .slice(1)
    .map((outcome) => String('results' in outcome && outcome.results[0]!.version));
  const { version } = await cluster.until(a.execute(key, { op: 'get' }));
  t.equal(new Set([...seen, String(pairOf(version))]).size, 4, 'one version for each of the values 1 to 4');
});

/** A snapshot's reads learn no GC watermark, as if the replicas reported different ones. @returns the undo. */
function hideWatermarks(): () => void {
  const { startRead } = Registers.prototype;
  return patch(Registers.prototype, {
    startRead(key, responder, ...rest) {
      startRead.call(this, key, Object.assign(responder, { onWatermark: undefined }), ...rest);
    },
  });
}

t.test('the check of an absent key never sees a state from the middle of a batch', async (t) => {
  const cluster = await Cluster.formed();
  t.teardown(hideWatermarks());
  const a = sessionOn(cluster, 'a');
  const increment = () => a.execute(bytes('k'), { op: 'increment', by: '1' });
  const { update } = Registers.prototype;
  const undo = patch(Registers.prototype, {
    update(...args) {
      undo();
      // The first increment runs alone, and the others queue up around the snapshot's step.
      void Promise.all([increment(), increment()]);
      const step = update.apply(this, args);
      void increment();
      return step;
    },
  } as Partial<Registers>);
  t.strictSame(await cluster.until(snapshot(a, ['k', 'other'])), ['3', undefined]);
});

t.test('a slow transaction keeps its claim against a stream of plain writes', async (t) => {
  const cluster = await Cluster.formed();
  const { validate } = Locks.prototype;
  t.teardown(
    patch(Locks.prototype, {
      async validate() {
        await new Promise<void>((resolve) => void cluster.clock.setTimer(1500, resolve));
        return validate.call(this);
      },
    }),
  );
  let isRunning = true;
  const a = sessionOn(cluster, 'a');
  const stream = (async () => {
    while (isRunning) {
      await a.write(bytes('hot'), bytes('5'));
      await new Promise<void>((resolve) => void cluster.clock.setTimer(50, resolve));
    }
  })();
  t.strictSame(await cluster.until(transfer(sessionOn(cluster, 'c'), 'hot', 'other')), {
    isCommitted: true,
    result: [4, 1],
  });
  isRunning = false;
  await cluster.until(stream);
});

t.test('other nodes release the keys of a live coordinator whose cleanup is stuck', async (t) => {
  const cluster = await Cluster.formed();
  t.teardown(patch(Attempt.prototype, { cleanUp: () => new Promise(() => {}) }));
  await cluster.until(transfer(sessionOn(cluster, 'a'), 'x', 'y'));
  t.equal(await cluster.until(get(sessionOn(cluster, 'b'), 'y')), '1');
});

t.test('a snapshot of absent keys finishes while every atomic operation rewrites its key', async (t) => {
  const cluster = await Cluster.formed();
  t.teardown(hideWatermarks());
  const catchingUp = Object.getOwnPropertyDescriptor(Request.prototype, 'isCatchingUp')!;
  Object.defineProperty(Request.prototype, 'isCatchingUp', { ...catchingUp, get: () => true });
  t.teardown(() => Object.defineProperty(Request.prototype, 'isCatchingUp', catchingUp));
  const a = sessionOn(cluster, 'a');
  await cluster.until(a.write(bytes('x'), bytes('1')));
  const describe = async () => (await cluster.until(a.execute(bytes('y'), { op: 'describe' }))).version;
  const before = await describe();
  t.strictSame(await cluster.until(snapshot(a, ['x', 'y'])), ['1', undefined]);
  t.strictSame(await describe(), before);
  t.ok(cluster.storedBytes('a', 'y'), 'the key was rewritten');
});
