import t from 'tap';
import type {
  Disturbances,
  Pop,
  PopHistory,
  Push,
  Snapshot,
  StreamHistory,
  StreamState,
  Wait,
} from '../queues/records.ts';
import { checkPops } from './pops.ts';
import { checkStream } from './streams.ts';

const CALM: Disturbances = { crashes: [], stops: [], doubts: [] };
const at = (calledAt: number) => ({ by: 'c', calledAt, returnedAt: calledAt + 5 });
const onA = (atMs: number) => [{ node: 'a', atMs }];
const wait = (atMs: number, jobs: string[]): Wait => ({
  ...at(atMs),
  node: 'a',
  timeoutMs: 5,
  ending: jobs.length > 0 ? 'served' : 'timeout',
  jobs,
});
const push = (atMs: number, job: string, key = 'high'): Push => ({ ...at(atMs), outcome: 'ok', key, job });
const pop = (atMs: number, jobs: string[], rest: Partial<Pop> = {}): Pop => ({
  ...wait(atMs, jobs),
  keys: ['high', 'low'],
  count: 1,
  takesOldest: true,
  destination: undefined,
  ...rest,
});
const snapshot = (atMs: number, key?: string): Snapshot => ({
  ...at(atMs),
  contents: key === undefined ? [] : [{ key, job: 'x' }],
});

const TWO = [push(0, 'x'), push(10, 'y')];
const CUT_OFF = pop(20, [], { ending: 'lost' });
const MOVE = pop(20, ['x'], { destination: 'active' });
const TWICE = [pop(20, ['x']), pop(30, ['x'])];
const REVERSED = [pop(20, ['y']), pop(30, ['x'])];

/** By default, `x` is pushed at 0 ms, and the queue is finally empty. */
const POP_CASES: [name: string, given: Partial<PopHistory & Disturbances>, problem?: RegExp][] = [
  ['a popped job', { pops: [pop(20, ['x'])] }],
  ['a job that stays', { snapshots: [snapshot(99, 'high')] }],
  ['an indeterminate push without effect', { pushes: [{ ...push(0, 'x'), outcome: 'unknown' }] }],
  [
    'a refused push with effect',
    { pushes: [{ ...push(0, 'x'), outcome: 'failed' }], pops: [pop(20, ['x'])] },
    /not pushed/,
  ],
  ['a loss with the node', { pops: [CUT_OFF], crashes: onA(22) }],
  ['a loss at a graceful stop', { pops: [CUT_OFF], stops: onA(22), crashes: onA(50) }, /x is lost/],
  ['a stop before a job is put back', { pops: [{ ...CUT_OFF, ending: 'left' }], stops: onA(30) }],
  ['a loss with another node', { pops: [{ ...CUT_OFF, node: 'b' }], crashes: onA(22) }, /x is lost/],
  ['two losses by one pop', { pushes: TWO, pops: [CUT_OFF], crashes: onA(22) }, /y is lost/],
  [
    'a loss before the crash',
    { pops: [CUT_OFF], crashes: onA(22), snapshots: [snapshot(10), snapshot(99)] },
    /x is lost/,
  ],
  ['a loss by a move', { pops: [{ ...CUT_OFF, destination: 'active' }], crashes: onA(22) }, /x is lost/],
  ['a move', { pops: [MOVE], snapshots: [snapshot(99, 'active')] }],
  ['half a move', { pops: [MOVE] }, /missing from the destination/],
  [
    'an unreported move',
    { pops: [{ ...MOVE, jobs: [], ending: 'timeout' }], snapshots: [snapshot(99, 'active')] },
    /no client was told/,
  ],
  ['a duplicate in doubt', { pops: TWICE, doubts: onA(25) }],
  ['a duplicate after an earlier doubt', { pops: TWICE, doubts: onA(15) }, /duplicated/],
  ['a later job first', { pushes: TWO, pops: REVERSED }, /skipped x/],
  ['a later key first', { pushes: [push(10, 'x'), push(0, 'y', 'low')], pops: REVERSED }, /skipped x/],
  [
    'a later job while the first is put back',
    { pushes: TWO, pops: [pop(10, [], { ending: 'left' }), ...REVERSED] },
  ],
  ['a timeout beside a job', { pops: [pop(20, []), pop(30, ['x'])] }, /skipped x/],
  ['an early timeout', { pushes: [], pops: [pop(20, [], { timeoutMs: 50 })] }, /early/],
];

for (const [name, given, problem = /^$/] of POP_CASES)
  t.test(`pops: ${name}`, async (t) => {
    const all = { ...CALM, pushes: [push(0, 'x')], pops: [], snapshots: [snapshot(99)], ...given };
    const found = checkPops(all, all).problems.join();
    t.ok(problem.test(found), found || 'no problem');
  });

const [X, Y] = [
  { id: '9-1', job: 'x' },
  { id: '10-0', job: 'y' },
];
const done = (atMs: number, entry: typeof X) => ({ ...at(atMs), ...entry, outcome: 'ok' as const });
const read = (after: string, ...jobs: string[]) => ({ ...wait(20, jobs), after });
const DELIVERED = { reads: [read('>', 'x')], lastDeliveredId: X.id, pending: [X.id] };

/** By default, `x` and then `y` are added, and not read. */
const STREAM_CASES: [name: string, given: Partial<StreamHistory & StreamState>, problem?: RegExp][] = [
  ['reads in order', { reads: [read('0-0', 'x', 'y'), read(X.id, 'y')] }],
  ['a read with a gap', { reads: [read('0-0', 'y')] }, /instead of x/],
  ['an old entry after $', { reads: [read('$', 'y')] }, /the earlier y/],
  ['a falling id', { appends: [done(0, Y), done(10, X)] }, /ids do not grow/],
  ['a trimmed entry', { entries: [Y], lengthMax: 1 }],
  ['a missing entry', { entries: [Y] }, /x is lost/],
  ['a repeated append', { entries: [X, Y, { ...Y, id: '10-1' }] }, /added twice/],
  ['a pending entry', DELIVERED],
  ['a forgotten delivery', { ...DELIVERED, pending: [] }, /neither pending nor/],
  ['a forgotten XACK', { ...DELIVERED, acks: [done(30, X)] }, /after its XACK/],
  ['an unreported delivery', { ...DELIVERED, reads: [] }, /no client was told/],
  ['a repeated delivery', { ...DELIVERED, reads: [read('>', 'x'), read('>', 'x')] }, /duplicated/],
  ['a delivery without effect', { reads: DELIVERED.reads }, /still new/],
];

for (const [name, given, problem = /^$/] of STREAM_CASES)
  t.test(`streams: ${name}`, async (t) => {
    const last = { entries: [X, Y], pending: [], lastDeliveredId: '0-0', ...given };
    const history = {
      lengthMax: Infinity,
      appends: [done(0, X), done(10, Y)],
      reads: [],
      acks: [],
      last,
      ...given,
    };
    const found = checkStream(history, CALM).problems.join();
    t.ok(problem.test(found), found || 'no problem');
  });
