/** The checkers of transactions, on small histories that are right and wrong. */
import t from 'tap';
import type { Access } from '../../support/transaction-history.ts';
import type { Group } from '../transactions/groups.ts';
import {
  findExposedIntents,
  findFracturedReads,
  findTornBackup,
  findUnserializable,
  type RecordedTransaction,
} from './transactions.ts';

const GROUPS: readonly Group[] = [{ kind: 'list', keys: ['a', 'b'] }];

function appended(mark: string, keys: string, calledAt: number, returnedAt: number): RecordedTransaction {
  const accesses = [...keys].map((key): Access => ({ kind: 'append', key, value: mark }));
  return { accesses, attempted: accesses, isAtomic: true, outcome: 'ok', calledAt, returnedAt };
}

function mget(a: string, b: string): RecordedTransaction {
  const accesses = Object.entries({ a, b }).map(([key, value]): Access => ({ kind: 'read', key, value }));
  return { accesses, attempted: [], isAtomic: false, outcome: 'ok', calledAt: 0, returnedAt: 9 };
}

t.test('MGET may miss the earlier of two single-key writes, and a snapshot may not', async (t) => {
  const writes = [appended('+v1;', 'a', 1, 2), appended('+v2;', 'b', 3, 4)];
  const read = mget('', '+v2;');
  t.strictSame(findUnserializable([...writes, read]), []);
  t.strictSame(findFracturedReads([...writes, read], GROUPS), []);
  t.equal(findUnserializable([...writes, { ...read, isAtomic: true }]).length, 1);
});

t.test('MGET may not show half a transaction', async (t) => {
  const both = appended('+v1;', 'ab', 1, 2);
  t.strictSame(findFracturedReads([both, mget('', ''), mget('+v1;', '+v1;')], GROUPS), []);
  t.equal(findFracturedReads([both, mget('', '+v1;')], GROUPS).length, 1);
});

t.test('a backup has all of an earlier transaction, and all or none of a concurrent one', async (t) => {
  const history = [appended('+v1;', 'ab', 1, 2), appended('+v2;', 'ab', 4, 6), appended('+v3;', 'ab', 8, 9)];
  const table: [a: string, b: string, problems: number][] = [
    ['+v1;', '+v1;', 0],
    ['+v1;+v2;', '+v1;+v2;', 0],
    ['', '', 1],
    ['+v1;+v2;', '+v1;', 1],
    ['+v1;+v2;+v3;', '+v1;+v2;+v3;', 1],
  ];
  for (const [a, b, problems] of table) {
    const backup = { by: 'backup', calledAt: 5, begunAt: 7, entries: Object.entries({ a, b }) };
    t.equal(findTornBackup(backup, history, GROUPS).length, problems, `${a} and ${b}`);
  }
});

t.test('a value that no client wrote is reported', async (t) => {
  const glimpses = ['-12', 'v1;+v2;', '\x01\x00v1;', ''].map((value) => ({ by: 'a scan', key: 'a', value }));
  t.equal(findExposedIntents(glimpses).length, 2);
});
