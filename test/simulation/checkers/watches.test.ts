import t from 'tap';
import type { Operation } from '../../support/linearizability.ts';
import { findDisorder, findUncommitted, type RecordedWatch } from './watches.ts';

/** A watch of `k` that opened at 100 ms, with one event every 10 ms. */
function watchOf(...states: [value: string, time: number, isListed?: boolean][]): RecordedWatch {
  return {
    by: 'w0@a',
    openedAtMs: 100,
    states: states.map(([value, time, isListed = false], i) => ({
      key: 'k',
      value,
      version: { time, node: 0 },
      atMs: 110 + 10 * i,
      isListed,
    })),
  };
}

t.test('versions rise, except in a listing and for an absent key without a version', async (t) => {
  t.strictSame(findDisorder(watchOf(['a', 1], ['a', 1, true], ['', 0], ['b', 2])), []);
  t.equal(findDisorder(watchOf(['a', 1], ['a', 1])).length, 1);
  t.equal(findDisorder(watchOf(['b', 2], ['', 0], ['a', 1, true])).length, 1);
  t.equal(findDisorder(watchOf(['a', 0])).length, 1);
});

t.test('a state was committed, and was current after its watch began', async (t) => {
  const history: Operation[] = [
    { kind: 'write', value: 'old', calledAt: 0, returnedAt: 10 },
    { kind: 'write', value: 'current', calledAt: 20, returnedAt: 30 },
    { kind: 'write', value: 'pending', calledAt: 40, returnedAt: Number.POSITIVE_INFINITY },
    { kind: 'read', value: 'current', calledAt: 200, returnedAt: 210 },
  ];
  const problems = (value: string): number =>
    findUncommitted([watchOf([value, 1])], new Map([['k', history]])).length;
  t.strictSame(['current', 'old', 'pending', ''].map(problems), [0, 1, 1, 1]);
});
