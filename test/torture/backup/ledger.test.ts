import t from 'tap';
import { ACCOUNT, HASH, Ledger, RECEIPT } from './ledger.ts';

const [A, B, PAID, FIELD] = [`${ACCOUNT}a`, `${ACCOUNT}b`, `${RECEIPT}1`, `${HASH}:f`];
const TRANSFER = JSON.stringify({ from: A, to: B, amount: 5 });

/** A write has failed if it has no end. */
type Write = readonly [key: string, value: string | undefined, startMs: number, endMs?: number];

const SET_AND_DELETE: Write[] = [
  ['k', 'one', 10, 20],
  ['k', 'two', 30, 40],
  ['k', undefined, 50, 60],
];
const TRANSFERRING: Write[] = [[PAID, TRANSFER, 10, 20]];

const ROWS: [
  name: string,
  writes: Write[],
  atMs: number,
  values: Record<string, string>,
  problem?: RegExp,
][] = [
  ['the last acknowledged write', SET_AND_DELETE, 25, { k: 'one' }],
  ['a write in flight, absent', SET_AND_DELETE, 40, { k: 'one' }],
  ['a write in flight, present', SET_AND_DELETE, 30, { k: 'two' }],
  ['a failed write, absent', [['k', 'one', 10]], 99, {}],
  ['a failed write, present', [['k', 'one', 10]], 99, { k: 'one' }],
  ['a whole transfer', TRANSFERRING, 15, { [A]: '-5', [B]: '5', [PAID]: TRANSFER }],
  ['a lost key', SET_AND_DELETE, 21, {}, /^lacks a write of k /],
  ['a lost overwrite', SET_AND_DELETE, 41, { k: 'one' }, /^lacks a write of k /],
  ['a lost delete', SET_AND_DELETE, 61, { k: 'two' }, /^lacks a write of k /],
  ['a lost field', [[FIELD, 'one', 10, 20]], 21, {}, /^lacks a write of ledger:hash:f /],
  ['a later write', SET_AND_DELETE, 29, { k: 'two' }, /^has a write of k that began /],
  ['a foreign key', [], 10, { k: 'one' }, /no client wrote/],
  ['a transfer without a balance', TRANSFERRING, 15, { [A]: '-5', [PAID]: TRANSFER }, /part of a transfer/],
  ['a transfer without its receipt', TRANSFERRING, 15, { [A]: '-5', [B]: '5' }, /part of a transfer/],
];

for (const [name, writes, atMs, values, problem] of ROWS)
  t.test(`a moment with ${name} ${problem === undefined ? 'passes' : 'fails'}`, async (t) => {
    let nowMs = 0;
    const ledger = new Ledger(() => nowMs);
    for (const [key, value, startMs, endMs] of writes) {
      nowMs = startMs;
      await ledger.record(key, value, async () => {
        if (endMs === undefined) throw new Error('timeout');
        nowMs = endMs;
      });
    }
    const problems = ledger.problemsOf({ atMs, values: new Map(Object.entries(values)), hasFields: true });
    t.matchStrict(problems.join('\n'), problem ?? /^$/);
  });
