/** The kill measurement, on virtual time, against a store that stalls for a known time. */
import t from 'tap';
import { Payload } from '../../bench/load/payload.ts';
import { Workload } from '../../bench/load/workload.ts';
import { type KillResult, measureKill } from '../../bench/suites/compare/kill-timeline.ts';
import { indefinite } from '../../src/base/errors.ts';
import { pause } from '../../src/ports/pause.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

/** 100 writes per second for 3 s, of which 2 s follow the kill. A write takes 2 ms, except during the outage. */
async function killFor(outageMs: number, during: 'stall' | 'fail'): Promise<KillResult> {
  const clock = new VirtualClock();
  let recoveryMs = 0;
  const client = {
    getBuffer: async () => null,
    async set() {
      const remainingMs = Math.max(0, recoveryMs - clock.monotonicMs());
      if (remainingMs > 0 && during === 'fail') throw indefinite('CONNECTION_LOST', 'down');
      await pause(clock, remainingMs + 2);
    },
  };
  const result = measureKill({
    name: 'victim',
    clock,
    client,
    source: new Workload({ workload: 'set', keys: 10, seed: 1 }),
    payload: new Payload(8, 1),
    rate: 100,
    durationS: 3,
    async kill() {
      recoveryMs = clock.monotonicMs() + outageMs;
    },
  });
  await clock.advanceAsync(5000);
  return result;
}

const isNear = (value: number, expected: number) => Math.abs(value - expected) <= 12;

t.test('without an outage the longest gap is the spacing of the operations', async (t) => {
  const { longestGapMs, timeline, operations } = await killFor(0, 'stall');
  t.equal(longestGapMs, 10);
  t.ok(Math.abs(operations - 300) <= 1, 'the warm-up is not counted');
  t.ok(timeline.every(({ maxLatencyUs, errors }) => maxLatencyUs === 2000 && errors === 0));
});

t.test('a stall shows as the gap, and as latency where the delayed operations started', async (t) => {
  const { longestGapMs, timeline } = await killFor(700, 'stall');
  const latencyMsAt = (ms: number) => timeline.find(({ startMs }) => startMs === ms)!.maxLatencyUs! / 1000;
  t.ok(isNear(longestGapMs, 700), `${longestGapMs}`);
  t.equal(latencyMsAt(-100), 2);
  t.ok(isNear(latencyMsAt(200), 500), `${latencyMsAt(200)}`);
  t.equal(latencyMsAt(750), 2);
});

t.test('errors do not end a gap, so a store that never recovers is silent to the end', async (t) => {
  const { longestGapMs, timeline, inDoubt } = await killFor(60_000, 'fail');
  t.ok(isNear(longestGapMs, 2000), `${longestGapMs}`);
  t.ok(Math.abs(inDoubt - 200) <= 1, `${inDoubt}`);
  t.strictSame(
    timeline.find(({ startMs }) => startMs === 1000),
    { startMs: 1000, maxLatencyUs: null, errors: 5 },
  );
});
