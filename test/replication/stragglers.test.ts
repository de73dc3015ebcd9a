/** How long a request to several members waits, on a virtual clock. */
import t from 'tap';
import { pause } from '../../src/ports/pause.ts';
import { RoundTrips } from '../../src/replication/round-trips.ts';
import { Stragglers } from '../../src/replication/stragglers.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

t.test('the wait for the other members starts once there are enough replies', async (t) => {
  // The members reply after these times. `!` marks a stalled one.
  for (const [replies, needed, roundTripMs, expectedMs] of [
    ['', 0, 0, 0],
    ['1 2 50', 2, 0, 50],
    ['1 2 900', 2, 0, 102],
    ['1 400 900', 2, 0, 500],
    ['1 2 900', 3, 0, 900],
    ['1 2 900!', 2, 0, 2],
    ['1 400! 900!', 2, 0, 400],
    ['1 2 30 900!', 2, 0, 30],
    ['1 2 900', 2, 150, 302],
    ['1 900', undefined, 0, 101],
    ['900', undefined, 0, 900],
  ] as const) {
    const [clock, roundTrips] = [new VirtualClock(), new RoundTrips()];
    roundTrips.set({}, roundTripMs);
    const members = (replies.match(/\S+/g) ?? []).map((text) => ({
      ms: Number.parseInt(text, 10),
      replyTimes: { isStalled: text.endsWith('!') },
    }));
    const startMs = clock.monotonicMs();
    let count = 0;
    const elapsedMs = new Stragglers(clock, roundTrips)
      .askAll(
        members,
        ({ ms }) => pause(clock, ms).then(() => count++),
        needed === undefined ? undefined : () => count >= needed,
      )
      .then(() => clock.monotonicMs() - startMs);
    await clock.advanceAsync(1000);
    t.equal(await elapsedMs, expectedMs, `${needed ?? 'half'} of [${replies}]`);
  }
});
