/** The rules of receipts, one batch at a time on a single record. */

import assert from 'node:assert/strict';
import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import { definite } from '../../src/base/errors.ts';
import { encodeValue } from '../../src/collections/collection.ts';
import { foundIn, requireString } from '../../src/ops/key-view.ts';
import { AtomicBatch, VoidRun } from '../../src/replication/atomic/batch.ts';
import type { AtomicOperation } from '../../src/replication/atomic/operation.ts';
import {
  decodeReceipts,
  encodeReceipts,
  RECEIPTS_BYTES_MAX,
} from '../../src/replication/atomic/receipts/receipt-codec.ts';
import { ReceiptTable } from '../../src/replication/atomic/receipts/receipt-table.ts';
import { OwnRecord } from '../../src/replication/coordinator/own-record.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { Ticket, WorkBudget } from '../../src/scheduling/work-budget.ts';
import { receiptsStart, valueStart } from '../../src/version/record.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import type { RequestId } from '../../src/wire/request-id.ts';
import { fc } from '../support/fast-check.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const TEXT = {
  encode: (text: string) => new TextEncoder().encode(text),
  decode: (bytes?: Uint8Array) => new TextDecoder().decode(bytes),
};

type Kind = 'count' | 'nothing' | 'fail' | 'large' | 'delete';
type Attempt = Partial<RequestId> & { readonly kind?: Kind; readonly hasId?: false };

/** One key, with the atomic step taken as given. */
class Register {
  record = new OwnRecord();
  version = NO_VERSION;
  watermark = 0;
  nowMs = 1_000_000;

  get value(): string {
    return TEXT.decode(requireString(foundIn(this.record, this.version)).value);
  }

  get receiptsBytes(): number {
    return valueStart(this.record.bytes) - receiptsStart(this.record.bytes);
  }

  /** A plain write. */
  overwrite(value: string | undefined, time: number): void {
    this.record.build(value === undefined ? undefined : TEXT.encode(value), 0, value?.length ?? 0, 0);
    this.version = { time, node: 2 };
  }

  /** Runs the attempts as one batch, and returns their replies. */
  run(...attempts: readonly Attempt[]): string[] {
    const replies: string[] = [];
    const batch = new AtomicBatch(
      attempts.map((each) => ({ operation: operationOf(each, replies), deadlineMs: 1 })),
      {
        work: new WorkBudget(new VirtualClock()),
        ticket: new Ticket('write'),
        onPostponed() {},
        extend: () => false,
        onResize() {},
        onIntent() {},
        onEnd() {},
      },
    );
    const next = { time: Math.max(this.version.time + 1, batch.highestStamp()), node: 2 };
    const receipts = ReceiptTable.of(this.record, this.version, this.watermark);
    const state = batch.run({
      found: foundIn(this.record, this.version),
      base: this.version,
      receipts,
      next,
      nowMs: this.nowMs,
      pages: { bind: (each) => each },
    });
    if (state !== undefined && !(state instanceof VoidRun)) {
      receipts.evict(this.nowMs);
      this.record = new OwnRecord();
      this.record.buildFrom(state, receipts.encode());
      this.version = next;
    }
    batch.succeed(this.version, false);
    return replies;
  }
}

function operationOf({ kind = 'count', hasId, ...id }: Attempt, replies: string[]): AtomicOperation {
  const sequence = id.sequence ?? 1;
  let answer = '';
  return {
    terms: NODE_TERMS,
    request:
      hasId === false
        ? undefined
        : { client: 1, sequence, acknowledged: 1, stamp: 100, isRetry: false, ...id },
    apply({ value }) {
      if (kind === 'fail') throw definite('BAD_REQUEST', 'not an integer');
      answer =
        kind === 'nothing' ? 'unchanged' : String(Number(TEXT.decode(value && encodeValue(value))) + 1);
      if (kind === 'nothing') return undefined;
      return { value: kind === 'delete' ? undefined : TEXT.encode(answer), expiryMs: 0 };
    },
    replyBytes: () => (kind === 'large' ? undefined : TEXT.encode(answer)),
    onDone: () => replies.push(answer),
    onDuplicate: (bytes, { time }) => replies.push(`receipt: ${TEXT.decode(bytes)} at ${time}`),
    onRefused: () => replies.push('refused'),
    onError: (code, message) => replies.push(`${code}: ${message}`),
  };
}

const RETRY = { isRetry: true };
const OTHER = { client: 2, stamp: 200 };

for (const [title, batches, expected, value] of [
  ['a retry gets the original reply and version', [[{}], [OTHER], [RETRY]], 'receipt: 1 at 100', '2'],
  ['a delayed first attempt finds the retry', [[RETRY], [{}]], 'receipt: 1 at 100', '1'],
  ['two attempts in one batch run once', [[{}, RETRY]], 'receipt: 1 at 100', '1'],
  [
    'an operation without an id keeps the receipts',
    [[{}], [{ hasId: false }], [RETRY]],
    'receipt: 1 at 100',
    '2',
  ],
  ['an operation without an id keeps the horizons', [[OTHER], [{ hasId: false }], [RETRY]], '3', '3'],
  ['a tombstone keeps the receipts', [[{ kind: 'delete' }], [RETRY]], 'receipt: 1 at 100', ''],
  [
    'a retry that changes nothing is recorded',
    [[{ ...RETRY, kind: 'nothing' }], [{}]],
    'receipt: unchanged at 100',
    '',
  ],
  ['a retry that fails is recorded', [[{ ...RETRY, kind: 'fail' }], [{}]], 'BAD_REQUEST: not an integer', ''],
  ['a first attempt that changes nothing is not recorded', [[{ kind: 'nothing' }], [RETRY]], '1', '1'],
  ['a reply that was not kept refuses the retry', [[{ kind: 'large' }], [RETRY]], 'refused', '1'],
  ['an acknowledged request is refused', [[RETRY], [{ sequence: 2, acknowledged: 2 }], [{}]], 'refused', '2'],
  ['an open request keeps its receipt', [[{}], [{ sequence: 2 }], [RETRY]], 'receipt: 1 at 100', '2'],
] as const satisfies readonly [string, readonly (readonly Attempt[])[], string, string][])
  t.test(title, async (t) => {
    const key = new Register();
    t.strictSame([batches.flatMap((batch) => key.run(...batch)).at(-1), key.value], [expected, value]);
  });

