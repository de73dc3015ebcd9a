/** The requests that wait for a hold on a replica. */
import t from 'tap';
import { Holds } from '../../../src/replication/replica/holds.ts';
import { keyOf } from './rig.ts';

const [A, B] = [keyOf('a'), keyOf('b')];

t.test('the end of a wait lets only that request pass', async (t) => {
  const holds = new Holds();
  const hold = holds.tryTake(A, true, 1)!;
  holds.tryTake(B, true, 2);
  const delays = () => [holds.delays(B, 'read'), holds.delays(A, 'read'), holds.delays(A, 'read')];
  const seen: boolean[][] = [];
  // This one is refused instead of run, and its reply leads to new requests.
  holds.wait(A, 0, () => seen.push(delays()));
  holds.wait(A, 0, () => {
    holds.letPass(A);
    seen.push(delays());
  });
  holds.release(hold);
  t.strictSame(seen, [
    [true, true, true],
    [true, false, true],
  ]);
  t.strictSame(delays(), [true, false, false]);
});
