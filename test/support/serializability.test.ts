/** The checker accepts strictly serializable histories, rejects the others, and says when it gives up. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { markOf } from './appends.ts';
import { inLong } from './long.ts';
import { checkSerializability, findSerializabilityProblem } from './serializability.ts';
import {
  type Access,
  contentAfter,
  type KeyContent,
  NO_CONTENT,
  type Transaction,
  withExpiryWindows,
  writeOf,
} from './transaction-history.ts';

const read = (key: string, value: string): Access => ({ kind: 'read', key, value });
const exists = (key: string, isPresent: boolean): Access => ({ kind: 'exists', key, isPresent });
const write = (key: string, value: string): Access => ({ kind: 'write', key, value });
const expiring = (key: string, value: string): Access => ({ kind: 'write', key, value, mayExpire: true });
const append = (key: string, value: string, length?: number): Access =>
  length === undefined ? { kind: 'append', key, value } : { kind: 'append', key, value, length };
const add = (key: string, by: number, result?: number): Access =>
  result === undefined ? { kind: 'increment', key, by } : { kind: 'increment', key, by, result };

function ok(calledAt: number, returnedAt: number, ...accesses: Access[]): Transaction {
  return { outcome: 'ok', calledAt, returnedAt, accesses };
}

function unknown(calledAt: number, ...accesses: Access[]): Transaction {
  return { outcome: 'unknown', calledAt, returnedAt: Infinity, accesses };
}

function failed(calledAt: number, ...accesses: Access[]): Transaction {
  return { outcome: 'failed', calledAt, returnedAt: calledAt + 1, accesses };
}

const BOTH = [write('a', '1'), write('b', '1')];

const LEGAL: Record<string, readonly Transaction[]> = {
  'an empty history': [],
  'snapshots before and after a concurrent transaction': [
    ok(0, 9, ...BOTH),
    ok(1, 2, read('a', ''), read('b', '')),
    ok(3, 4, read('a', '1'), read('b', '1')),
  ],
  'a transaction reads its own writes': [ok(0, 1, write('a', 'x'), append('a', 'y', 2), read('a', 'xy'))],
  'a call at the instant of a return is concurrent': [ok(0, 1, ...BOTH), ok(1, 2, read('a', ''))],
  'an indeterminate transaction never happens': [unknown(0, ...BOTH), ok(5, 6, read('a', ''), read('b', ''))],
  'an indeterminate transaction happens late': [
    unknown(0, ...BOTH),
    ok(5, 6, read('a', '')),
    ok(7, 8, read('b', '1')),
  ],
  'a blind write hides half of an indeterminate transaction': [
    unknown(0, ...BOTH),
    ok(1, 2, write('a', '2')),
    ok(3, 4, read('a', '2'), read('b', '1')),
  ],
  'only a length shows an indeterminate append': [
    unknown(0, append('a', 'xx')),
    ok(1, 2, append('a', 'y', 3)),
  ],
  'one of two indeterminate transfers happens': [
    unknown(0, add('a', -3), add('b', 3)),
    unknown(0, add('a', -5), add('b', 5)),
    ok(1, 2, add('a', 1, -4), read('b', '5')),
  ],
  'an appended value expires with its key': [
    ok(0, 1, expiring('a', 'x')),
    ok(2, 3, append('a', 'y', 2)),
    ok(4, 5, exists('a', false)),
  ],
  'an indeterminate write expires unseen': [
    ok(0, 1, write('a', 'x')),
    unknown(2, expiring('a', 'y')),
    ok(4, 5, read('a', '')),
  ],
};

const ILLEGAL: Record<string, readonly Transaction[]> = {
  'a snapshot shows half a transaction': [ok(0, 9, ...BOTH), ok(1, 2, read('a', '1'), read('b', ''))],
  'two reads show half a transaction': [ok(0, 9, ...BOTH), ok(1, 2, read('a', '1')), ok(3, 4, read('b', ''))],
  'half an indeterminate transaction happens': [unknown(0, ...BOTH), ok(1, 2, read('a', '1'), read('b', ''))],
  'a stale snapshot, which is serializable but not strictly': [
    ok(0, 1, ...BOTH),
    ok(2, 3, read('a', ''), read('b', '')),
  ],
  'a read from the future': [ok(0, 1, read('a', '1')), unknown(2, ...BOTH)],
  'write skew': [ok(0, 9, read('a', ''), write('b', '1')), ok(0, 9, read('b', ''), write('a', '1'))],
  'a lost update': [ok(0, 9, add('a', 1, 1)), ok(0, 9, add('a', 1, 1))],
  'a long fork': [
    ok(0, 9, write('a', '1')),
    ok(0, 9, write('b', '1')),
    ok(0, 9, read('a', '1'), read('b', '')),
    ok(0, 9, read('a', ''), read('b', '1')),
  ],
  'two keys order their appends differently': [
    ok(0, 9, append('a', 'x'), append('b', 'x')),
    ok(0, 9, append('a', 'y'), append('b', 'y')),
    ok(10, 11, read('a', 'xy'), read('b', 'yx')),
  ],
  'an indeterminate append happens twice': [unknown(0, append('a', 'x')), ok(1, 2, read('a', 'xx'))],
  'an indeterminate delete happens twice': [
    unknown(0, write('a', '')),
    ...[1, 5].flatMap((at) => [ok(at, at + 1, write('a', `v${at}`)), ok(at + 2, at + 3, read('a', ''))]),
  ],
  'an indeterminate write ignores its condition': [
    unknown(0, read('a', 'x'), write('b', '1')),
    ok(1, 2, read('b', '1')),
  ],
  'a failed transaction happens': [failed(0, ...BOTH), ok(2, 3, read('a', '1'), read('b', '1'))],
  'an expired value returns': [
    ok(0, 1, expiring('a', 'x')),
    ok(2, 3, read('a', '')),
    ok(4, 5, read('a', 'x')),
  ],
  'a value expires inside a transaction': [
    ok(0, 1, expiring('a', 'x')),
    ok(2, 3, read('a', 'x'), read('a', '')),
  ],
  'a value without expiry vanishes': [
    ok(0, 1, expiring('a', 'x')),
    ok(2, 3, ...BOTH),
    ok(4, 5, exists('a', false)),
  ],
};

t.test('legal histories pass', async (t) => {
  for (const [name, history] of Object.entries(LEGAL))
    t.equal(findSerializabilityProblem(history), undefined, name);
});

t.test('illegal histories are violations', async (t) => {
  for (const [name, history] of Object.entries(ILLEGAL))
    t.equal(checkSerializability(history).kind, 'violation', name);
});

t.test('without clock skew, an expiry is seen neither late nor early', async (t) => {
  const lease = ok(0, 1, writeOf('a', '1', 10), writeOf('c', '1', 20));
  const histories = {
    'a late read': [ok(15, 16, read('a', '1'))],
    'an early expiry': [ok(5, 6, read('a', ''))],
    'a lease beside a later write': [ok(15, 16, write('b', '1')), ok(2, 30, read('a', '1'), read('b', '1'))],
    'a lease beside a later expiry': [ok(2, 30, read('a', '1'), read('c', ''))],
  };
  for (const [name, rest] of Object.entries(histories)) {
    t.equal(checkSerializability([lease, ...rest]).kind, 'serializable', `${name}, with skew`);
    t.equal(checkSerializability(withExpiryWindows([lease, ...rest])).kind, 'violation', name);
  }
});

t.test('a report names the transactions that conflict', async (t) => {
  t.matchStrict(
    findSerializabilityProblem(ILLEGAL['a snapshot shows half a transaction']!),
    '([write a=1, write b=1] 0.000–9.000; [read a=1, read b=absent] 1.000–2.000)',
  );
  t.matchStrict(
    findSerializabilityProblem(ILLEGAL['a failed transaction happens']!),
    'failed with a definite error',
  );
});

t.test('a search that gives up is no pass, and hides no violation on other keys', async (t) => {
  const hard = [
    ...Array.from({ length: 20 }, (_, i) => unknown(0, add('n', 2 ** (i + 1)))),
    ok(1, 2, read('n', '1')),
  ];
  t.equal(checkSerializability(hard, 1000).kind, 'undecided');
  t.equal(checkSerializability([...hard, ...ILLEGAL['write skew']!], 1000).kind, 'violation');
});

t.test(
  'it decides a snapshot of many concurrent appends, although a delete could hide any order',
  async (t) => {
    const marks = Array.from({ length: 30 }, (_, i) => markOf(`${i}`));
    const writers = [
      unknown(0, write('a', ''), write('b', '')),
      ...marks.map((mark) => unknown(0, append('a', mark), append('b', mark))),
    ];
    const shown = marks.map((_, i) => marks[(7 * i) % marks.length]!);
    const verdictOn = (b: string[]) =>
      checkSerializability([...writers, ok(1, 2, read('a', shown.join('')), read('b', b.join('')))], 5000)
        .kind;
    t.equal(verdictOn(shown), 'serializable');
    t.equal(verdictOn(shown.slice(0, -1)), 'violation');
  },
);

/** Runs random transactions one by one, each inside an interval that overlaps about `overlap` others. */
function randomHistory(
  random: SeededRandom,
  length: number,
  overlap: number,
  unknownShare: number,
): Transaction[] {
  const store = new Map<string, KeyContent>();
  return Array.from({ length }, (_, at) => {
    const isUnknown = random.next() < unknownShare;
    const before = new Map(store);
    const first = random.below(3);
    const accesses = Array.from({ length: 1 + random.below(3) }, (_, i) => {
      const key = 'abc'[(first + i) % 3]!;
      const stored = store.get(key) ?? NO_CONTENT;
      const content = stored.mayExpire && random.below(3) === 0 ? NO_CONTENT : stored;
      const mark = markOf(`${at}`);
      const choices = [
        ...Array<Access>(4).fill(read(key, content.value)),
        write(key, `v${at};`),
        random.below(2) === 0 ? write(key, '') : writeOf(key, `v${at};`, 1 + (at % 3)),
        append(key, mark),
        append(key, mark, isUnknown ? undefined : content.value.length + mark.length),
      ];
      const access = choices[random.below(choices.length)]!;
      store.set(key, contentAfter(content, access)!);
      return access;
    });
    const calledAt = at - random.next() * overlap;
    if (!isUnknown) return ok(calledAt, at + random.next() * overlap, ...accesses);
    if (random.below(2) === 0) for (const key of 'abc') store.set(key, before.get(key) ?? NO_CONTENT);
    return unknown(calledAt, ...accesses);
  });
}