t.test('a plain write refuses every stamp up to its own time', async (t) => {
  const key = new Register();
  key.overwrite('7', 100);
  t.strictSame(key.run({}, { sequence: 2, isRetry: true }, { sequence: 3, stamp: 101 }), [
    'refused',
    'refused',
    '8',
  ]);
});

for (const [title, value, time, expected] of [
  ['an absent key', undefined, 0, 'refused'],
  ['an older tombstone', undefined, 50, 'refused'],
  ['a value', '7', 50, '8'],
] as const)
  t.test(`a stamp at the tombstone GC watermark, on ${title}: ${expected}`, async (t) => {
    const key = new Register();
    key.overwrite(value, time);
    key.watermark = 100;
    t.strictSame(key.run({}), [expected]);
  });

for (const [title, evicted, expected] of [
  ['a first attempt refuses only retries', {}, ['refused', '3']],
  ['a retry refuses first attempts too', RETRY, ['refused', 'refused']],
] as const)
  t.test(`evicting the receipt of ${title}`, async (t) => {
    const key = new Register();
    key.run(evicted);
    key.nowMs += 61_000;
    key.run(OTHER);
    t.strictSame(key.run(RETRY, { client: 3 }), expected);
  });

t.test('a client that acknowledges its requests needs one receipt, however many it makes', async (t) => {
  const key = new Register();
  key.run(OTHER);
  for (let sequence = 1; sequence <= 5000; sequence++) key.run({ sequence, acknowledged: sequence });
  t.ok(key.receiptsBytes < 200, `${key.receiptsBytes} bytes`);
  t.strictSame(key.run({ ...OTHER, ...RETRY }), ['receipt: 1 at 200']);
});

for (const [title, idOf] of [
  ['many clients', (i: number) => ({ client: i })],
  ['one client that acknowledges nothing', (i: number) => ({ sequence: i })],
] as const)
  t.test(`receipts stay within their limit with ${title}, and no retry runs twice`, async (t) => {
    const key = new Register();
    const attempts = Array.from({ length: 3000 }, (_, i) => ({ ...idOf(i + 1), stamp: 100 + i }));
    key.run(...attempts);
    t.ok(key.receiptsBytes <= RECEIPTS_BYTES_MAX && key.receiptsBytes > RECEIPTS_BYTES_MAX - 100);
    const replies = key.run(...attempts.map((each) => ({ ...each, ...RETRY })));
    t.strictSame([replies[0], replies.at(-1), key.value], ['refused', 'receipt: 3000 at 3099', '3000']);
    key.nowMs += 11_000;
    key.run({ hasId: false });
    t.ok(key.receiptsBytes <= 4096, 'a crowded record shrinks once its clients are idle');
  });

const u32 = fc.integer({ min: 0, max: 0xffffffff });
const ordered = fc.tuple(fc.maxSafeNat(), fc.maxSafeNat()).map((pair) => pair.sort((a, b) => b - a));
const receipt = fc
  .record({
    sequence: u32,
    time: fc.maxSafeNat(),
    node: u32,
    outcome: fc.nat(2),
    bytes: fc.uint8Array({ maxLength: 60 }),
  })
  .map((each) => ({ ...each, start: 0, length: each.bytes.length }));
const entry = fc
  .tuple(fc.maxSafeNat(), u32, ordered, u32, fc.array(receipt))
  .map(([client, acknowledged, [stamp, retryStamp], usedS, receipts]) => ({
    client,
    acknowledged,
    stamp,
    retryStamp,
    usedS,
    receipts,
  }));
const section = fc
  .tuple(ordered, fc.array(entry))
  .map(([[retryHorizon, firstHorizon], entries]) => ({ retryHorizon, firstHorizon, entries }));

t.test('the codec round-trips, and reads nothing outside a truncated section', async () => {
  await fc.assert(
    fc.property(section, fc.nat(), (made, cut) => {
      const { bytes, length } = encodeReceipts(made);
      const stored = bytes.slice(0, length);
      const decoded = decodeReceipts(wholeOf(stored), 0, length)!;
      const entries = decoded.entries.map((each) => ({
        ...each,
        receipts: each.receipts.map((one) => ({
          ...one,
          bytes: stored.slice(one.start, one.start + one.length),
          start: 0,
        })),
      }));
      assert.deepEqual({ ...decoded, entries }, made);
      const prefix = stored.slice(0, cut % length);
      const partial = decodeReceipts(wholeOf(prefix), 0, prefix.length);
      assert.ok(partial === undefined || encodeReceipts(partial).length === prefix.length);
    }),
  );
});
