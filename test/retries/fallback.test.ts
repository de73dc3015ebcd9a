/** A connection that was opened below feature level 2 has no clock. Its requests must still be safe once the nodes have receipts. */
import t from 'tap';
import { CHANGE } from '../../src/wire/message-type.js';
import { longTest } from '../support/long-test.js';
import { CLIENT, KEY, outcomeOf, RetryRig } from './retry-rig.js';

/** The library's connections to the key's replicas predate the rise of the level. */
async function upgradedRig() {
  const rig = await RetryRig.start({ holdFeatureLevel: true }, 4);
  await upgrade(rig, [rig.a, rig.b, rig.c]);
  for (const name of [rig.a, rig.b, rig.c]) await rig.cluster.until(rig.kv.status(name));
  await upgrade(rig, [rig.nonReplica]);
  return rig;
}

async function upgrade({ cluster }: RetryRig, names: readonly string[]) {
  for (const name of names) {
    const machine = cluster.machine(name);
    machine.options = { ...machine.options, holdFeatureLevel: false };
    await cluster.restart(name);
  }
  await cluster.run(12_000);
}

t.test('an append is applied once when its first attempt is held for 12 s', async (t) => {
  const rig = await upgradedRig();
  rig.cluster.network.cutOneWay(CLIENT, rig.a);
  t.equal(await rig.outcome(rig.kv.append(KEY, 'X')), 1);
  await rig.cluster.run(12_000);
  t.equal(await rig.finalValue(), 'X');
});

longTest('an append is applied once when its first two attempts are held for 12 s', async (t) => {
  const rig = await upgradedRig();
  for (const node of [rig.a, rig.b]) rig.cluster.network.cutOneWay(CLIENT, node);
  t.matchStrict(await rig.outcome(rig.kv.append(KEY, 'X')), /^unknown: APPEND "key" may have taken effect/);
  await rig.cluster.run(12_000);
  t.equal(await rig.finalValue(), 'X');
});

t.test('pipelined operations all switch to request ids, and keep their order', async (t) => {
  const rig = await upgradedRig();
  const sums = Array.from({ length: 50 }, (_, i) => i + 1);
  t.strictSame(await rig.outcome(Promise.all(sums.map(() => outcomeOf(rig.kv.increment(KEY))))), sums);
});

t.test('the legacy ids of a released client are still served', async (t) => {
  const { cluster, a } = await upgradedRig();
  const send = (age: number) =>
    cluster.until(cluster.client(a).call(CHANGE, { op: 'increment', id: new Uint8Array(16), age }, KEY));
  for (const age of [0, 10, 20]) t.matchStrict(await send(age), { body: { value: '1' } });
});
