/** The daily reading of all records, over a store that is slow when the test says so. */
import t from 'tap';
import { RecordScrub, type RecordScrubOptions } from '../../src/replication/recovery/record-scrub.js';
import { VirtualClock } from '../support/virtual-clock.js';

const HOUR_MS = 3_600_000;

t.test('a machine that stood still for hours does not rest for days', async (t) => {
  const clock = new VirtualClock();
  let standstillMs = 0;
  const reads = { count: 0 };
  const iterator = {
    next: async () => {
      reads.count++;
      if (reads.count === 10) standstillMs = 8 * HOUR_MS;
      return [];
    },
    close: async () => {},
  };
  const options = {
    clock: {
      wallMs: () => clock.wallMs() + standstillMs,
      monotonicMs: () => clock.monotonicMs() + standstillMs,
      setTimer: clock.setTimer.bind(clock),
      clearTimer: clock.clearTimer.bind(clock),
      defer: clock.defer.bind(clock),
    },
    store: { iterate: () => iterator },
    committer: { isFailed: false },
    audit: { compare: async () => 0 },
  } as unknown as RecordScrubOptions;
  const scrub = new RecordScrub(options);
  scrub.onTick(HOUR_MS);
  await clock.advanceAsync(HOUR_MS);
  t.ok(reads.count > 4000, `${reads.count} of 4096 slots are read an hour later`);
  await scrub.stop();
});
