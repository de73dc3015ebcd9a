/** Which task a whole node names when it copies slots, and that it copies them in bulk. */
import t from 'tap';
import { AntiEntropyHandlers } from '../../src/replication/anti-entropy/handlers.ts';
import type { Body } from '../../src/wire/body.ts';
import { Cluster } from '../support/cluster.ts';

t.test('a join is a move; replacing a disk or a dead member is a rebuild', async (t) => {
  const listings = t.capture(AntiEntropyHandlers.prototype, 'onKeys', AntiEntropyHandlers.prototype.onKeys);
  /** The tasks of the bulk copies since the last call. */
  const bulkTasks = (): unknown[] => {
    const requests = listings.args().map(([body]) => body as Body);
    return [...new Set(requests.filter(({ records }) => records === true).map(({ task }) => task))];
  };
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c'] });
  const client = cluster.client('a');
  await cluster.until(Promise.all(Array.from({ length: 40 }, (_, i) => client.set(`key-${i}`, 'v'))));

  cluster.crash('c');
  cluster.disk('c').lose();
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
  t.strictSame(bulkTasks(), ['rebuild'], 'a lost disk');

  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.strictSame(bulkTasks(), ['move'], 'a join');

  cluster.crash('b');
  await cluster.run(9000);
  t.equal(await cluster.change('a', 'remove', { name: 'b' }), 'done');
  await cluster.settled();
  t.strictSame(bulkTasks(), ['rebuild'], 'a dead member');
});
