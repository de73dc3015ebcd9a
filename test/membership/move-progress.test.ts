import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { describePendingChanges, moveProgress } from '../../src/membership/changes/move-progress.ts';

const said = (name: string, move: object) => ({
  name,
  move: { parts: 16, partsMoved: 3, waitsFor: '', problem: '', slotsLater: 0, ...move },
});

t.test('progress is summed over all members', async (t) => {
  const copying = { slots: 1000, slotsLeft: 500, bytesCopied: 5e6, bytesLeft: 5e6, bytesPerSecond: 1e6 };
  const progress = moveProgress([
    said('a', { slots: 0, slotsLeft: 0, bytesCopied: 0, bytesLeft: 0, bytesPerSecond: 0, etaMs: 0 }),
    said('b', { ...copying, etaMs: 5000, waitsFor: 'b to copy its share' }),
    // Its turn comes with the next move.
    said('c', { slots: 0, slotsLeft: 0, slotsLater: 100, bytesLeft: null, bytesPerSecond: 0, etaMs: null }),
    { name: 'd', move: undefined },
  ]);
  t.matchStrict(progress, { parts: 16, partsMoved: 3, slots: 1000, slotsLeft: 500, slotsLater: 100 });
  t.matchStrict(progress, { bytesCopied: 5e6, bytesLeft: 6e6, bytesPerSecond: 1e6, etaMs: 6000 });
  t.matchStrict(progress, { waitsFor: 'b to copy its share', problems: { length: 0 } });
});

t.test('unknown progress is null, and malformed reports are ignored', async (t) => {
  const waiting = said('a', {
    slotsLeft: 5,
    bytesLeft: null,
    bytesPerSecond: 0,
    problem: 'no owner answers',
  });
  t.matchStrict(moveProgress([waiting]), { bytesLeft: null, etaMs: null, problems: ['a: no owner answers'] });
  t.matchStrict(moveProgress([{ name: 'a', move: readStatus({ move: { slots: 'many' } }).move }]), {
    parts: 0,
    slots: 0,
    bytesLeft: 0,
  });
  t.equal(moveProgress([{ name: 'a', move: undefined }]), undefined);
});

t.test('each member with a pending change gets a description', async (t) => {
  const member = (name: string, wish: object) => ({ name, weight: 1, zone: '', ...wish });
  const members = [
    member('a', {}),
    member('b', { leaving: 'alive' }),
    member('c', { leaving: 'dead' }),
    member('d', { weight: 0, goal: { weight: 2, zone: '' } }),
    member('e', { goal: { weight: 1, zone: 'east' } }),
  ];
  t.strictSame(describePendingChanges(members), [
    'b is leaving',
    'c is being removed',
    'd is joining with weight 2',
    'e zone east',
  ]);
});

t.test('the time is unknown until every member that copies has an estimate', async (t) => {
  const first = said('a', { slotsLeft: 5, bytesLeft: 50, bytesPerSecond: 10, etaMs: 5000 });
  const starting = { slotsLeft: 900, bytesLeft: 9000, bytesPerSecond: 0, etaMs: null };
  t.equal(moveProgress([first, said('b', starting)])!.etaMs, null);
  t.equal(moveProgress([first, said('b', { ...starting, slotsNonVoting: 900, bytesLeft: 0 })])!.etaMs, 5000);
});
