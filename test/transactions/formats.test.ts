/** Intents, transaction records and the transaction fields of a record survive their encodings. */

import assert from 'node:assert/strict';
import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import { encodeValue, isCollection, type Value } from '../../src/collections/collection.ts';
import { Leaf } from '../../src/collections/tree/leaf.ts';
import { encodeRoot } from '../../src/collections/tree/root.ts';
import { foundByRead, type KeyState, provisionalBytes } from '../../src/ops/key-view.ts';
import { OwnRecord } from '../../src/replication/coordinator/own-record.ts';
import { decodeIntent, encodeIntent, ID_BYTES } from '../../src/transactions/protocol/intent.ts';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  type Writes,
} from '../../src/transactions/protocol/transaction-record.ts';
import {
  copyClientHeader,
  encodeRecord,
  headerOf,
  isClientValueShape,
  isRecordShape,
  receiptsStart,
  recordRoot,
  recordVersion,
  valueStart,
} from '../../src/version/record.ts';
import { SMALL_COLLECTIONS } from '../support/collection-examples.ts';
import { fc } from '../support/fast-check.ts';

const optional = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
const time = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const version = fc
  .tuple(time, fc.integer({ min: 0, max: 2 ** 32 - 1 }))
  .map(([time, node]) => ({ time, node }));
const id = fc.uint8Array({ minLength: ID_BYTES, maxLength: ID_BYTES });
const value = fc.oneof(fc.uint8Array(), fc.constantFrom<Value>(...SMALL_COLLECTIONS));
const state = fc
  .tuple(optional(value), fc.nat(2 ** 31 - 1))
  .map(([value, expiryMs]) => ({ value, expiryMs: value === undefined ? 0 : expiryMs }));

/** `deepEqual` does not see the private fields of a collection. */
function plain<State extends KeyState>({ value, ...rest }: State) {
  return { ...rest, value: value && [...encodeValue(value)], isCollection: isCollection(value) };
}

t.test('an intent', async (t) => {
  await fc.assert(
    fc.property(
      id,
      fc.string({ unit: 'grapheme-ascii' }),
      state,
      version,
      optional(version),
      time,
      (id, coordinator, state, version, mark, time) => {
        const previous = { ...state, version, mark, watermark: state.value === undefined ? time : undefined };
        const decoded = decodeIntent(provisionalBytes(encodeIntent({ id, coordinator, previous })));
        assert.deepEqual(
          { ...decoded, previous: plain(decoded.previous) },
          { id, coordinator, previous: plain(previous) },
        );
      },
    ),
  );
  t.throws(() => decodeIntent(new Uint8Array(30)), { code: 'STORAGE_FAILED' });
});

t.test('a transaction record', async (t) => {
  const writes = fc.array(
    fc.tuple(
      fc.uint8Array({ minLength: 1 }).map((key) => String.fromCharCode(...key)),
      state,
    ),
  );
  await fc.assert(
    fc.property(id, writes, (id, writes) => {
      for (const state of ['pending', 'committed', 'aborted'] as const) {
        const record = { id, state, writes: new Map(state === 'committed' ? writes : []) };
        const decoded = decodeTransactionRecord(provisionalBytes(encodeTransactionRecord(record)));
        const [actual, expected] = [decoded, record].map((each) => ({
          ...each,
          writes: [...(each.writes as Writes)].map(([key, state]) => [key, plain(state)]),
        }));
        assert.deepEqual(actual, expected);
      }
    }),
  );
  for (const tail of [[], [3], [1], [1, 0x80]])
    t.throws(() => decodeTransactionRecord(Uint8Array.of(...new Uint8Array(ID_BYTES), ...tail)), {
      code: 'STORAGE_FAILED',
    });
});

t.test('a paged transaction record ends with its root', async () => {
  const root = encodeRoot(1, [new Leaf(2)]);
  await fc.assert(
    fc.property(id, fc.option(fc.integer({ min: 1 })), (id, round) => {
      const record = { id, state: 'committed', writes: root, ...(round !== null && { round }) } as const;
      const state = encodeTransactionRecord(record);
      assert.deepEqual(decodeTransactionRecord(provisionalBytes(state)), record);
      const fields = { ...state, value: provisionalBytes(state), time: 1, node: 2, tombstone: false };
      assert.deepEqual([...recordRoot(encodeRecord(fields, 0))!], [...root]);
    }),
  );
});

t.test('a record with any optional sections', async () => {
  await fc.assert(
    fc.property(
      state,
      version,
      optional(version),
      optional(version),
      optional(fc.uint8Array()),
      (state, own, mark, keptVersion, receipts) => {
        const record = new OwnRecord();
        record.buildFrom({ ...state, mark, keptVersion }, receipts && wholeOf(receipts));
        record.sealAs(own.time, own.node, 0);
        const bytes = Uint8Array.from(record.bytes.subarray(0, record.length));
        const found = foundByRead(bytes, 0, bytes.length);
        assert.ok(isRecordShape(bytes) && isRecordShape(headerOf(bytes)));
        assert.deepEqual(
          [plain(found).value, isCollection(found.value), found.expiryMs, found.mark, found.version],
          [plain(state).value, isCollection(state.value), state.expiryMs, mark, keptVersion ?? own],
        );
        assert.deepEqual(recordVersion(headerOf(bytes)), own);
        if (receipts !== undefined)
          assert.deepEqual(bytes.subarray(receiptsStart(bytes), valueStart(bytes)), receipts);
        const sent = new Uint8Array(headerOf(bytes).length);
        copyClientHeader(sent, 4, bytes, 0);
        assert.deepEqual(recordVersion(sent), found.version);
        assert.equal(isClientValueShape(sent, 0, sent.length), state.value !== undefined);
      },
    ),
  );
});
