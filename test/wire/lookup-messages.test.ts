import assert from 'node:assert/strict';
import t from 'tap';
import { viewOf } from '../../src/base/bytes.ts';
import { COMPARED_MAX, NO_WATERMARK, SHORT_KEY_BYTES } from '../../src/wire/comparison-messages.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import {
  AnswerList,
  AnswerWriter,
  INCONCLUSIVE,
  KeyList,
  LOOKED_UP_BYTES_MAX,
  NO_RECORD,
  NOT_IN_MEMORY,
  readLookedUp,
  readReplicaLookup,
  WANTS_RECORD,
  WANTS_WATERMARK,
  writeReplicaLookup,
} from '../../src/wire/lookup-messages.ts';
import { fc } from '../support/fast-check.ts';
import { written } from '../support/wire.ts';

const RUNS = { numRuns: 30 };

function decoded(bytes: Uint8Array, onFrame: (frame: Frame) => void): void {
  const decoder = new FrameDecoder({ onFrame, onRefused: () => assert.fail('the frame was refused') });
  decoder.push(bytes);
}

t.test('a lookup keeps its keys, and is malformed without its last byte', async (t) => {
  const entry = fc.tuple(
    fc.uint8Array({ minLength: 1, maxLength: SHORT_KEY_BYTES }),
    fc.nat(2 ** 32 - 1),
    fc.nat(WANTS_RECORD | WANTS_WATERMARK),
  );
  const property = fc.property(
    fc.array(entry, { minLength: 1, maxLength: COMPARED_MAX, size: 'max' }),
    (entries) => {
      const reads = entries.map(([bytes, hash]) => ({
        key: { bytes, start: 0, length: bytes.length, hashHi: hash, hashLo: hash },
      }));
      const wants = Uint8Array.from(entries, ([, , bits]) => bits);
      decoded(
        written((outbox) => writeReplicaLookup(outbox, 1, 2, 3, reads, wants)),
        (frame) => {
          const list = new KeyList();
          assert.equal(readReplicaLookup(frame, list), 3);
          const found = Array.from({ length: list.count }, (_, i) => [
            Uint8Array.from(frame.bytes.subarray(list.starts[i], list.starts[i]! + list.lengths[i]!)),
            list.hashLo[i]! >>> 0,
            list.wants[i],
          ]);
          assert.deepEqual(found, entries);
          frame.bodyLength--;
          assert.equal(readReplicaLookup(frame, list), -1);
        },
      );
    },
  );
  await t.resolves(fc.assert(property, RUNS));
});

t.test('a reply keeps its answers and watermarks, and fits only their number', async (t) => {
  const writer = new AnswerWriter();
  const answer = fc.oneof(
    fc.constantFrom(NO_RECORD, NOT_IN_MEMORY, INCONCLUSIVE),
    fc.constantFrom(17, 100, LOOKED_UP_BYTES_MAX).map((length) => new Uint8Array(length).fill(length)),
  );
  const property = fc.property(
    fc.array(answer, { minLength: 1, maxLength: COMPARED_MAX - 1, size: 'max' }),
    fc.array(fc.maxSafeNat(), { maxLength: COMPARED_MAX }),
    (answers, watermarks) => {
      for (const [i, each] of answers.entries()) {
        if (i < watermarks.length) writer.addWatermark(watermarks[i]!);
        if (typeof each === 'number') writer.addCode(each);
        else writer.addRecord(viewOf(each), 0, each.length);
      }
      decoded(
        written((outbox) => writer.writeTo(outbox, 1, 2)),
        (frame) => {
          const list = new AnswerList();
          const { starts, lengths } = list;
          assert.ok(readLookedUp(frame, answers.length, list));
          const found = answers.map((each, i) =>
            typeof each === 'number'
              ? lengths[i]
              : Uint8Array.from(frame.bytes.subarray(starts[i], starts[i]! + lengths[i]!)),
          );
          assert.deepEqual(found, answers);
          for (const i of answers.keys()) assert.equal(list.watermarks[i], watermarks[i] ?? NO_WATERMARK);
          for (const count of [answers.length - 1, answers.length + 1])
            assert.ok(!readLookedUp(frame, count, list));
        },
      );
    },
  );
  await t.resolves(fc.assert(property, RUNS));
});
