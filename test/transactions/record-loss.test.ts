/** The documented exceptions for a transaction whose record loses a majority of its replicas, while its keys do not. */
import t from 'tap';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { leaveCommitted, provisionalOn, transact } from './readers/rig.ts';
import { bytes, get, sessionOn } from './rig.ts';

/** Commits `new` to two keys and releases the first. Only the `holders` have the commit, and they store neither key. */
async function halfReleased() {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  await cluster.settled();
  const candidates = Array.from({ length: 100 }, (_, i) => `k${i}`);
  await cluster.until(
    Promise.all(candidates.map((key) => sessionOn(cluster, 'a').write(bytes(key), bytes('old')))),
  );
  // The next transaction reuses this one's lane.
  await cluster.until(transact(cluster, { p: '1', q: '1' }));
  await cluster.run(50);
  const [, second, third] = cluster.names.filter((name) => provisionalOn(cluster, [name]) > 0);
  const holders = ['a', second!];
  const [released, locked] = candidates.filter(
    (key) => cluster.storedValues(key, holders).join('') === '',
  ) as [string, string];
  const { commit } = Steps.prototype;
  const undo = patch(Steps.prototype, {
    commit(...args) {
      cluster.cut('a', third!);
      return commit.apply(this, args);
    },
  });
  await leaveCommitted(cluster, { [released]: 'new', [locked]: 'new' }).finally(undo);
  const read = (key: string) => cluster.until(get(sessionOn(cluster, third!), key).catch(({ code }) => code));
  return { cluster, holders, released, locked, read };
}

t.test('a locked key is unavailable until the record has a majority again', async (t) => {
  const { cluster, holders, released, locked, read } = await halfReleased();
  for (const name of holders) cluster.crash(name);
  await cluster.run(5000);
  t.equal(await read(released), 'new');
  t.matchStrict(await read(locked), /^QUORUM_/);
  await cluster.restart(holders[1]!);
  await cluster.linked();
  t.equal(await read(locked), 'new');
});

t.test('if every disk with the commit is lost, a key that was still locked gets its old value', async (t) => {
  const { cluster, holders, released, locked, read } = await halfReleased();
  for (const name of holders) cluster.loseDisk(name);
  // The cut link would still deliver the commit, until it times out.
  await cluster.run(30_000);
  cluster.heal();
  await cluster.until(Promise.all(holders.map((name) => cluster.start(name))));
  await cluster.eventually(async () => ['old', 'new'].includes(await read(locked)));
  t.strictSame([await read(released), await read(locked)], ['new', 'old']);
});
