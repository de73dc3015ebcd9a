/** Which of two claims about a member holds: a table of the rules, and what must be so of all of them. */

import t from 'tap';
import {
  type Claim,
  INCARNATION_JUMP_MAX,
  INCARNATION_MAX,
  isPlausible,
  type MemberState,
  merge,
  SUSPECTORS_MAX,
  suspectors,
} from '../../src/membership/swim/member-claim.ts';
import { MemberTable } from '../../src/membership/swim/member-table.ts';
import { fc } from '../support/fast-check.ts';

/** `suspect 3 a,b` */
function claim(text: string): Claim {
  const [state, incarnation, by = ''] = text.split(' ');
  const names = by === '' ? [] : by.split(',');
  return {
    name: 'x',
    identity: 'i',
    incarnation: Number(incarnation),
    state: state as MemberState,
    by: names,
  };
}

t.test('the higher incarnation holds, then the worse state, then both suspicions', async (t) => {
  const cases: readonly [held: string, heard: string, after: string][] = [
    ['alive 1', 'alive 1', 'alive 1'],
    ['alive 1', 'alive 2', 'alive 2'],
    ['alive 2', 'alive 1', 'alive 2'],
    ['alive 1', 'suspect 1 a', 'suspect 1 a'],
    ['alive 2', 'suspect 1 a', 'alive 2'],
    ['alive 1', 'suspect 2 a', 'suspect 2 a'],
    ['alive 1', 'faulty 1', 'faulty 1'],
    ['alive 2', 'faulty 1', 'alive 2'],
    ['suspect 1 a', 'alive 1', 'suspect 1 a'],
    ['suspect 1 a', 'alive 2', 'alive 2'],
    ['suspect 1 a', 'suspect 1 b', 'suspect 1 a,b'],
    ['suspect 1 b', 'suspect 1 a', 'suspect 1 a,b'],
    ['suspect 1 a', 'suspect 2 b', 'suspect 2 b'],
    ['suspect 1 a', 'faulty 1', 'faulty 1'],
    ['faulty 1', 'alive 1', 'faulty 1'],
    ['faulty 1', 'suspect 1 a', 'faulty 1'],
    ['faulty 1', 'alive 2', 'alive 2'],
    ['faulty 1', 'suspect 2 a', 'suspect 2 a'],
    ['suspect 1 a,b,c,e', 'suspect 1 d', 'suspect 1 a,b,c,d'],
  ];
  for (const [held, heard, after] of cases) {
    t.strictSame(merge(claim(held), claim(heard)), claim(after), `${held}, then ${heard}`);
  }
});

t.test('a merge without news returns the same claim object', async (t) => {
  const held = claim('suspect 2 a,b');
  for (const heard of ['suspect 2 a', 'suspect 2 b,a', 'alive 2', 'faulty 1'])
    t.equal(merge(held, claim(heard)), held);
});

const anyClaim = fc
  .record({
    incarnation: fc.integer({ min: 0, max: 3 }),
    state: fc.constantFrom<MemberState>('alive', 'suspect', 'faulty'),
    names: fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), { minLength: 1, maxLength: 6 }),
  })
  .map(({ incarnation, state, names }): Claim => {
    return { name: 'x', identity: 'i', incarnation, state, by: state === 'suspect' ? suspectors(names) : [] };
  });

t.test('merging is commutative, associative and idempotent: the order of news does not matter', async (t) => {
  await fc.assert(
    fc.property(anyClaim, anyClaim, anyClaim, (a, b, c) => {
      t.strictSame(merge(a, b), merge(b, a));
      t.strictSame(merge(merge(a, b), c), merge(a, merge(b, c)));
      t.strictSame(merge(merge(a, b), b), merge(a, b));
      t.equal(merge(a, a), a);
      t.ok(merge(a, b).by.length <= SUSPECTORS_MAX);
    }),
    { numRuns: 500 },
  );
});

