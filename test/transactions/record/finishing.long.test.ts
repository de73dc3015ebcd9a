/** What it costs another node to finish a transaction whose values are large, or one of whose releases keeps failing. */
import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import { Registers } from '../../../src/transactions/protocol/registers.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { leaveCommitted, leavePending, numbered, provisionalOn } from '../readers/rig.ts';
import { formed, SMALL_KEYS_MAX } from '../waiters/rig.ts';

const { release } = Steps.prototype;

for (const [form, flatRecordBytesMax] of [
  ['flat', 1_000_000],
  ['paged', 0],
] as const)
  t.test(`the cleanup of a ${form} record continues where it has failed`, async (t) => {
    const cluster = await formed({
      transactionLimits: { flatRecordBytesMax, small: { keysMax: SMALL_KEYS_MAX } },
    });
    await leaveCommitted(cluster, { ...numbered('k', 1030, 'new'), last: 'new' });
    cluster.crash('a');
    let firstKeyReleases = 0;
    const undo = patch(Steps.prototype, {
      async release(key, ...rest) {
        if (latin1(key) === 'last') throw definite('QUORUM_UNAVAILABLE', 'its replicas are down');
        if (latin1(key) === 'k0') firstKeyReleases++;
        return release.call(this, key, ...rest);
      },
    });
    await cluster.run(20_000).finally(undo);
    t.ok(firstKeyReleases <= 3, `${firstKeyReleases} releases`);
    await cluster.eventually(() => provisionalOn(cluster, ['b', 'c']) === 0);
    for (const key of ['k0', 'k999', 'k1029', 'last'])
      t.strictSame(cluster.storedValues(key, ['b', 'c']), ['new', 'new']);
  });

for (const [state, leave] of [
  ['pending', leavePending],
  ['committed', leaveCommitted],
] as const)
  t.test(`few large intents of a ${state} transaction are released at a time`, async (t) => {
    const cluster = await formed();
    await leave(cluster, numbered('k', 100, 'new'));
    cluster.crash('a');
    let [running, most] = [0, 0];
    t.teardown(patch(Registers.prototype, { storedBytesOf: () => 1_000_000 }));
    t.teardown(
      patch(Steps.prototype, {
        release(...args) {
          most = Math.max(most, ++running);
          return release.apply(this, args).finally(() => running--);
        },
      }),
    );
    await cluster.eventually(() => provisionalOn(cluster, ['b', 'c']) === 0);
    t.ok(most <= 8, `${most} on two nodes`);
  });
