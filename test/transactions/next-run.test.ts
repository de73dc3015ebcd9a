/** What a transaction does next, for each place and reason. */

import t from 'tap';
import { definite, indefinite, KvError } from '../../src/base/errors.ts';
import { OutOfMemory } from '../../src/ports/worker.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import type { JobState } from '../../src/transactions/job-state.ts';
import { LimitError } from '../../src/transactions/limits.ts';
import {
  hasRepeatedTooOften,
  mustLockSingleKey,
  nextRun,
  type Place,
  type Reasons,
} from '../../src/transactions/next-run.ts';
import {
  ALONE,
  CONFLICT,
  DEFERRED,
  LACKS_PAGES,
  LISTING_CHANGED,
  lacksListings,
  NEEDS_WORKER,
  NOTHING_WRITTEN,
  OVERTAKES_WAITERS,
  overLimit,
  READY,
  WATCH_CHANGED,
} from '../../src/transactions/run-end.ts';

const limitsOf = (most: number) => ({
  keysMax: most,
  writtenBytesMax: most,
  copiedBytesMax: most,
  heldBytesMax: most,
});

const SCRIPT: JobState = {
  isReadOnly: false,
  isSplittableDelete: false,
  isForwarded: false,
  hasProgram: true,
  terms: NODE_TERMS.with({ timeout: 'default' }),
  inputSize: { bytes: 0, heldBytes: 0 },
  attemptKind: 'shared',
  room: 'assumed',
  runsOnWorker: false,
  keys: { size: 2 },
  deadline: { remainingMs: 1, wasAdvancing: true },
  limits: limitsOf(100),
  largeLimits: limitsOf(1000),
  mayBecomeLarge: true,
  mayHaveNeedlessKeys: false,
  wasLastRunPostponed: false,
  pageLoads: 0,
  pageLosses: 0,
  failures: 0,
};
const LARGE = { attemptKind: 'large', limits: SCRIPT.largeLimits, mayBecomeLarge: false } as const;
const FORWARDED = { isForwarded: true, hasProgram: false, mayBecomeLarge: false };
const OVERDUE = { deadline: { remainingMs: 0, wasAdvancing: true } };
const MISLED = { mayHaveNeedlessKeys: true };
const READER = { isReadOnly: true };
const keys = (size: number) => ({ keys: { size } });
const input = (bytes: number, scripts = 0) => ({ inputSize: { bytes, scripts, heldBytes: 0 } });

const failed = (error: KvError) => ({ kind: 'failed', error }) as const;
const interrupted = (error: KvError) => ({ kind: 'interrupted', error }) as const;
const ARRIVED = { kind: 'arrived' } as const;
const LACKS_KEYS = { kind: 'lacks keys', writes: NOTHING_WRITTEN } as const;
const PAGES_LOST = { kind: 'pages lost', error: definite('QUORUM_UNAVAILABLE', '') } as const;
const POSTPONED = { kind: 'postponed', isBrief: false } as const;
const TIMED_OUT = interrupted(definite('QUORUM_TIMEOUT', ''));
const IN_DOUBT = indefinite('QUORUM_TIMEOUT', '');
const FULL = failed(definite('NO_SPACE', ''));
const TOO_MANY_KEYS = overLimit('keysMax');

function describe(step: ReturnType<typeof nextRun>): string {
  if (step.kind === 'leave') return `leave: ${step.setback.kind}`;
  if (step.kind === 'start over')
    return [step.kind, step.change, step.waitsForBudget && 'wait'].filter(Boolean).join(': ');
  if (step.kind !== 'fail' || !(step.error instanceof KvError)) return step.kind;
  return `${step.error.definite ? 'fail' : 'in doubt'}: ${step.error.code}`;
}

function table<P extends Place>(place: P, rows: [Reasons[P], Partial<JobState>, string][]): void {
  t.test(place, async (t) => {
    for (const [reason, state, expected] of rows)
      t.equal(
        describe(nextRun({ ...SCRIPT, ...state }, place, reason)),
        expected,
        `${reason.kind} ${JSON.stringify(state)}`,
      );
  });
}

