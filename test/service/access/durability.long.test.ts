/** The users outlive what happens to the cluster's data, and a deleted one does not come back. */
import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import { RespClient } from '../../support/resp-client.ts';
import { AccessRig } from './rig.ts';

t.test('through tombstone GC, FLUSHALL, lost disks and the replacement of every node', async (t) => {
  const rig = await AccessRig.formed();
  const { cluster } = rig;
  // The test cluster's status requests do not log in.
  rig.passwords.length = 0;
  const check = async (title: string, nodes: readonly string[], keys: number): Promise<void> => {
    for (const node of nodes) {
      const logins = [await rig.tryLogIn('kept', 'one', node), await rig.tryLogIn('deleted', 'two', node)];
      const count = await cluster.until(rig.root(node).countKeys());
      t.strictSame([...logins, count.keys], ['ok', 'AUTH_FAILED', keys], `${title}, on ${node}`);
    }
  };
  await rig.setUser('kept', 'on >one');
  await rig.setUser('deleted', 'on >two');
  await cluster.until(rig.root().write(toBytes('k'), toBytes('v')));
  await cluster.run(1000);
  cluster.crash('c');
  await cluster.until(rig.root().users().remove(['deleted']));
  await cluster.run(130_000);
  await cluster.until(cluster.start('c'));
  await cluster.run(10_000);
  await check('after an outage longer than the grace period', cluster.names, 1);

  t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'), '+OK');
  await cluster.run(130_000);
  await check('after FLUSHALL', cluster.names, 0);

  for (const name of cluster.names) {
    cluster.loseDisk(name);
    await cluster.until(cluster.start(name));
    await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
  }
  await cluster.run(10_000);
  await check('after lost disks', cluster.names, 0);

  const successors = ['d', 'e', 'f'];
  for (const name of successors) {
    cluster.add(name);
    await cluster.until(cluster.start(name));
    await cluster.settled();
  }
  for (const name of ['a', 'b', 'c']) {
    t.equal(await cluster.change('d', 'leave', { name }), 'done');
    await cluster.eventually(() => cluster.isRemoved(name));
    cluster.crash(name);
  }
  await cluster.run(10_000);
  await check('after the replacement', successors, 0);
});
