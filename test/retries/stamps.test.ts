/** What stamps cost and bound, with the client library on a virtual cluster. */
import t from 'tap';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { packTime } from '../../src/version/version.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { longTest } from '../support/long-test.ts';
import { CLIENT, KEY, outcomeOf, RetryRig } from './retry-rig.ts';

const roundsOf = (rig: RetryRig, action: () => Promise<unknown>) =>
  rig.counted(rig.a, 'atomicRounds', () => rig.outcome(action()));

t.test('library increments take the fast path, and recover from plain writes', async (t) => {
  const rig = await RetryRig.start({});
  const increment = () => roundsOf(rig, () => rig.kv.increment(KEY));
  t.strictSame([await increment(), await increment(), await increment()], [2, 1, 1]);
  await rig.outcome(rig.kv.set(KEY, '10'));
  t.strictSame([await increment(), await increment()], [2, 1], 'an own write costs no refusal');
  await rig.redis(rig.b, 'SET', KEY, '20');
  t.ok((await increment()) > 2, "another client's write costs a refusal");
  t.equal(await rig.finalValue(), '21');
});

t.test('an operation succeeds on a key that plain writes keep replacing', async (t) => {
  const rig = await RetryRig.start({});
  const { cluster, a } = rig;
  cluster.network.setDelayOneWay(CLIENT, a, [50, 50]);
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await cluster.client(a).set(KEY, '5');
  })();
  t.equal(await rig.outcome(rig.kv.increment(KEY)), 6);
  isWriting = false;
  await cluster.until(writing);
});

t.test('a retry after a plain write reports an unknown outcome, and does not run', async (t) => {
  const rig = await RetryRig.start({});
  rig.cluster.network.cutOneWay(rig.a, CLIENT);
  const outcome = outcomeOf(rig.kv.increment(KEY));
  await rig.cluster.run(100);
  await rig.redis(rig.b, 'SET', KEY, '10');
  t.matchStrict(await rig.cluster.until(outcome), /^unknown: INCREMENT "key" may have taken effect/);
  t.equal(await rig.finalValue(), '10');
});

t.test('a thousand pipelined increments whose replies are all lost count once each', async (t) => {
  const rig = await RetryRig.start({});
  rig.cluster.network.cutOneWay(rig.a, CLIENT);
  const sums = Promise.all(
    Array.from({ length: 1000 }, () => outcomeOf(rig.kv.increment(KEY, 1, { timeoutMs: 10_000 }))),
  );
  t.strictSame(
    await rig.cluster.until(sums),
    Array.from({ length: 1000 }, (_, i) => i + 1),
  );
  t.equal(await rig.finalValue(), '1000');
});

longTest('the largest value still fits beside receipts', async (t) => {
  const rig = await RetryRig.start({});
  await rig.outcome(rig.kv.append(KEY, new Uint8Array(VALUE_BYTES_MAX), { timeoutMs: 10_000 }));
  t.equal(
    await rig.outcome(rig.kv.getBuffer(KEY, { r: 3, timeoutMs: 10_000 }).then((value) => value?.length)),
    VALUE_BYTES_MAX,
  );
});

t.test('a stamp far ahead does not move the clock', async (t) => {
  const { cluster, a, kv } = await RetryRig.start({});
  const stamp = packTime(cluster.clock.wallMs() + 60_000);
  const send = (isRetry: boolean) =>
    cluster.until(
      cluster.client(a).call(CHANGE, { op: 'increment', request: [1, 1, 1, stamp, isRetry] }, KEY),
    );
  t.matchStrict(await send(false), { kind: 'result', body: { refused: true } });
  t.matchStrict(await send(true), { kind: 'error', code: 'CLOCK_NOT_READY', definite: true });
  t.ok((await cluster.until(kv.set(KEY, 'v'))).time < stamp);
});
