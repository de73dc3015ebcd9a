/** Histories with appends: each that cannot have happened is distinguished from the one that can. */
import t from 'tap';
import { markOf } from './appends.ts';
import { findViolation, type Operation } from './linearizability.ts';

const [A, B] = [markOf('a'), markOf('b')];

/** Operations in the order of their calls, each a tenth longer than the time to the next, by default. */
const history = (...operations: Partial<Operation>[]): Operation[] =>
  operations.map((operation, i) => ({
    kind: 'read',
    value: '',
    calledAt: i,
    returnedAt: i + 0.5,
    ...operation,
  }));

const set = (value: string, more: Partial<Operation> = {}): Partial<Operation> => ({
  kind: 'write',
  value,
  ...more,
});
const append = (before: string | undefined, value: string, more: Partial<Operation> = {}) => ({
  ...{ kind: 'append' as const, value },
  ...(before === undefined ? { returnedAt: Infinity } : { before }),
  ...more,
});
const read = (value: string): Partial<Operation> => ({ kind: 'read', value });

const POSSIBLE: Readonly<Record<string, Operation[]>> = {
  'one after the other': history(set('v1'), append('v1', A), append(`v1${A}`, B), read(`v1${A}${B}`)),
  'answered with its length': history({ kind: 'append', value: A, length: A.length }, read(A)),
  'to an absent key': history(append('', A), read(A), append(A, B), read(A + B), set(''), read('')),
  'an unknown one that a client has seen': history(
    set('v1'),
    append(undefined, A),
    read('v1'),
    read(`v1${A}`),
  ),
  'an unknown one that no client has seen': history(set('v1'), append(undefined, A), append('v1', B)),
  'replaced before it was read': history(set('v1'), append('v1', A), set('v2'), read('v2')),
};

const IMPOSSIBLE: Readonly<Record<string, Operation[]>> = {
  'two built on one value': history(set('v1'), append('v1', A), append('v1', B)),
  'one applied twice': history(set('v1'), append(undefined, A), read(`v1${A}${B}${A}`)),
  'one applied again after it was replaced': history(
    append(undefined, A),
    read(A),
    set('v1'),
    read(`v1${A}`),
  ),
  'answered with a wrong length': history(set('v1'), { kind: 'append', value: A, length: 1 }, read(`v1${A}`)),
  'lost again': history(set('v1'), append('v1', A), read('v1')),
  'seen before it began': history(set('v1'), read(`v1${A}`), append('v1', A)),
  'built on what was replaced': history(set('v1'), set('v2'), append('v1', A), read('v2')),
  'back after it was replaced': history(set('v1'), append('v1', A), set('v2'), read('v2'), read(`v1${A}`)),
  'to an absent key that was there': history(set('v1'), append('', A)),
};

t.test('legal histories pass', async (t) => {
  for (const [name, operations] of Object.entries(POSSIBLE))
    t.equal(findViolation(operations), undefined, name);
});

t.test('illegal histories are detected', async (t) => {
  for (const [name, operations] of Object.entries(IMPOSSIBLE)) t.ok(findViolation(operations), name);
});
