import t from 'tap';
import { findBackupProblems } from './backups.ts';

const write = (value: string, calledAt: number, returnedAt: number) =>
  ({ kind: 'write', value, calledAt, returnedAt, quorum: 2 }) as const;
const histories = new Map([
  ['order', [write('o1', 11, 12)]],
  ['payment', [write('p1', 13, 14), write('p2', 30, 31)]],
  ['old', [write('x', 1, 2)]],
  ['log', [write('l', 1, 2), { ...write('+a;', 13, 14), kind: 'append' as const, before: 'l' }]],
  ['last', [write('z', 15, 16)]],
]);

for (const [name, content, problem] of [
  ['a cut before the concurrent writes', { old: 'x', log: 'l' }, undefined],
  ['a cut between them', { old: 'x', log: 'l', order: 'o1' }, undefined],
  ['a cut after them', { old: 'x', order: 'o1', log: 'l+a;', payment: 'p1', last: 'z' }, undefined],
  ['a payment without its order', { old: 'x', log: 'l', payment: 'p1' }, /^order: /],
  ['a write from before the backup is missing', { log: 'l' }, /^old: /],
  ['an append is missing', { old: 'x', log: 'l', order: 'o1', payment: 'p1', last: 'z' }, /^log: .*append/],
  ['a write from after the cut', { old: 'x', log: 'l+a;', payment: 'p2', last: 'z' }, /after its cut/],
] as const)
  t.test(name, async (t) => {
    const backup = { by: 'backup', calledAt: 10, begunAt: 20, entries: Object.entries(content) };
    const problems = findBackupProblems(backup, histories, 3);
    if (problem === undefined) t.strictSame(problems, []);
    else t.matchStrict(problems[0], problem);
  });
