/** A native connection's atomic writes to one key stay in order while their results wait for memory. */
import t from 'tap';
import { CHANGE } from '../../src/wire/message-type.ts';
import { connected } from '../client/on-cluster.ts';
import { brief } from '../support/frame-client.ts';
import { budgetRig, times, VALUE } from './rig.ts';

const { cluster, memory, admin } = await budgetRig(['a']);
const tailOf = (key: string) => admin.run('GETRANGE', key, String(VALUE.length), '-1');

t.test('appends with large and small results take effect in order', async (t) => {
  await admin.run('SET', 'mixed', VALUE);
  const client = cluster.client('a');
  await cluster.until(client.connect());
  const { waits } = memory.counters;
  const marks = times(60, (i) => `${i},`);
  const appends = marks.map((mark, i) =>
    client.call(CHANGE, { op: 'append', value: Buffer.from(mark), get: i % 3 > 0 }, 'mixed'),
  );
  await cluster.until(Promise.all(appends));
  t.ok(memory.counters.waits > waits);
  t.equal(await tailOf('mixed'), `"${marks.join('')}"`);
});

t.test("the library's pushes do not overtake its pops of large elements", async (t) => {
  const kv = await connected(cluster);
  await cluster.until(
    kv.listPush(
      'queue',
      times(12, () => VALUE.slice(0, 80_000)),
    ),
  );
  const pairs = times(12, () =>
    Promise.all([kv.listPop('queue', { end: 'left' }), kv.listPush('queue', 'new')]),
  );
  const lengths = (await cluster.until(Promise.all(pairs))).map(([, length]) => length);
  t.strictSame(
    lengths,
    times(12, () => 12),
  );
});

t.test('a client that does not read delays only its own writes, which keep their deadlines', async (t) => {
  await admin.run('SET', 'shared', VALUE);
  const [slow, other] = [cluster.client('a'), cluster.client('a')];
  await cluster.until(slow.connect());
  slow.connection!.pause();
  const large = times(40, () => slow.append('shared', 'a'));
  const hasty = slow.call(CHANGE, { op: 'delete', budget: 100 }, 'shared');
  const last = slow.append('shared', 'z');
  await cluster.run(300);
  await cluster.until(other.call(CHANGE, { op: 'append', value: Buffer.from('-') }, 'shared'));
  slow.connection!.resume();
  await cluster.until(Promise.all([...large, last]));
  t.equal(brief(await cluster.until(hasty)), 'BUSY!');
  t.matchStrict(await tailOf('shared'), /^"(?=.{42}")a+-a+z"$/);
  await cluster.run(200);
  t.equal(memory.status().usedBytes, 0);
});
