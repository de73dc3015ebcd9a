import t from 'tap';
import { ReadPace } from '../../src/os/read-pace.js';

/** Reads that take as long as they are told to. */
function paced() {
  let nowMs = 1000;
  const pace = new ReadPace(() => nowMs);
  return {
    pace,
    /** Whether it was done at once; `turn`: and others should have their turn. */
    read(tookMs: number): boolean | 'turn' {
      const begunMs = pace.begin();
      if (begunMs === undefined) return false;
      nowMs += tookMs;
      return pace.end(begunMs) ? 'turn' : true;
    },
  };
}

t.test('uncached reads use the thread pool, except one in a thousand', async (t) => {
  const { read } = paced();
  let slow = 0;
  for (let i = 0; i < 100_000; i++) if (read(0.1) !== false) slow++;
  t.ok(slow > 90 && slow < 120, `${slow} in 100,000`);
  let late = 0;
  while (read(0.005) === false) late++;
  t.ok(late <= 1024, 'it is found out soon that all is in memory again');
  t.not(read(0.005), false);
});

t.test('one slow read sends only the next to the thread pool', async (t) => {
  const { read } = paced();
  t.strictSame([read(0.005), read(4), read(0.005), read(0.005) !== false], [true, 'turn', false, true]);
});

t.test('after many fast reads, only a second slow read uses the thread pool', async (t) => {
  const { pace, read } = paced();
  for (let i = 0; i < 64; i++) read(0.005);
  read(4);
  t.notOk(pace.isOffloading);
  read(0.005);
  read(4);
  t.ok(pace.isOffloading);
});

t.test('many synchronous reads yield to the event loop', async (t) => {
  const { pace, read } = paced();
  let reads = 1;
  while (read(0.005) !== 'turn') reads++;
  t.ok(reads >= 99 && reads <= 101, `after ${reads} reads of 5 µs`);
  pace.onTurn();
  t.equal(read(0.005), true);
});