table('at start', [
  [ARRIVED, input(100, 25), 'run'],
  [ARRIVED, input(101), 'become large'],
  [ARRIVED, input(0, 26), 'become large'],
  [ARRIVED, { ...input(101), ...keys(1) }, 'run'],
  [ARRIVED, { ...input(101), ...READER }, 'run'],
  [ARRIVED, { ...input(101), ...FORWARDED }, 'run'],
  [{ kind: 'listed', keyCount: 100 }, {}, 'run'],
  [{ kind: 'listed', keyCount: 101 }, {}, 'become large'],
  [{ kind: 'listed', keyCount: 101 }, READER, 'run'],
  [{ kind: 'keys keep changing' }, { ...READER, ...keys(1000) }, 'become large'],
  [{ kind: 'keys keep changing' }, { ...READER, ...keys(1001) }, 'fail: TOO_LARGE'],
  [{ kind: 'keys keep changing' }, { ...READER, mayBecomeLarge: false }, 'start over: always lock'],
  [{ kind: 'keys keep changing' }, { ...READER, mayBecomeLarge: false, ...keys(101) }, 'fail: TOO_LARGE'],
  [{ kind: 'fields keep expiring' }, READER, 'start over: always lock'],
  [TIMED_OUT, keys(64), 'fail: QUORUM_TIMEOUT'],
  [TIMED_OUT, keys(65), 'become large'],
  [TIMED_OUT, { runsOnWorker: true }, 'become large'],
  [TIMED_OUT, OVERDUE, 'become large'],
  [TIMED_OUT, { ...OVERDUE, ...LARGE }, 'fail: QUORUM_TIMEOUT'],
  [TIMED_OUT, { ...OVERDUE, terms: NODE_TERMS }, 'fail: QUORUM_TIMEOUT'],
  [TIMED_OUT, { deadline: { remainingMs: 0, wasAdvancing: false } }, 'fail: QUORUM_TIMEOUT'],
  [interrupted(IN_DOUBT), OVERDUE, 'in doubt: QUORUM_TIMEOUT'],
  [interrupted(FULL.error), OVERDUE, 'fail: NO_SPACE'],
]);

table('on snapshot', [
  [WATCH_CHANGED, {}, 'reply'],
  [LACKS_KEYS, {}, 'start over'],
  [LACKS_PAGES, {}, 'load pages'],
  [READY, {}, 'run'],
  [PAGES_LOST, { pageLosses: 4 }, 'start over'],
  [PAGES_LOST, { pageLosses: 5 }, 'fail: QUORUM_UNAVAILABLE'],
  [NEEDS_WORKER, {}, 'run on worker'],
  [NEEDS_WORKER, { hasProgram: false }, 'fail: TOO_LARGE'],
  [lacksListings([]), {}, 'load listings'],
  [overLimit('copiedBytesMax'), READER, 'fail: TOO_LARGE'],
]);

table('after atomic operation', [
  [LACKS_PAGES, {}, 'load pages'],
  [READY, {}, 'start over'],
  [NEEDS_WORKER, {}, 'start over'],
  [OVERTAKES_WAITERS, {}, 'start over'],
  [POSTPONED, { wasLastRunPostponed: true }, 'start over: wait'],
  [overLimit('copiedBytesMax'), {}, 'become large'],
]);

table('in shared attempt', [
  [WATCH_CHANGED, {}, 'validate'],
  [LACKS_PAGES, { pageLoads: 15 }, 'load pages'],
  [LACKS_PAGES, { pageLoads: 16 }, 'leave: alone'],
  [NEEDS_WORKER, {}, 'leave: alone'],
]);

