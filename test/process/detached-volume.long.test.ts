/** A real node tells a plain kill -9 from a data directory that has lost its last writes without a reboot. */
import { cp, rename, rm } from 'node:fs/promises';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';

t.test('a node reports lost writes only after a rollback', async (t) => {
  // A single node has no peer that could notice the loss for it.
  const cluster = await RealCluster.start(t, 1);
  const node = cluster.node('n1');
  const reportsLoss = async (): Promise<boolean> => {
    await node.up();
    await node.end('SIGKILL');
    return /may be permanently lost/.test(node.program.stderr);
  };
  const client = await cluster.client();
  await client.set('k', 'old');
  await node.end('SIGKILL');
  t.notOk(await reportsLoss(), 'after kill -9');

  await node.up();
  const earlier = `${node.data}-earlier`;
  node.signal('SIGSTOP');
  await cp(node.data, earlier, { recursive: true });
  node.signal('SIGCONT');
  await (await cluster.client()).set('k', 'new');
  await node.end('SIGKILL');
  await rm(node.data, { recursive: true });
  await rename(earlier, node.data);
  t.ok(await reportsLoss(), 'after the last write was rolled back');
});
