/** Replica response times, sampled one request at a time. */
import t from 'tap';
import { isBetterToAsk } from '../../src/replication/coordinator/latency.ts';
import type { ReplicaPeer } from '../../src/replication/peer.ts';
import { ReplyTimes } from '../../src/replication/reply-times.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

t.test('only the reply to the sampled request is timed', async (t) => {
  const clock = new VirtualClock();
  const replies = new ReplyTimes(clock);
  replies.onSent(1);
  clock.advance(5);
  replies.onSent(2);
  replies.onReply(2);
  t.equal(replies.times.count, 0);
  clock.advance(5);
  replies.onReply(1);
  replies.onReply(1);
  t.strictSame([replies.times.count, replies.times.sumMs], [1, 10]);
  replies.onSent(0);
  replies.onReply(0);
  t.equal(replies.times.count, 1, 'what has no id has no reply');
});

t.test('a replica that sends heartbeats but answers nothing is stalled', async (t) => {
  const clock = new VirtualClock();
  const replies = new ReplyTimes(clock);
  replies.onSent(1);
  replies.onSent(2);
  clock.advance(300);
  replies.onFrame();
  t.equal(replies.isStalled, true);
  replies.onReply(2);
  t.equal(replies.isStalled, false, 'any reply ends it');
  replies.onRequest();
  clock.advance(10_001);
  replies.onFrame();
  t.equal(replies.isStalled, false, 'a request without a reply is forgotten');
});

t.test('a missing reply does not block further samples', async (t) => {
  const clock = new VirtualClock();
  const replies = new ReplyTimes(clock);
  replies.onSent(1);
  replies.onLost();
  replies.onSent(2);
  clock.advance(1);
  replies.onReply(2);
  t.equal(replies.times.count, 1);
  replies.onSent(3);
  for (let id = 4; id <= 100_003; id++) replies.onSent(id);
  replies.onReply(100_003);
  t.equal(replies.times.count, 2);
});

t.test('a read explores a replica with a high latency, unless it is stalled or lags', async (t) => {
  const clock = new VirtualClock();
  const peerWith = (latencyMs: number) =>
    ({ latencyMs, roundTripMs: 0, replyTimes: new ReplyTimes(clock) }) as ReplicaPeer;
  const [fast, idle, stalled, lagging] = [peerWith(1), peerWith(100), peerWith(100), peerWith(100)];
  stalled.replyTimes.onSent(1);
  lagging.replyTimes.lag.onReported(0);
  clock.advance(300);
  t.strictSame(
    [idle, stalled, lagging].map((peer) => isBetterToAsk(peer, fast, true)),
    [true, false, false],
  );
});

t.test(
  'a read avoids a replica that lags, although the last reads of the other were slower still',
  async (t) => {
    const clock = new VirtualClock();
    const [lagging, healed] = [143, 249].map(
      (latencyMs) => ({ latencyMs, roundTripMs: 0, replyTimes: new ReplyTimes(clock) }) as ReplicaPeer,
    ) as [ReplicaPeer, ReplicaPeer];
    lagging.replyTimes.lag.onReported(0);
    for (const isExploring of [false, true]) {
      t.equal(isBetterToAsk(healed, lagging, isExploring), true);
      t.equal(isBetterToAsk(lagging, healed, isExploring), false);
    }
  },
);

t.test('a read prefers a replica that lags to one that has stopped replying', async (t) => {
  const clock = new VirtualClock();
  const [lagging, frozen] = [10, 1].map(
    (latencyMs) => ({ latencyMs, roundTripMs: 0, replyTimes: new ReplyTimes(clock) }) as ReplicaPeer,
  ) as [ReplicaPeer, ReplicaPeer];
  const order = () => [isBetterToAsk(lagging, frozen, false), isBetterToAsk(frozen, lagging, false)];
  lagging.replyTimes.lag.onReported(0);
  frozen.replyTimes.onRequest();
  await clock.advanceAsync(79);
  t.strictSame(order(), [false, true], 'within the hedge delay of the lagging one');
  await clock.advanceAsync(1);
  t.strictSame(order(), [true, false]);
  frozen.replyTimes.onAnswer();
  t.strictSame(order(), [false, true], 'after a reply');
});
