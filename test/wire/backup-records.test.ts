import t from 'tap';
import { ENTRY_BYTES_MAX, EXPIRY_MS_MAX } from '../../src/base/limits.ts';
import { PART_HEADER_BYTES } from '../../src/collections/parts.ts';
import { packRecords, unpackRecords } from '../../src/wire/backup-records.ts';
import { fc } from '../support/fast-check.ts';

const records = fc.array(
  fc.record({
    key: fc.uint8Array({ minLength: 1, maxLength: 300 }),
    expiryMs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: EXPIRY_MS_MAX })),
    value: fc.uint8Array({ maxLength: 300 }),
  }),
);

t.test('the layout is fixed', async (t) => {
  const packed = packRecords([{ key: Uint8Array.of(0x6b), expiryMs: 258, value: Uint8Array.of(1, 2) }]);
  t.equal(Buffer.from(packed).toString('hex'), '00010000000200000000000001026b0102');
});

t.test('the flags of a record are fixed, and other combinations are refused', async (t) => {
  const packed = packRecords([{ key: Uint8Array.of(1), expiryMs: 0, value: Uint8Array.of(2) }]);
  for (let flags = 0; flags < 16; flags++) {
    const bytes = packed.with(2, flags << 4);
    if (flags > 8 || (flags > 0 && flags < 4)) t.throws(() => unpackRecords(bytes), { code: 'BAD_REQUEST' });
    else t.strictSame(packRecords(unpackRecords(bytes)), bytes);
  }
  t.strictSame(unpackRecords(packed.with(2, 0x60))[0]!.part, { isFirst: true, isLast: false });
});

t.test('a part has room for the largest element, but a string may not be that long', async (t) => {
  const record = {
    key: Uint8Array.of(1),
    expiryMs: 0,
    value: new Uint8Array(PART_HEADER_BYTES + ENTRY_BYTES_MAX),
  };
  t.doesNotThrow(() => unpackRecords(packRecords([{ ...record, part: { isFirst: true, isLast: true } }])));
  t.throws(() => unpackRecords(packRecords([record])), { code: 'BAD_REQUEST' });
});

t.test('unpacking reverses packing', async (t) => {
  const text = (list: unknown) => JSON.stringify(list);
  await t.resolves(
    fc.assert(fc.property(records, (list) => text(unpackRecords(packRecords(list))) === text(list))),
  );
});

t.test('refuses an incomplete record, an empty key and an expiry beyond the limit', async (t) => {
  const record = { key: Uint8Array.of(1), expiryMs: 0, value: Uint8Array.of(2) };
  const whole = packRecords([record]);
  const blocks = [
    ...Array.from({ length: whole.length - 1 }, (_, length) => whole.subarray(0, length + 1)),
    packRecords([{ ...record, key: new Uint8Array(0) }]),
    packRecords([{ ...record, expiryMs: EXPIRY_MS_MAX + 1 }]),
  ];
  for (const block of blocks) t.throws(() => unpackRecords(block), { code: 'BAD_REQUEST' });
});
