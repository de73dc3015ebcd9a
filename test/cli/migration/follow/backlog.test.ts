import t from 'tap';
import { Backlog } from '../../../../cli/transfer/migration/follow/backlog.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const KEY = { database: 0, name: 'k' };

for (const [name, bytes, delayMs, dueMs] of [
  ['a small key is due at once', 65_535, 0, 0],
  ['a large key waits a second per megabyte', 2_000_000, 0, 2000],
  ['a retry waits for its delay', 10, 5000, 5000],
  ['the longer wait applies', 9_000_000, 5000, 9000],
] as const)
  t.test(name, async (t) => {
    const clock = new VirtualClock();
    const backlog = new Backlog(clock);
    backlog.setSize(KEY, bytes);
    backlog.add(KEY, delayMs);
    let waitedMs = 0;
    for (; backlog.take(false).length === 0; waitedMs += 50) clock.advance(50);
    t.equal(waitedMs, dueMs);
    t.strictSame(backlog.take(true), []);
  });

t.test('a large key that keeps changing waits for the cut-over, or until it is small', async (t) => {
  const clock = new VirtualClock();
  const backlog = new Backlog(clock);
  backlog.setSize(KEY, 1_000_000);
  for (let i = 0; i < 3; i++) {
    backlog.add(KEY);
    clock.advance(900);
    t.strictSame(backlog.take(false), []);
  }
  t.strictSame(backlog.large, { keys: 1, bytes: 1_000_000 });
  t.strictSame(backlog.take(true), [KEY]);
  t.strictSame(backlog.large, { keys: 0, bytes: 0 });
  backlog.setSize(KEY, 1);
  backlog.add(KEY);
  t.strictSame(backlog.take(false), [KEY]);
});
