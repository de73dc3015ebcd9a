import t from 'tap';
import { AcceptedBound } from '../../src/replication/replica/accepted-bound.ts';

const TEN_SECONDS = 10_000 * 4096;

t.test('the bound is stored before it is reached, and not with every record', async (t) => {
  const stored: number[] = [];
  const bound = new AcceptedBound(100, (time) => stored.push(time));
  t.equal(bound.time, 100, 'what earlier runs may have accepted');
  for (const time of [50, 100, 101, 102, 5000]) bound.raise(time);
  t.equal(bound.time, 5000);
  t.strictSame(stored, [101 + TEN_SECONDS]);
  bound.raise(102 + TEN_SECONDS);
  t.equal(stored.length, 2);
});

t.test('the bound is stored again after a storage failure', async (t) => {
  const stored: number[] = [];
  const bound = new AcceptedBound(0, (time) => stored.push(time));
  bound.raise(7);
  bound.storeAgain();
  bound.raise(3);
  t.strictSame(stored, [7 + TEN_SECONDS, 7 + TEN_SECONDS], 'for the highest of all, not for the last');
});
