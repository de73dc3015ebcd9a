/** The oracle of the runs beyond the tolerated faults excuses the stated exceptions, and nothing else. */
import t from 'tap';
import { type Exception, exceptionFor, type KeyFacts, type ReplicaFacts } from './exceptions.ts';
import { Register } from './register.ts';

const INTACT: ReplicaFacts = { had: true, has: 'record', loss: 'none', hasMetAll: true };
const STALE: ReplicaFacts = { ...INTACT, had: false, has: 'nothing' };
const CORRUPT: ReplicaFacts = { ...INTACT, has: 'corrupt', loss: 'partial' };
const WIPED: ReplicaFacts = { ...INTACT, has: 'nothing', loss: 'outright' };
const APART: ReplicaFacts = { ...WIPED, hasMetAll: false };
const TAIL: ReplicaFacts = { ...APART, loss: 'tail' };
const UNWITNESSED: ReplicaFacts = { ...APART, loss: 'unwitnessed' };

type Row = [
  title: string,
  replicas: ReplicaFacts[],
  expected: Exception | undefined,
  key?: Partial<KeyFacts>,
];

const TABLE: readonly Row[] = [
  ['two outright losses beside an intact copy', [WIPED, WIPED, INTACT], undefined],
  ['all copies lost, and all replicas have met', [WIPED, WIPED, STALE], 'all copies lost'],
  ['all copies lost, and a replica is out of reach', [APART, APART, STALE], undefined],
  ['the only replica loses its copy', [WIPED], 'all copies lost'],
  ['a corrupt, a wiped and a stale replica', [CORRUPT, WIPED, STALE], undefined],
  ['two tails with an unsynced write', [TAIL, TAIL, INTACT], 'power outage', { isUnsynced: true }],
  ['two tails with a synced write', [TAIL, TAIL, INTACT], undefined],
  ['one tail beside a stale replica', [TAIL, INTACT, STALE], undefined, { isUnsynced: true }],
  ['a tail beside an outright loss', [TAIL, APART, INTACT], undefined, { isUnsynced: true }],
  ['an unwitnessed rollback beside a stale replica', [UNWITNESSED, INTACT, STALE], 'unwitnessed rollback'],
  [
    'the same if the stale replica has damage elsewhere',
    [UNWITNESSED, INTACT, { ...STALE, loss: 'partial' }],
    'unwitnessed rollback',
  ],
  ['the same if damage has taken the write', [UNWITNESSED, INTACT, { ...APART, loss: 'partial' }], undefined],
  ['an unwitnessed rollback beside two intact copies', [UNWITNESSED, INTACT, INTACT], undefined],
  [
    'the same after a collected delete',
    [UNWITNESSED, INTACT, INTACT],
    'unwitnessed rollback',
    { isCollected: true },
  ],
];

for (const [title, replicas, expected, key] of TABLE)
  t.test(`${title}: ${expected ?? 'no exception'}`, async (t) => {
    t.equal(exceptionFor({ replicas, isUnsynced: false, isCollected: false, ...key }), expected);
  });

t.test('a register allows the last value and writes in doubt, but no earlier value', async (t) => {
  const register = new Register();
  register.onWrite(1000, 'done', 0);
  register.onIncrement(1001, 0);
  register.onIncrement(undefined, 0);
  register.onWrite(2000, 'in doubt', 0);
  const values = [0, 1000, 1001, 1002, 1003, 2000, 2001, 3000];
  t.strictSame(
    values.filter((value) => register.allows(value)),
    [1001, 1002, 2000, 2001],
  );
  t.strictSame(
    values.filter((value) => !register.canHaveHeld(value)),
    [1003, 3000],
  );
});