/** The definition, without any shortcut: at each point a value expires, or a transaction is next. */
function hasOrder(
  left: readonly Transaction[],
  store: ReadonlyMap<string, KeyContent>,
  time = -Infinity,
): boolean {
  if (left.every(({ outcome }) => outcome !== 'ok')) return true;
  for (const [key, { mayExpire, window }] of store)
    if (
      mayExpire &&
      hasOrder(left, new Map(store).set(key, NO_CONTENT), Math.max(time, window?.from ?? time))
    )
      return true;
  return left.some((next) => {
    const at = Math.max(time, next.calledAt);
    if (left.some(({ returnedAt }) => returnedAt < at)) return false;
    if ([...store.values()].some(({ window }) => window !== undefined && window.to < at)) return false;
    const after = new Map(store);
    for (const access of next.accesses) {
      const content = contentAfter(after.get(access.key) ?? NO_CONTENT, access);
      if (content === undefined) return false;
      after.set(access.key, content);
    }
    return hasOrder(left.toSpliced(left.indexOf(next), 1), after, at);
  });
}

t.test('it agrees with an exhaustive search on small histories with shuffled times', async (t) => {
  const random = new SeededRandom(1);
  const counts = { serializable: 0, violation: 0, undecided: 0 };
  const disagreements: Transaction[][] = [];
  for (let i = 0; i < inLong(6000, 1000); i++) {
    const shifted = randomHistory(random, 7, 2, 0.3).map((each) => {
      const shift = random.below(3) === 0 ? random.below(13) - 6 : 0;
      return { ...each, calledAt: each.calledAt + shift, returnedAt: each.returnedAt + shift };
    });
    const history = i % 2 === 0 ? shifted : withExpiryWindows(shifted, 0);
    const { kind } = checkSerializability(history);
    counts[kind]++;
    if ((kind === 'serializable') !== hasOrder(history, new Map())) disagreements.push(history);
  }
  t.strictSame(disagreements.slice(0, 1), []);
  t.ok(counts.serializable > 50 && counts.violation > 50, JSON.stringify(counts));
});

t.test('it orders thousands of overlapping transactions on three keys, some indeterminate', async (t) => {
  const history = randomHistory(new SeededRandom(2), inLong(3000, 1000), 4, 0.02);
  t.equal(checkSerializability(history).kind, 'serializable');
});

t.test('it finds a violation at the end of a long history', async (t) => {
  const history = randomHistory(new SeededRandom(3), 1000, 3, 0);
  const torn = [ok(1010, 1019, ...BOTH), ok(1011, 1012, read('a', '1'), read('b', ''))];
  t.equal(checkSerializability([...history, ...torn]).kind, 'violation');
});
