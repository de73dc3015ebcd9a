import t from 'tap';
import { classifyLoss } from '../../src/node/startup/classify-loss.ts';

const SLOT_7 = { hasDroppedWrites: true, droppedSlots: new Set([7]) };
const [TORN, HOLE] = [{ lostTail: 'one write' }, { lostTail: 'several writes' }] as const;

/** The engine's report, what the store lacks of the run, and the loss with `always` and with the other modes. */
const INTACT = { hasDroppedWrites: false, droppedSlots: undefined, lostTail: undefined };
const CASES = [
  ['a kill', {}, undefined, 'none', 'none'],
  ['a power loss', {}, 'unknown', 'none', 'end 4096'],
  ['a torn batch after a power loss', TORN, 'unknown', 'none', 'end 4096'],
  ['a torn batch after a failed write', TORN, undefined, 'none', 'end 4096'],
  ['a hole before a later write', HOLE, 'unknown', 'everything 4096', 'end 4096'],
  ['a store behind its commit counter', TORN, 'unsynced', 'everything 4096', 'end 4096'],
  ['a missing fsynced batch', {}, 'synced', 'everything 4096', 'everything 4096'],
  ['damage in one slot', SLOT_7, undefined, 'everything 1', 'everything 1'],
  ['damage in one slot, and a tear', { ...SLOT_7, ...TORN }, 'unknown', 'everything 1', 'everything 4096'],
  ['damage anywhere', { hasDroppedWrites: true }, undefined, 'everything 4096', 'everything 4096'],
] as const;

for (const [name, engine, lacks, ...expected] of CASES) {
  const losses = [true, false].map((isSynced) => classifyLoss({ ...INTACT, ...engine }, { isSynced, lacks }));
  t.strictSame(
    losses.map((lost) => (lost ? `${lost.loss} ${lost.slots.length}` : 'none')),
    expected,
    name,
  );
}
