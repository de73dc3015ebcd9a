import t from 'tap';
import type { Operation } from '../../support/linearizability.ts';
import { findIndexDifferences, type IndexedState } from './indexes.ts';
import { findPageProblems, findTooFewListings, type ListedPage } from './listings.ts';

function write(value: string, calledAt: number, returnedAt = calledAt + 5): Operation {
  return { kind: 'write', value, calledAt, returnedAt };
}

/** Between 100 and 110 ms, `b` and `d` must be listed, `c` and `h` must not, and the others may. */
const HISTORIES = new Map([
  ['b', [write('v', 0), write('', 120)]],
  ['c', [write('v', 0), write('', 10)]],
  ['d', [write('v', 0), write('', 10), write('w', 20)]],
  ['e', [write('v', 0), write('', 10, Infinity)]],
  ['f', [{ ...write('v', 0), mayExpire: true }]],
  ['g', [write('v', 108)]],
  ['h', [write('v', 120)]],
]);

/** @param found a key for each letter, or a count. */
function pageOf(found: string | number, fields: Partial<ListedPage> = {}): ListedPage {
  const result =
    typeof found === 'number' ? { keys: undefined, count: found } : { keys: [...found], count: found.length };
  const request = { by: 'o0@a', from: 'a', to: 'z', isReverse: false, limit: 9 };
  return { ...request, startedAt: 100, endedAt: 110, boundary: undefined, ...result, ...fields };
}

const PAGES: readonly [name: string, page: ListedPage, problem?: string][] = [
  ['only the required keys', pageOf('bd')],
  ['all allowed keys', pageOf('bdefg')],
  ['reverse', pageOf('db', { isReverse: true })],
  ['a cursor excludes its key', pageOf('b', { boundary: 'd' })],
  ['an empty page', pageOf('', { boundary: 'b' })],
  ['the lowest count', pageOf(2)],
  ['the highest count', pageOf(5)],
  [
    'a reverse cursor includes its key',
    pageOf('', { isReverse: true, boundary: 'd' }),
    'misses d, which existed throughout',
  ],
  ['a missing key', pageOf('d', { from: 'b' }), 'misses b, which existed throughout'],
  ['a deleted key', pageOf('bcd'), 'has c, which was absent throughout'],
  ['a later key', pageOf('bdh'), 'has h, which was absent throughout'],
  ['an unknown key', pageOf('bdx'), 'has x, which was absent throughout'],
  ['a duplicate', pageOf('bbd'), 'has b after b'],
  ['the wrong order', pageOf('db'), 'has b after d'],
  ['the wrong reverse order', pageOf('bd', { isReverse: true }), 'has d after b'],
  ['a key of the previous page', pageOf('bd', { from: 'b\0' }), 'has b, which is outside its span'],
  ['a key of the next page', pageOf('bd', { boundary: 'd' }), 'has d, which is outside its span'],
  ['no progress', pageOf('', { boundary: 'a' }), 'has the invalid cursor "a"'],
  ['a cursor past the range', pageOf('bd', { to: 'c', boundary: 'e' }), 'has the invalid cursor "e"'],
  ['too many keys', pageOf('bd', { limit: 1 }), 'exceeds its limit of 1'],
  ['a low count', pageOf(1), 'counts 1 keys, not 2 to 5'],
  ['a high count', pageOf(6), 'counts 6 keys, not 2 to 5'],
  ['a count that differs from the keys', pageOf('bd', { count: 3 }), 'counts 3 keys, not 2 to 2'],
];

t.test('a page has the keys of its span in order', async (t) => {
  for (const [name, page, problem] of PAGES) {
    const found = findPageProblems(page, HISTORIES).map((text) => text.split(' ms ')[1]);
    t.strictSame(found, problem === undefined ? [] : [problem], name);
  }
});

t.test('only a last page completes a listing', async (t) => {
  const pages = [pageOf('b', { boundary: 'c' }), pageOf('d', { from: 'c' })];
  t.strictSame(findTooFewListings(pages, 1), []);
  t.equal(findTooFewListings(pages, 2).length, 1);
});

t.test('an index may claim too much only after corruption, and never too little', async (t) => {
  const cases: [indexed: IndexedState, stored: IndexedState, problems: number, afterCorruption: number][] = [
    ['live', 'live', 0, 0],
    ['deleted', 'deleted', 0, 0],
    ['absent', 'absent', 0, 0],
    ['live', 'deleted', 1, 0],
    ['live', 'absent', 1, 0],
    ['deleted', 'absent', 1, 0],
    ['deleted', 'live', 1, 1],
    ['absent', 'live', 1, 1],
    ['absent', 'deleted', 1, 1],
  ];
  for (const [indexed, stored, ...expected] of cases) {
    const index = new Map(indexed === 'absent' ? [] : [['k', indexed]]);
    const found = [false, true].map(
      (had) => findIndexDifferences(index, new Map([['k', stored]]), had).length,
    );
    t.strictSame(found, expected, `${indexed} for a record that is ${stored}`);
  }
});
