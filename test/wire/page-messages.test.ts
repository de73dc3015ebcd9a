/** The codec of REPLICA_PAGES. */
import assert from 'node:assert/strict';
import t from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { readReplicaPages, writeReplicaPages } from '../../src/wire/page-messages.ts';
import { fc } from '../support/fast-check.ts';
import { FrameLog, rawFrame, withFrame, written } from '../support/wire.ts';

const page = fc.record({
  name: fc.uint8Array({ minLength: 12, maxLength: 12 }).map((name) => latin1(name)),
  bytes: fc
    .constantFrom(1, 2048, 131_056, 300_000)
    .map((length) => new Uint8Array(length).fill(length % 251)),
});

t.test('pages arrive in order, in bounded frames, and a truncated frame is malformed', async (t) => {
  const property = fc.property(fc.array(page, { maxLength: 5 }), (pages) => {
    const log = new FrameLog();
    new FrameDecoder(log).push(
      written((outbox) => writeReplicaPages(outbox, { key: () => Uint8Array.of(7) }, pages)),
    );
    const read = log.frames.flatMap((frame) => {
      const own = withFrame(rawFrame(frame), readReplicaPages)!;
      assert.ok(frame.body.length <= 256 * 1024 || own.length === 1);
      for (const end of [15, -1])
        assert.equal(
          withFrame(rawFrame({ ...frame, body: frame.body.subarray(0, end) }), readReplicaPages),
          undefined,
        );
      return own;
    });
    assert.deepEqual(
      read,
      pages.map((each) => ({ ...each })),
    );
  });
  await t.resolves(fc.assert(property, { numRuns: 30 }));
});
