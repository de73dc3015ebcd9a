import t from 'tap';
import { Cluster } from '../support/cluster.js';
import { brief } from '../support/frame-client.js';

t.test('a node that loses its log back to its join does not vote on the lost writes', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  cluster.add('c');
  await cluster.until(cluster.start('c'));
  const restoreDisk = cluster.disk('c').copy();
  await cluster.settled();
  cluster.crash('a');
  await cluster.run(15_000);
  t.equal(brief(await cluster.until(cluster.client('b').set('k', 'v'))), 'done');
  cluster.crash('b');
  cluster.crash('c');
  restoreDisk();
  cluster.damageLog('c');
  await cluster.restart('c');
  await cluster.restart('a');
  await cluster.run(15_000);
  const read = async () => brief(await cluster.until(cluster.client('a').get('k')));
  t.matchStrict(await read(), /^QUORUM_UNAVAILABLE/);

  await cluster.restart('b');
  await cluster.eventually(async () => !cluster.losses.has('c'));
  cluster.crash('b');
  t.matchStrict(await read(), /\bv\b/);
});
