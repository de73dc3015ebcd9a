/** A coordinator that missed a flag of UNSURE would count the reply towards a majority. */
import t from 'tap';
import { LinkClient, readReply } from '../../src/links/reply-frames.js';
import { Reply } from '../../src/replication/reply.js';
import type { HybridClock } from '../../src/version/hybrid-clock.js';
import { withFrame, written } from '../support/wire.js';

t.test('both flags of UNSURE cross a link, into a reused reply', async (t) => {
  const clock = { current: () => 1 } as HybridClock;
  const fields = { watermarks: true, replacedVersions: true };
  const received = new Reply();
  for (const isNonVoting of [true, false])
    for (const isPassed of [true, false]) {
      const sent = new Reply().unsure(isNonVoting).passed(isPassed);
      const bytes = written((outbox) => new LinkClient(outbox, clock, fields).onReply(1, sent));
      t.ok(withFrame(bytes, (frame) => readReply(frame, received)));
      t.hasStrict(received, { kind: 'unsure', isNonVoting, isPassed });
    }
});
