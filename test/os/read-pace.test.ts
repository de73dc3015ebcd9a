import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { ReadPace } from '../../src/os/read-pace.ts';

const FAST_MS = 0.005;
const READS = 200_000;

/** Reads that take as long as they are told to. */
function paced(cause: 'disk' | 'preemption' | 'page faults' | 'unknown' = 'disk') {
  let nowMs = 1000;
  const switches = { voluntaryContextSwitches: cause === 'unknown' ? 0 : 1, involuntaryContextSwitches: 0 };
  let counts = 0;
  const pace = new ReadPace(
    () => nowMs,
    () => {
      counts++;
      return { ...switches };
    },
  );
  return {
    pace,
    counts: () => counts,
    /** Whether it ran on the main thread; `turn`: and others should have their turn. */
    read(tookMs: number, bytes = 100): boolean | 'turn' {
      const startMs = pace.begin();
      if (startMs === undefined) {
        pace.onOffloaded();
        return false;
      }
      nowMs += tookMs;
      // Other threads sleep while this one is preempted.
      if (tookMs > FAST_MS && (cause === 'disk' || cause === 'preemption'))
        switches.voluntaryContextSwitches++;
      if (tookMs > FAST_MS && cause === 'preemption') switches.involuntaryContextSwitches++;
      return pace.end(startMs, bytes) ? 'turn' : true;
    },
  };
}

/** The shares of the slow reads that blocked, and of all reads that were offloaded. */
function sharesAt(slowShare: number, { read } = paced()) {
  const random = new SeededRandom(1);
  let [slow, blocked, offloaded] = [0, 0, 0];
  for (let i = 0; i < READS; i++) {
    const isSlow = random.next() < slowShare;
    const isOffloaded = read(isSlow ? 1 : FAST_MS) === false;
    if (isSlow) slow++;
    if (isOffloaded) offloaded++;
    else if (isSlow) blocked++;
  }
  return { blocked: blocked / slow, offloaded: offloaded / READS };
}

t.test('few of the reads that miss the page cache block', async (t) => {
  for (const share of [1, 1 / 6, 0.05, 0.01]) {
    const { blocked } = sharesAt(share);
    t.ok(blocked < 0.02, `${(100 * blocked).toFixed(2)} % if ${share.toFixed(2)} of the reads miss`);
  }
});

t.test('reads that are slow for another reason stay on the main thread', async (t) => {
  for (const cause of ['preemption', 'page faults'] as const)
    t.equal(sharesAt(0.01, paced(cause)).offloaded, 0, cause);
});

t.test('on a busy machine, few reads pay for counting the switches', async (t) => {
  const busy = paced('preemption');
  sharesAt(1 / 300, busy);
  t.ok(busy.counts() < 0.1 * READS, `${busy.counts()} counts`);
});

t.test('without counts of context switches, the time decides', async (t) => {
  t.ok(sharesAt(1 / 6, paced('unknown')).blocked < 0.02);
  t.ok(sharesAt(1 / 5000, paced('unknown')).offloaded < 0.01);
});

t.test('reads return to the main thread once the files are cached', async (t) => {
  const { read } = paced();
  for (let i = 0; i < 100_000; i++) read(1);
  for (let i = 0; i < 20_000; i++) read(FAST_MS);
  read(1);
  read(1);
  let offloaded = 0;
  while (read(FAST_MS) === false) offloaded++;
  t.equal(offloaded, 64);
});

t.test('a larger read may take longer', async (t) => {
  const { pace, read } = paced();
  read(0.1);
  read(0.1, 32 * 1024);
  t.notOk(pace.isOffloading);
  read(0.1);
  t.ok(pace.isOffloading);
});

t.test('many synchronous reads yield to the event loop', async (t) => {
  const { pace, read } = paced();
  let reads = 1;
  while (read(FAST_MS) !== 'turn') reads++;
  t.ok(reads >= 99 && reads <= 101, `after ${reads} reads of 5 µs`);
  pace.onTurn();
  t.equal(read(FAST_MS), true);
});
