/** A damaged payload with a correct checksum is refused, or gives a valid value. Either way, its work is bounded. */
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import { isCollection } from '../../src/collections/collection.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { crc64 } from '../../src/rdb/crc64.ts';
import { decodePayload, encodePayload } from '../../src/rdb/payload.ts';
import { fc } from '../support/fast-check.ts';
import { inLong } from '../support/long.ts';
import { RECORDED_PAYLOADS } from './recorded-payloads.ts';

const NOW_MS = 1_800_000_000_000;
const ALLOWANCE = {
  kind: 'whole',
  stepsMax: 1_000_000,
  batchSteps: 0,
  error: new KvError('INTERNAL', 'too much work', { definite: true }),
} as const;

/** Adds the checksum. */
function sealed(bytes: Uint8Array): Buffer {
  const payload = Buffer.concat([bytes], bytes.length + 8);
  payload.writeBigUInt64LE(crc64(bytes), bytes.length);
  return payload;
}

const decode = (payload: Uint8Array) =>
  new WorkMeter(ALLOWANCE).measure(() => decodePayload(payload, NOW_MS));

t.test('mutated payloads of real servers', async (t) => {
  const byte = fc.oneof(
    fc.nat(255),
    fc.constantFrom(0, 1, 2, 0x7f, 0x80, 0x81, 0xc3, 0xf0, 0xf4, 0xfd, 0xff),
  );
  const edit = fc.record({
    at: fc.nat(9999),
    removed: fc.constantFrom(0, 1, 1, 1, 2, 8),
    added: fc.array(byte, { maxLength: 8 }),
    keepsSize: fc.boolean(),
  });
  const outcomes = { refused: 0, accepted: 0 };
  fc.assert(
    fc.property(
      fc.constantFrom(...RECORDED_PAYLOADS),
      fc.array(edit, { minLength: 1, maxLength: 2 }),
      ({ payload }, edits) => {
        const body = [...payload.subarray(0, -10)];
        for (const { at, removed, added, keepsSize } of edits)
          body.splice(
            at % (body.length + 1),
            keepsSize ? 1 : removed,
            ...(keepsSize ? added.slice(0, 1) : added),
          );
        const mutated = sealed(Buffer.from([...body, ...payload.subarray(-10, -8)]));
        let value: ReturnType<typeof decode>;
        try {
          value = decode(mutated);
        } catch (error) {
          if (!(error instanceof KvError) || error.code === 'INTERNAL') throw error;
          outcomes.refused++;
          return true;
        }
        outcomes.accepted++;
        if (value === undefined) return true;
        if (isCollection(value)) parseCollection(value.encode());
        const dumped = encodePayload(value);
        return Buffer.compare(dumped, encodePayload(decode(dumped)!)) === 0;
      },
    ),
    { numRuns: inLong(200_000, 5000) },
  );
  t.ok(outcomes.refused > 500 && outcomes.accepted > 100, JSON.stringify(outcomes));
});

t.test('invalid contents are refused', async (t) => {
  for (const [what, hex, message] of [
    ['a duplicate member', '02 02 0161 0161', /repeats/],
    ['a duplicate that is encoded as an integer', '02 02 0131 c001', /repeats/],
    ['a duplicate field', '04 02 0161 0131 0161 0132', /repeats/],
    ['a member with two scores', '03 02 0161 0131 0161 0132', /repeats/],
    ['NaN as text', '03 01 0161 fd', /score/],
    ['NaN as a double', '05 01 0161 000000000000f87f', /score/],
    ['an empty list', '01 00', /empty/],
    ['a count beyond the bytes', '01 80ffffffff 0161', /Bad data/],
    ['bytes after the value', '00 0161 00', /Bad data/],
    ['a string that claims to expand to 4 GiB', '00 c3 02 80ffffffff 0061', /impossible length/],
    ["a module's value", '07 81 45e25238df912c00 00', /module/],
  ] as const)
    t.throws(() => decode(sealed(Buffer.from(`${hex}0c00`.replaceAll(' ', ''), 'hex'))), message, what);
});

t.test('a wrong or missing checksum is refused', async (t) => {
  for (const payload of [Buffer.from(RECORDED_PAYLOADS[0]!.payload).fill(0xee, 3, 4), Buffer.alloc(9)])
    t.throws(() => decode(payload), /checksum are wrong/);
});
