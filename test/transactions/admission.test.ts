/** Which transactions become large, their admission, their limits and their deadlines. */
import t, { type Test } from 'tap';
import { definite } from '../../src/base/errors.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { pause } from '../../src/ports/pause.ts';
import { type TransactionLimitOptions, transactionLimits } from '../../src/transactions/limits.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import type { TransactionRequest } from '../../src/transactions/request.ts';
import { Resolver } from '../../src/transactions/resolver.ts';
import { Snapshot } from '../../src/transactions/snapshot.ts';
import type { TransactionView } from '../../src/transactions/view.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { add, bytes, countersOn, get, type Session, sessionOn, snapshot, transfer } from './rig.ts';

const MIB = 1024 * 1024;
const LIMITS: TransactionLimitOptions = {
  small: { keysMax: 32, writtenBytesMax: 1000 },
  large: { keysMax: 100, writtenBytesMax: 100_000 },
  stallMs: 1000,
  totalMs: 5000,
};
const { lock, release } = Steps.prototype;

async function start(options: Partial<NodeOptions> = {}) {
  const cluster = await Cluster.formed({ options: { transactionLimits: LIMITS, ...options } });
  const session = sessionOn(cluster, 'a');
  return { cluster, session, admitted: () => countersOn(cluster, 'a').large };
}

const namesOf = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

function incrementing(prefix: string, count: number, isDeclared = true): TransactionRequest<unknown> {
  const names = namesOf(prefix, count);
  return {
    keys: names.slice(0, isDeclared ? count : 2).map(bytes),
    run: (view) => names.map((name) => add(view, name, 1)),
  };
}

function writing(prefix: string, valueBytes: number): TransactionRequest<unknown> {
  const keys = namesOf(prefix, 2).map(bytes);
  const state = { value: new Uint8Array(valueBytes), expiryMs: 0 };
  return { keys, run: (view) => keys.map((key) => view.write(key, state)) };
}

const outcomeOf = (session: Session, request: TransactionRequest<unknown>) =>
  session.transact(request).then(
    () => 'committed',
    ({ code, definite, message }) => `${definite ? '' : 'indefinite '}${code}: ${message}`,
  );

/** Makes the locks or releases of the keys that begin with `slow` take their time, one after another. */
function slowDown(t: Test, { clock }: Cluster, step: 'lock' | 'release', ms: number): void {
  let last: Promise<unknown> = Promise.resolve();
  const original = { lock, release }[step] as (...args: unknown[]) => Promise<never>;
  function slow(this: Steps, ...args: unknown[]) {
    if (!String(Buffer.from(args[0] as Uint8Array)).startsWith('slow')) return original.apply(this, args);
    last = last.then(() => pause(clock, ms));
    return last.then(() => original.apply(this, args));
  }
  t.teardown(patch(Steps.prototype, { [step]: slow }));
}

t.test('the default limits follow the memory limit', async (t) => {
  const defaultsAt = (mib: number) => {
    const { keysMax, writtenBytesMax } = transactionLimits({}, mib * MIB).large;
    return [keysMax, writtenBytesMax / MIB];
  };
  t.strictSame([128, 512, 0, 2048, 65_536].map(defaultsAt), [
    [16_384, 16],
    [384_000, 64],
    [896_000, 128],
    [1_920_000, 256],
    [1_920_000, 256],
  ]);
  t.equal(
    transactionLimits({ large: { keysMax: 100 } }).small.keysMax,
    100,
    'an option bounds small ones too',
  );
});

t.test(
  'a transaction becomes large only beyond the small limits, and fails beyond the large ones',
  async (t) => {
    const { cluster, session, admitted } = await start();
    const cases: [string, TransactionRequest<unknown>, RegExp, number][] = [
      ['a', incrementing('a', 32), /^committed/, 0],
      ['b', incrementing('b', 33), /^committed/, 1],
      ['c', incrementing('c', 100, false), /^committed/, 1],
      ['d', writing('d', 400), /^committed/, 0],
      ['e', writing('e', 600), /^committed/, 1],
      ['f', incrementing('f', 101), /^TOO_LARGE: .* 100 keys.* --max-transaction-keys$/, 0],
      ['g', incrementing('g', 101, false), /^TOO_LARGE: .* 100 keys.* --max-transaction-keys$/, 1],
      ['h', writing('h', 50_000), /^TOO_LARGE: .* 100000 bytes.* --max-transaction-size$/, 1],
      ['i', { ...incrementing('i', 33), staysSmall: true }, /^TOO_LARGE: .* 32 keys/, 0],
    ];
    for (const [prefix, request, expected, admissions] of cases) {
      const before = admitted();
      const outcome = await cluster.until(outcomeOf(session, request));
      t.matchStrict(outcome, expected, prefix);
      t.equal(admitted() - before, admissions, prefix);
      t.equal(
        (await cluster.until(get(session, `${prefix}1`))) !== undefined,
        outcome === 'committed',
        prefix,
      );
    }
    t.strictSame(new Set(await cluster.until(snapshot(session, namesOf('c', 100)))), new Set(['1']));
  },
);

t.test('a long request is large from the start', async (t) => {
  const { cluster, session } = await start();
  await cluster.until(session.transact({ ...writing('k', 600), inputSize: { bytes: 1200, heldBytes: 0 } }));
  t.matchStrict(countersOn(cluster, 'a'), { attempts: 1, large: 1 });
});

