/** What is passed on how often, and in which order members come up. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { GossipQueue } from '../../src/membership/swim/gossip-queue.ts';
import { Rotation } from '../../src/membership/swim/rotation.ts';

t.test('a claim is gossiped a limited number of times, least sent first', async (t) => {
  const queue = new GossipQueue();
  queue.add('a');
  queue.add('b');
  t.strictSame(queue.take(1, 3), ['a']);
  t.strictSame(queue.take(1, 3), ['b'], 'the other one has been told less often');
  queue.add('c');
  t.strictSame(queue.take(2, 3), ['c', 'a']);
  t.strictSame(queue.take(9, 3), ['b', 'c', 'a']);
  t.strictSame(queue.take(9, 3), ['b', 'c']);
  t.equal(queue.size, 0);
  t.strictSame(queue.take(9, 3), []);
});

t.test('a newer claim about a member replaces the queued one', async (t) => {
  const queue = new GossipQueue();
  queue.add('a');
  queue.take(9, 3);
  queue.take(9, 3);
  queue.add('a');
  t.equal(queue.size, 1);
  for (let i = 0; i < 3; i++) t.strictSame(queue.take(9, 3), ['a']);
  t.equal(queue.size, 0);
  queue.add('a');
  queue.remove('a');
  t.equal(queue.size, 0);
});

t.test('a rotation visits each member once per round, in changing order', async (t) => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const rotation = new Rotation(new SeededRandom(7));
  rotation.update(names);
  const rounds = new Set<string>();
  for (let round = 0; round < 20; round++) {
    const seen = names.map(() => rotation.next(() => true)!);
    t.strictSame([...seen].sort(), names);
    rounds.add(seen.join(''));
  }
  t.ok(rounds.size > 10, `${rounds.size} orders`);
});

t.test('a rotation skips ineligible and departed members, and includes new ones', async (t) => {
  const rotation = new Rotation(new SeededRandom(3));
  t.equal(
    rotation.next(() => true),
    undefined,
  );
  rotation.update(['a', 'b', 'c']);
  for (let i = 0; i < 9; i++)
    t.not(
      rotation.next((name) => name !== 'b'),
      'b',
    );
  t.equal(
    rotation.next(() => false),
    undefined,
  );
  rotation.update(['b', 'd']);
  const seen = Array.from({ length: 12 }, () => rotation.next(() => true)!);
  t.strictSame([...new Set(seen)].sort(), ['b', 'd']);
});
