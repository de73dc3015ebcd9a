/** The transfer of recent attempts from previous owners to new ones. */
import t from 'tap';
import { AttemptTable, CHECKED_ID_BYTES } from '../../src/legacy-retries/attempt-table.js';
import { decodeAttempts, encodeAttempts } from '../../src/legacy-retries/attempt-transfer.js';
import type { Slot } from '../../src/ring/slot.js';
import { decodeBody, encodeBody } from '../../src/wire/body.js';
import { VirtualClock } from '../support/virtual-clock.js';

const [SLOT, OTHER_SLOT] = [5 as Slot, 6 as Slot];
const [FIRST, SECOND] = [
  { time: 10, node: 2 },
  { time: 20, node: 4 },
];
const call = (id: number): Uint8Array => new Uint8Array(CHECKED_ID_BYTES).fill(id);

/** Round-trips a body through the wire encoding. */
function transferred(known: AttemptTable, slots: readonly Slot[]) {
  return decodeAttempts(decodeBody(encodeBody(encodeAttempts(known, slots)))!);
}

t.test('a new owner receives the attempts of the previous owner', async (t) => {
  const clock = new VirtualClock();
  const before = new AttemptTable(clock, false);
  before.record({
    slot: SLOT,
    ballot: FIRST,
    requests: [call(1), call(2)],
    replies: [Uint8Array.of(7), undefined],
    replicas: 3,
  });
  before.record({ slot: OTHER_SLOT, ballot: SECOND, requests: [call(3)], replicas: 3 });
  const { coverageMs: knownForMs, batches: tried } = transferred(before, [SLOT]);
  t.ok(knownForMs > 0);
  const now = new AttemptTable(clock, false);
  for (const each of tried) now.record(each);
  t.matchStrict(now.attemptsOf(call(1), SECOND), [{ ...FIRST, reply: Uint8Array.of(7), isIdReused: false }]);
  t.matchStrict(now.attemptsOf(call(2), SECOND), [{ ...FIRST, reply: undefined, isIdReused: false }]);
  t.strictSame(now.attemptsOf(call(3), FIRST), [], 'that slot was not requested');
  t.ok(now.isBallot(FIRST.time, FIRST.node));
  before.release(FIRST);
  t.strictSame(transferred(before, [SLOT]).batches, [], 'nothing came of it');
});

t.test('a new owner has zero coverage until the transfer', async (t) => {
  const clock = new VirtualClock();
  const known = new AttemptTable(clock, true);
  clock.advance(3000);
  known.takeOver(SLOT, Number.POSITIVE_INFINITY);
  t.strictSame([known.coverageMs(SLOT), known.coverageMs(OTHER_SLOT)], [0, 3000]);
  known.takeOver(SLOT, clock.monotonicMs() - 8000);
  t.equal(known.coverageMs(SLOT), 8000, 'for longer than it has run');
  known.forget();
  t.strictSame([known.coverageMs(SLOT), known.coverageMs(OTHER_SLOT)], [0, 0], 'what its log has lost');
});

t.test('a deduplication table over the transfer limit is sent empty, with zero coverage', async (t) => {
  const known = new AttemptTable(new VirtualClock(), false);
  for (let i = 0; i < 100; i++)
    known.record({
      slot: SLOT,
      ballot: { time: 10 + i, node: 2 },
      requests: [call(i)],
      replies: [new Uint8Array(64 * 1024)],
      replicas: 3,
    });
  t.strictSame(transferred(known, [SLOT]), { coverageMs: 0, batches: [] }, 'too much for a message');
  const busy = new AttemptTable(new VirtualClock(), false);
  for (let i = 1; i <= 2001; i++) {
    const own = new Uint8Array(CHECKED_ID_BYTES);
    new DataView(own.buffer).setUint32(0, i);
    busy.record({ slot: SLOT, ballot: { time: i, node: 2 }, requests: [own], replicas: 3 });
    if (i === 2000) t.equal(transferred(busy, [SLOT]).batches.length, i);
  }
  t.strictSame(transferred(busy, [SLOT]), { coverageMs: 0, batches: [] }, 'too many to encode at once');
  t.strictSame(decodeAttempts({}), { coverageMs: 0, batches: [] }, 'an earlier version');
  const sound = [SLOT, 10, 2, [call(1)], [null]];
  t.equal(decodeAttempts({ callsKnownFor: 5, calls: [sound] }).batches.length, 1);
  for (const wrong of [
    7,
    [9999, 10, 2, [], []],
    [SLOT, 'x', 2, [], []],
    [SLOT, 10, 2, [Uint8Array.of(1)], []],
  ])
    t.strictSame(decodeAttempts({ callsKnownFor: 5, calls: [sound, wrong] }), { coverageMs: 0, batches: [] });
});