for (const [count, expected] of [
  [10, /^QUORUM_TIMEOUT: one step/],
  [70, /^committed/],
] as const)
  t.test(`one step of a small transaction on ${count} keys times out`, async (t) => {
    const { cluster, session } = await start({ transactionLimits: { ...LIMITS, small: { keysMax: 80 } } });
    let locks = 0;
    t.teardown(
      patch(Steps.prototype, {
        async lock(...args) {
          if (++locks === count) throw definite('QUORUM_TIMEOUT', 'one step');
          return lock.apply(this, args);
        },
      }),
    );
    t.matchStrict(await cluster.until(outcomeOf(session, incrementing('k', count))), expected);
  });

t.test('a promoted transaction does not meet the intents of its small attempt', async (t) => {
  const { cluster, session } = await start();
  slowDown(t, cluster, 'release', 50);
  const clears = t.capture(Resolver.prototype, 'clear', Resolver.prototype.clear);
  await cluster.until(session.transact(writing('slow', 600)));
  t.matchStrict(countersOn(cluster, 'a'), { attempts: 2, large: 1 });
  t.equal(clears().length, 0);
});

t.test('large transactions run one at a time, in order, and small ones pass them', async (t) => {
  const { cluster, session, admitted } = await start();
  slowDown(t, cluster, 'lock', 50);
  slowDown(t, cluster, 'release', 50);
  const ended: string[] = [];
  const send = (prefix: string, sender = session, timeoutMs = 0) =>
    outcomeOf(sender, { ...incrementing(prefix, 40), timeoutMs }).then((outcome) =>
      ended.push(`${prefix} ${outcome.split(':')[0]}`),
    );
  const leaving = sessionOn(cluster, 'a');
  leaving.terms = leaving.terms.with({ account: cluster.machine('a').node!.host!.service.memory.open({}) });
  const first = send('slow');
  const rest = [send('b'), send('gone', leaving), send('hasty', session, 500), send('c')];
  await cluster.until(transfer(session, 'b0', 'c0'));
  leaving.account.presence.leave();
  await cluster.until(first);
  await cluster.run(1000);
  t.equal(admitted(), 1, 'the next one waits for the releases');
  await cluster.until(Promise.all(rest));
  t.strictSame(ended, [
    'hasty QUORUM_TIMEOUT',
    'gone CONNECTION_LOST',
    'slow committed',
    'b committed',
    'c committed',
  ]);
  t.strictSame(await cluster.until(snapshot(session, ['gone0', 'hasty0'])), [undefined, undefined]);
});

t.test('the admitted transaction takes nothing from the memory budget', async (t) => {
  const { cluster, session } = await start();
  const { memory } = cluster.machine('a').node!.host!.service;
  session.terms = session.terms.with({ account: memory.open({}) });
  session.account.addRunning(MIB);
  const request = writing('k', 40_000);
  let counted = -1;
  const run = (view: TransactionView) => {
    request.run(view);
    counted = memory.ledger.results + memory.ledger.running;
  };
  await cluster.until(session.transact({ ...request, run, inputSize: { bytes: MIB, heldBytes: MIB } }));
  t.strictSame([counted, memory.ledger.running], [0, MIB]);
});

for (const [name, count, lockMs, timeoutMs, expected, admissions] of [
  ['a small one that progresses starts again as large', 20, 100, 0, /^committed/, 1],
  ['a small one that stalls fails', 20, 1500, 0, /^QUORUM_TIMEOUT: the transaction timed out/, 0],
  ['a large one that stalls fails', 40, 1500, 0, /^QUORUM_TIMEOUT: the transaction timed out/, 1],
  ['the total time ends a large one', 40, 200, 0, /^QUORUM_TIMEOUT: .* --max-transaction-time$/, 1],
  ["a caller's timeout ends a small one", 20, 100, 1000, /^QUORUM_TIMEOUT/, 0],
  ["a caller's timeout ends a large one", 40, 100, 1000, /^QUORUM_TIMEOUT/, 1],
] as const)
  t.test(name, async (t) => {
    const { cluster, session, admitted } = await start();
    slowDown(t, cluster, 'lock', lockMs);
    t.matchStrict(
      await cluster.until(outcomeOf(session, { ...incrementing('slow', count), timeoutMs })),
      expected,
    );
    t.equal(admitted(), admissions);
  });

for (const [count, admissions] of [
  [10, 0],
  [40, 1],
] as const)
  longTest(`retries on ${count} keys are not progress`, async (t) => {
    const { cluster, session, admitted } = await start({ transactionLimits: { ...LIMITS, totalMs: 60_000 } });
    t.teardown(patch(Steps.prototype, { commit: async () => false }));
    t.matchStrict(
      await cluster.until(outcomeOf(session, incrementing('k', count))),
      /the transaction timed out/,
    );
    t.equal(admitted(), admissions);
  });

t.test('a snapshot of many keys that keep changing becomes a large transaction', async (t) => {
  const { cluster, session, admitted } = await start();
  const names = namesOf('k', 40);
  await cluster.until(session.transact(incrementing('k', 40)));
  await cluster.until(snapshot(session, names));
  t.equal(admitted(), 1, 'not while they rest');
  t.teardown(patch(Snapshot.prototype, { pass: async () => false }));
  t.strictSame(new Set(await cluster.until(snapshot(session, names))), new Set(['1']));
  t.equal(admitted(), 2);
});