t.test('incarnations that peers report must be plausible', async (t) => {
  const cases: readonly [known: number, claimed: number, boolean][] = [
    [0, 0, true],
    [7, 1, true],
    [7, 7 + INCARNATION_JUMP_MAX, true],
    [7, 8 + INCARNATION_JUMP_MAX, false],
    [INCARNATION_MAX - 1, INCARNATION_MAX, true],
    [INCARNATION_MAX, INCARNATION_MAX + 1, false],
    [0, 0xffffffff, false],
    [0, Number.MAX_SAFE_INTEGER, false],
  ];
  for (const [known, claimed, expected] of cases)
    t.equal(isPlausible(known, claimed), expected, `${known}, ${claimed}`);
});

const MOMENT = { monotonicMs: 1000, detectorMs: 900 };
const LATER = { monotonicMs: 3000, detectorMs: 2900 };

t.test('the table ignores claims about non-members and other identities', async (t) => {
  const table = new MemberTable();
  table.update([{ name: 'x', identity: 'i' }], MOMENT);
  t.equal(table.apply({ ...claim('faulty 1'), name: 'y' }, LATER).outcome, 'nothing');
  t.equal(table.apply({ ...claim('faulty 1'), identity: 'other' }, LATER).outcome, 'nothing');
  t.strictSame([table.get('x')?.claim, table.get('x')?.sinceMs], [claim('alive 0'), 1000]);
  t.strictSame(table.apply(claim('faulty 1'), LATER), { outcome: 'news', before: 'alive' });
  t.strictSame([table.get('x')?.claim, table.get('x')?.sinceMs], [claim('faulty 1'), 3000]);
});

t.test('the table resets only a member whose identity has changed', async (t) => {
  const table = new MemberTable();
  const y = { name: 'y', identity: 'j' };
  table.update([{ name: 'x', identity: 'i' }, y, { name: 'z', identity: 'k' }], MOMENT);
  table.apply(claim('faulty 5'), MOMENT);
  table.apply({ ...claim('suspect 6 x'), ...y }, MOMENT);
  t.strictSame(table.update([{ name: 'x', identity: 'new' }, y], LATER), ['x', 'z']);
  t.matchStrict(table.get('x')?.claim, { incarnation: 0, state: 'alive', identity: 'new' });
  t.matchStrict(table.get('y')?.claim, { incarnation: 6, state: 'suspect' });
  t.equal(table.get('z'), undefined);
});

t.test('the table records when a state and a suspicion began', async (t) => {
  const table = new MemberTable();
  table.update([{ name: 'x', identity: 'i' }], MOMENT);
  table.apply(claim('suspect 1 a'), MOMENT);
  t.matchStrict(table.get('x'), { sinceMs: 1000, suspectedAtMs: 900 });
  table.apply(claim('suspect 1 b'), LATER);
  t.matchStrict(
    table.get('x'),
    { sinceMs: 1000, suspectedAtMs: 900 },
    'a confirmation does not begin it again',
  );
  table.apply(claim('suspect 2 b'), LATER);
  t.matchStrict(
    table.get('x'),
    { sinceMs: 1000, suspectedAtMs: 2900 },
    'of a new incarnation it is a new one',
  );
});

t.test('a table: an implausible incarnation is refused, but a member knows its own', async (t) => {
  const table = new MemberTable();
  table.update([{ name: 'x', identity: 'i' }], MOMENT);
  const far = INCARNATION_JUMP_MAX + 10;
  t.equal(table.apply(claim(`suspect ${far} a`), MOMENT).outcome, 'refused');
  t.equal(table.get('x')?.claim.incarnation, 0);
  t.equal(table.applyFirstHand('x', far, MOMENT).outcome, 'news');
  t.equal(table.apply(claim(`suspect ${far} a`), MOMENT).outcome, 'news');
  t.equal(table.applyFirstHand('x', far, MOMENT).outcome, 'nothing', 'being there does not refute');
  t.equal(table.applyFirstHand('x', far - 1, MOMENT).outcome, 'nothing');
  t.equal(table.applyFirstHand('x', 3, MOMENT).outcome, 'news', 'far below: what was known cannot be right');
  t.matchStrict(table.get('x')?.claim, { incarnation: 3, state: 'alive' });
  t.equal(table.applyFirstHand('x', INCARNATION_MAX + 1, MOMENT).outcome, 'refused');
});
