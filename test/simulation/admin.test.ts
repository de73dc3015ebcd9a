/** The checkers expect every key on its first owners, so the simulated operator must really have undone its changes. */
import t from 'tap';
import { memberNamed } from '../../src/membership/config/cluster-config.ts';
import { Cluster } from '../support/cluster.ts';
import { Admin } from './admin.ts';
import type { Stage } from './fault.ts';
import type { WorkloadContext } from './workload.ts';

t.test('the operator undoes a change that the first node has not stored yet', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd'] });
  cluster.disk('a').failure = 'input/output error';
  t.equal(await cluster.change('b', 'weight', { name: 'c', weight: 0 }), 'done');
  cluster.clock.setTimer(2000, () => (cluster.disk('a').failure = undefined));

  const options = { seed: 1, changeEveryMs: 1, replicas: 3, weights: [1, 1, 1, 1] };
  const context = { cluster, options, transcript: { tell() {} } } as unknown as WorkloadContext;
  t.strictSame(await cluster.until(new Admin(context, {} as Stage).restore()), []);
  await cluster.settled();
  t.equal(memberNamed(cluster.machine('b').parts!.state.config!, 'c')?.weight, 1);
});
