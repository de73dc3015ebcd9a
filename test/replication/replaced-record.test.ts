/** Whether a delete removed a value, from APPLIED replies as they cross a peer link. */
import t from 'tap';
import { LinkClient, readReply } from '../../src/links/reply-frames.ts';
import { ReplacedRecord } from '../../src/replication/coordinator/replaced-record.ts';
import { Reply } from '../../src/replication/reply.ts';
import type { HybridClock } from '../../src/version/hybrid-clock.ts';
import { withFrame, written } from '../support/wire.ts';

const CLOCK = { current: () => 1 } as HybridClock;
const value = (time: number, node = 0) => new Reply().applied(true, time, node);
const tombstone = (time: number, node = 0) => new Reply().applied(false, time, node);

function frameOf(reply: Reply): Uint8Array {
  return written((outbox) => new LinkClient(outbox, CLOCK).onReply(1, reply));
}

function existed(replies: readonly Reply[]): boolean {
  const replaced = new ReplacedRecord();
  for (const sent of replies) {
    const received = new Reply();
    withFrame(frameOf(sent), (frame) => readReply(frame, received));
    replaced.onApplied(received);
  }
  return replaced.existed;
}

const CASES: Record<string, readonly [Reply[], boolean]> = {
  'a tombstone above a value': [[value(5), tombstone(6)], false],
  'a value above a tombstone': [[tombstone(5), value(6)], true],
  'a tombstone that differs from the value only in its node': [[value(5, 2), tombstone(5, 3)], false],
  'a value and no record': [[value(5), tombstone(0)], true],
  'no record at all': [[tombstone(0), tombstone(0)], false],
  'a tombstone and a value without a version': [[tombstone(6), value(0)], true],
};

for (const [name, [replies, expected]] of Object.entries(CASES))
  t.test(`${name}: existed is ${expected}, in either order`, async (t) => {
    t.strictSame([existed(replies), existed([...replies].reverse())], [expected, expected]);
  });
