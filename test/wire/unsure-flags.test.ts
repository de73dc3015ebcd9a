/** A coordinator that missed a flag of UNSURE would count the reply towards a majority, and one that missed a fence would pass it. */
import t from 'tap';
import { LinkClient, readReply } from '../../src/links/reply-frames.ts';
import { Reply } from '../../src/replication/reply.ts';
import type { HybridClock } from '../../src/version/hybrid-clock.ts';
import { withFrame, written } from '../support/wire.ts';

t.test('both flags of UNSURE cross a link, into a reused reply', async (t) => {
  const clock = { current: () => 1 } as HybridClock;
  const received = new Reply();
  for (const isNonVoting of [true, false])
    for (const isPassed of [true, false]) {
      const sent = new Reply().unsure(isNonVoting).passed(isPassed);
      const bytes = written((outbox) => new LinkClient(outbox, clock).onReply(1, sent));
      t.ok(withFrame(bytes, (frame) => readReply(frame, received)));
      t.hasStrict(received, { kind: 'unsure', isNonVoting, isPassed });
    }
});

t.test('the fence of a promise crosses a link beside a watermark', async (t) => {
  const clock = { current: () => 1 } as HybridClock;
  const received = new Reply();
  for (const watermark of [7, 0]) {
    const sent = new Reply().named('version', 5, 6).withWatermark(watermark).withFence(9);
    const bytes = written((outbox) => new LinkClient(outbox, clock).onReply(1, sent));
    t.ok(withFrame(bytes, (frame) => readReply(frame, received)));
    t.hasStrict(received, { kind: 'version', time: 5, node: 6, watermark, fence: 9 });
  }
});
