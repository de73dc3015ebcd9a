import t from 'tap';
import { DiskPace } from '../../src/os/disk-pace.ts';

/** A disk whose writes take as long as they are told to. */
function paced() {
  let nowMs = 1000;
  const pace = new DiskPace(() => nowMs);
  return {
    pace,
    /** Whether it was done at once. */
    write(tookMs: number): boolean {
      const begunMs = pace.begin();
      if (begunMs === undefined) return false;
      nowMs += tookMs;
      pace.end(begunMs);
      return true;
    },
    pass: (ms: number) => (nowMs += ms),
  };
}

t.test('no write is synchronous during an fsync', async (t) => {
  const { pace, write } = paced();
  t.ok(write(0.01));
  pace.onSyncBegin();
  pace.onSyncBegin();
  pace.onSyncEnd();
  t.notOk(write(0.01));
  pace.onSyncEnd();
  t.ok(write(0.01));
});

t.test('a disk that is always behind holds up the main thread once a minute', async (t) => {
  const { write, pass } = paced();
  let slow = 0;
  for (let ms = 0; ms < 3_600_000; ms += 10) {
    if (write(50)) slow++;
    pass(10);
  }
  t.ok(slow > 55 && slow < 75, `${slow} in an hour`);
  pass(120_000);
  t.ok(write(50));
  pass(300);
  t.ok(write(0.01), 'after a good while it is trusted again after a quarter of a second');
});