table('in own attempt', [
  [lacksListings([]), {}, 'validate'],
  [LACKS_PAGES, { pageLoads: 16 }, 'load pages'],
  [READY, {}, 'run'],
  [PAGES_LOST, { pageLosses: 4 }, 'leave: conflict'],
  [PAGES_LOST, { pageLosses: 5 }, 'leave: failed'],
  [LACKS_KEYS, keys(99), 'acquire new keys'],
  [LACKS_KEYS, keys(100), 'leave: over limit'],
  [LACKS_KEYS, { ...keys(1000), ...LARGE }, 'acquire new keys'],
  [TOO_MANY_KEYS, {}, 'leave: over limit'],
  [TOO_MANY_KEYS, FORWARDED, 'validate'],
  [NEEDS_WORKER, {}, 'run on worker'],
  [NEEDS_WORKER, FORWARDED, 'leave: failed'],
  [POSTPONED, {}, 'leave: postponed'],
  [POSTPONED, LARGE, 'wait for budget'],
  [{ ...POSTPONED, isBrief: true }, {}, 'wait for budget'],
  [OVERTAKES_WAITERS, {}, 'leave: overtakes waiters'],
]);

table('between attempts', [
  [WATCH_CHANGED, {}, 'reply'],
  [CONFLICT, {}, 'wait for holders'],
  [DEFERRED, {}, 'new attempt'],
  [LISTING_CHANGED, {}, 'list again'],
  [ALONE, {}, 'start over: run alone'],
  [OVERTAKES_WAITERS, {}, 'start over'],
  [POSTPONED, { wasLastRunPostponed: true }, 'start over: wait'],
  [lacksListings([]), FORWARDED, 'fail: TOO_LARGE'],
  [TOO_MANY_KEYS, MISLED, 'become large'],
  [TOO_MANY_KEYS, LARGE, 'fail: TOO_LARGE'],
  [TOO_MANY_KEYS, { largeLimits: SCRIPT.limits }, 'fail: TOO_LARGE'],
  [TOO_MANY_KEYS, { ...LARGE, ...MISLED }, 'start over: drop predicted keys'],
  [TOO_MANY_KEYS, { ...FORWARDED, ...MISLED }, 'fail: TOO_LARGE'],
  [overLimit('writtenBytesMax'), { ...LARGE, ...MISLED }, 'fail: TOO_LARGE'],
  [failed(new LimitError('heldBytesMax', SCRIPT.limits)), { largeLimits: limitsOf(1) }, 'become large'],
  [failed(definite('TOO_LARGE', '')), MISLED, 'start over: drop predicted keys'],
  [failed(IN_DOUBT), { failures: 2 }, 'new attempt'],
  [failed(IN_DOUBT), { failures: 3 }, 'fail: QUORUM_TIMEOUT'],
  [failed(IN_DOUBT), { failures: 3, ...OVERDUE }, 'become large'],
  [failed(IN_DOUBT), FORWARDED, 'fail: QUORUM_TIMEOUT'],
  [failed(definite('QUORUM_CONTESTED', '')), {}, 'new attempt'],
  [{ kind: 'unknown', error: IN_DOUBT }, READER, 'new attempt'],
  [{ kind: 'unknown', error: IN_DOUBT }, { ...READER, failures: 3 }, 'fail: QUORUM_TIMEOUT'],
  [{ kind: 'unknown', error: IN_DOUBT }, OVERDUE, 'in doubt: QUORUM_TIMEOUT'],
  [interrupted(IN_DOUBT), OVERDUE, 'in doubt: QUORUM_TIMEOUT'],
  [interrupted(indefinite('NO_SPACE', '')), {}, 'in doubt: NO_SPACE'],
  [FULL, {}, 'start over: try without room'],
  [FULL, { room: 'unneeded' }, 'fail: NO_SPACE'],
  [FULL, { isSplittableDelete: true }, 'fail: NO_SPACE'],
  [failed(new OutOfMemory()), {}, 'fail: NO_SPACE'],
]);

t.test('repeated runs lead to a lock, and then to the worker', async (t) => {
  const states = [{ pageLoads: 1 }, { pageLoads: 2 }, { runsOnWorker: true }];
  t.strictSame(
    states.map((state) => mustLockSingleKey({ ...SCRIPT, ...state })),
    [false, true, true],
  );
  t.strictSame(
    [hasRepeatedTooOften(31, 31), hasRepeatedTooOften(32, 0), hasRepeatedTooOften(0, 32)],
    [false, true, true],
  );
});
