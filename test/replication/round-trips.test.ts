/** Round-trip estimates follow the network, and not pauses or queues. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { RoundTripEstimate } from '../../src/links/round-trip-estimate.ts';
import { RoundTrips } from '../../src/replication/round-trips.ts';

function sample(estimate: RoundTripEstimate, samples: readonly number[], isQueueing = false): number {
  for (const ms of samples) {
    estimate.onPing();
    estimate.onPong(ms, isQueueing);
  }
  return estimate.ms;
}

t.test('the estimate rises only for a lasting delay without a queue', async (t) => {
  const estimate = new RoundTripEstimate();
  t.equal(sample(estimate, [400]), 400);
  t.ok(estimate.needsConfirmation);
  t.equal(sample(estimate, [80, 1900, 95]), 80);
  t.notOk(estimate.needsConfirmation);
  t.equal(sample(estimate, Array(100).fill(300), true), 80);
  t.equal(sample(estimate, Array(15).fill(300)), 300);
});

t.test('a late or unrequested PONG is no sample', async (t) => {
  const estimate = new RoundTripEstimate();
  estimate.onPong(1, false);
  estimate.onPing();
  estimate.onPing();
  estimate.onPong(2, false);
  estimate.onPong(150, false);
  t.equal(estimate.ms, 150);
});

t.test('waits follow the farthest link, from their floor up to a bound', async (t) => {
  const roundTrips = new RoundTrips();
  const [near, far] = [{}, {}];
  const waits = () => [roundTrips.waitMs(20, 4), roundTrips.requestTimeoutMs];
  roundTrips.set(near, 9);
  t.strictSame(waits(), [20, 2000]);
  roundTrips.set(far, 300);
  roundTrips.set(near, 40);
  t.strictSame(waits(), [1200, 9000]);
  roundTrips.set(far, 60_000);
  t.strictSame(waits(), [2000, REQUEST_TIMEOUT_MS_MAX]);
  roundTrips.delete(far);
  t.strictSame(waits(), [160, 2000]);
});
