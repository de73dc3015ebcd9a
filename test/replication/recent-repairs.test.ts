/** Which versions a replica remembers, and when it is unsure. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { RecentRepairs } from '../../src/replication/replica/recent-repairs.ts';
import { type Slot, slotStart } from '../../src/ring/slot.ts';
import { fc } from '../support/fast-check.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

t.test('a version is remembered for the request lifetime', async (t) => {
  const clock = new VirtualClock();
  const memory = new RecentRepairs(clock, false);
  t.notOk(memory.has(1, 2, 3, 4));
  memory.remember(1, 2, 3, 4);
  t.ok(memory.has(1, 2, 3, 4));
  for (const [hi, lo, time, node] of [
    [9, 2, 3, 4],
    [1, 9, 3, 4],
    [1, 2, 9, 4],
    [1, 2, 3, 9],
  ] as const) {
    t.notOk(memory.has(hi, lo, time, node));
  }
  clock.advance(REQUEST_TIMEOUT_MS_MAX - 1);
  memory.remember(5, 5, 5, 5);
  t.ok(memory.has(1, 2, 3, 4));
  clock.advance(2);
  memory.remember(6, 6, 6, 6);
  t.notOk(memory.has(1, 2, 3, 4));
  t.equal(memory.size, 2);
  t.notOk(memory.mayHaveForgotten(1, 3));
});

t.test('delivering a version again extends its retention', async (t) => {
  const clock = new VirtualClock();
  const memory = new RecentRepairs(clock, false);
  memory.remember(1, 2, 3, 4);
  memory.remember(7, 7, 7, 7);
  clock.advance(REQUEST_TIMEOUT_MS_MAX - 1);
  memory.remember(1, 2, 3, 4);
  clock.advance(2);
  memory.remember(6, 6, 6, 6);
  t.ok(memory.has(1, 2, 3, 4));
  t.notOk(memory.has(7, 7, 7, 7));
});

t.test('the replica is unsure after a restart or a storage failure', async (t) => {
  const clock = new VirtualClock();
  const restarted = new RecentRepairs(clock, true);
  t.ok(restarted.mayHaveForgotten(1, 3));
  clock.advance(REQUEST_TIMEOUT_MS_MAX);
  t.notOk(restarted.mayHaveForgotten(1, 3));
  restarted.remember(1, 2, 3, 4);
  restarted.forgetAll();
  t.ok(restarted.mayHaveForgotten(1, 3));
  t.notOk(restarted.has(1, 2, 3, 4));
});

t.test('a flood of repairs leaves the replica sure about later versions and other slots', async (t) => {
  const clock = new VirtualClock();
  const memory = new RecentRepairs(clock, false);
  memory.markUsedAsBase(1, 2, 3, 4);
  for (let i = 0; i < 100_000; i++) memory.remember(0, i, 500, 0);
  t.notOk(memory.mayHaveForgotten(0, 500));
  for (let i = 0; i < 150_000; i++) memory.remember(1, i, 400, 0);
  t.equal(memory.size, 100_001);
  t.ok(memory.mayHaveForgotten(0, 500));
  t.notOk(memory.mayHaveForgotten(0, 501));
  t.notOk(memory.mayHaveForgotten(slotStart(1 as Slot), 500));
  t.ok(memory.has(1, 149_999, 400, 0));
  t.ok(memory.wasUsedAsBase(1, 2, 3, 4));
  t.notOk(memory.wasUsedAsBase(1, 2, 3, 6));
  clock.advance(REQUEST_TIMEOUT_MS_MAX);
  t.notOk(memory.mayHaveForgotten(0, 500));
});

t.test('a version whose use as a base was dropped still counts as used', async (t) => {
  const memory = new RecentRepairs(new VirtualClock(), false, 1);
  memory.markUsedAsBase(1, 1, 10, 2);
  memory.markUsedAsBase(1, 2, 20, 2);
  t.ok(memory.wasUsedAsBase(1, 1, 10, 2));
  t.ok(memory.wasUsedAsBase(1, 2, 20, 2));
  t.notOk(memory.wasUsedAsBase(1, 1, 11, 2));
});

t.test('no version is denied within its lifetime, and none is invented', async (t) => {
  const step = fc.record({
    hi: fc.constantFrom(0, 1, 0xfff00000),
    time: fc.integer({ min: 1, max: 30 }).map((time) => time * 2 ** 31),
    waitMs: fc.constantFrom(0, 0, 0, 0, 10, 10, 300, 2000),
  });
  const steps = fc.array(step, { maxLength: 150, size: 'max' });
  const property = fc.property(fc.constantFrom(1, 3, 20, 1000), steps, (entriesMax, steps) => {
    const clock = new VirtualClock();
    const memory = new RecentRepairs(clock, false, entriesMax);
    const untilMs = new Map<string, number>();
    return steps.every((added) => {
      clock.advance(added.waitMs);
      memory.remember(added.hi, 7, added.time, 0xfffffffe);
      untilMs.set(`${added.hi} ${added.time}`, clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX);
      const isRight = ({ hi, time }: typeof added): boolean => {
        const isAlive = (untilMs.get(`${hi} ${time}`) ?? 0) > clock.monotonicMs();
        if (memory.has(hi, 7, time, 0xfffffffe)) return isAlive;
        return !isAlive || (entriesMax < steps.length && memory.mayHaveForgotten(hi, time));
      };
      return memory.size <= entriesMax && steps.every(isRight);
    });
  });
  await t.resolves(fc.assert(property));
});
