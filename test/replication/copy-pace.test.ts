import t from 'tap';
import { CopyPace } from '../../src/replication/moving/copy-pace.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

/** Copies slots of so many bytes, one in every 100 ms. */
function copy(clock: VirtualClock, pace: CopyPace, slots: number, bytes: number): void {
  for (let i = 0; i < slots; i++) {
    pace.begin();
    clock.advance(100);
    pace.add(1, bytes);
  }
}

t.test('the remaining bytes are estimated from the first slot on, and the time after a second', async (t) => {
  const clock = new VirtualClock();
  const pace = new CopyPace(clock);
  const nothing = { bytesCopied: 0, bytesLeft: null, bytesPerSecond: 0, etaMs: null };
  t.strictSame(pace.view(100), nothing, 'no estimate yet');
  t.strictSame(pace.view(0), { ...nothing, bytesLeft: 0, etaMs: 0 });
  copy(clock, pace, 1, 2000);
  t.matchStrict(pace.view(99), { bytesCopied: 2000, bytesLeft: 198_000, etaMs: null });
  for (const slots of [9, 20, 300]) {
    copy(clock, pace, slots, 2000);
    const { bytesPerSecond, etaMs } = pace.view(50);
    t.ok(Math.abs(bytesPerSecond / 20_000 - 1) < 0.02, `${bytesPerSecond} B/s after ${slots} more`);
    t.ok(Math.abs(etaMs! / 5000 - 1) < 0.02, `${etaMs} ms left`);
  }
});

t.test('the estimate follows a change of rate, and excludes pauses', async (t) => {
  const clock = new VirtualClock();
  const pace = new CopyPace(clock);
  copy(clock, pace, 300, 2000);
  copy(clock, pace, 300, 200);
  const { bytesPerSecond } = pace.view(1);
  t.ok(bytesPerSecond < 4000, `${bytesPerSecond} B/s when it has gone a tenth as fast for half a minute`);
  clock.advance(600_000);
  t.matchStrict(pace.view(1), { bytesPerSecond: 0, etaMs: null }, 'it rests');
  copy(clock, pace, 10, 200);
  t.ok(pace.view(1).bytesPerSecond > 1900, 'the rest does not count when it goes on');
});

t.test('the first batch, whose one slot takes as long as hundreds, gives no estimate', async (t) => {
  const clock = new VirtualClock();
  const pace = new CopyPace(clock);
  const batch = (slots: number) => {
    pace.begin();
    clock.advance(1000);
    const before = pace.view(3000).etaMs;
    pace.add(slots, slots * 10_000);
    return before;
  };
  t.strictSame([batch(1), batch(256)], [null, null]);
  t.ok(batch(256)! < 40_000, 'for a copy of 12 s');
});

t.test('a new move resets the progress, and keeps the size estimate', async (t) => {
  const clock = new VirtualClock();
  const pace = new CopyPace(clock);
  copy(clock, pace, 10, 500);
  pace.add(0, 70);
  pace.reset();
  t.matchStrict(pace.view(10), { bytesCopied: 0, bytesLeft: 5000 });
  t.strictSame(pace.total, { slots: 10, bytes: 5070 });
});
