/** Detection of contended keys, which are forwarded to their first live replica. */
import t from 'tap';
import { ContendedKeys } from '../../src/replication/coordinator/contended-keys.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { keyRef } from './replica-rig.ts';

t.test('a key is contended for ten seconds after repeated conflicts', async (t) => {
  const clock = new VirtualClock();
  const keys = new ContendedKeys(clock);
  const [one, other] = [keyRef('k'), keyRef('k')];
  other.hashLo++;
  keys.note(one);
  keys.note(one);
  clock.advance(1000);
  keys.note(one);
  clock.advance(999);
  keys.note(one);
  t.notOk(keys.has(one), 'now and then');
  clock.advance(999);
  keys.note(one);
  t.ok(keys.has(one));
  clock.advance(9000);
  for (let i = 0; i < 3; i++) keys.note(other);
  t.ok(keys.has(one));
  clock.advance(1000);
  t.notOk(keys.has(one));
  t.ok(keys.has(other));
  keys.note(other);
  t.equal(keys.size, 1, 'what is over is forgotten');
});

t.test('at most ten thousand keys are tracked', async (t) => {
  const keys = new ContendedKeys(new VirtualClock());
  const key = keyRef('k');
  for (key.hashLo = 0; key.hashLo < 10_010; key.hashLo++) keys.note(key);
  t.equal(keys.size, 10_000);
});
