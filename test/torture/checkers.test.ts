/** The checkers accept correct histories and reject each kind of wrong one. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { isLinearizable, type Operation as RegisterOperation } from '../support/linearizability.ts';
import { registerHistory } from '../support/linearizability-histories.ts';
import { RecordedTransaction } from '../support/recorded-transaction.ts';
import { checkAvailability, checkTransactionErrors } from './availability.ts';
import { faultSchedule } from './faults.ts';
import type { Operation, Outcome } from './history.ts';
import type { Command, Reply } from './model.ts';
import { checkKey } from './safety.ts';

const FAILED: Outcome = { status: 'failed', error: 'BUSY' };
const UNKNOWN: Outcome = { status: 'unknown', error: 'TIMEOUT' };

/** @param call the kind of command, then its arguments, as `compareAndSet a b`. */
function op(startMs: number, endMs: number, call: string, result: Reply | Outcome = true): Operation {
  const [kind, ...args] = call.split(' ');
  const fields =
    args.length === 2 ? { expected: args[0], value: args[1] } : args.length === 1 ? { value: args[0] } : {};
  const outcome: Outcome =
    typeof result === 'object' && result !== null ? result : { status: 'ok', reply: result };
  return { client: 'c', command: { kind, ...fields } as Command, outcome, startMs, endMs };
}

const granted = (fencingToken: number): Outcome => ({ status: 'ok', reply: true, fencingToken });

t.test('correct histories pass', async (t) => {
  const histories: Record<string, Operation[]> = {
    'concurrent increments in either order': [
      op(0, 5, 'increment', 2),
      op(1, 4, 'increment', 1),
      op(6, 7, 'get', '2'),
    ],
    'an unknown increment takes effect late': [
      op(0, 1, 'increment', UNKNOWN),
      op(2, 3, 'get', null),
      op(8, 9, 'get', '1'),
    ],
    'an unknown write never takes effect': [
      op(0, 1, 'set a', UNKNOWN),
      op(2, 3, 'setIfAbsent b'),
      op(4, 5, 'get', 'b'),
    ],
    'an unknown append shows only in a length': [op(0, 1, 'append xx', UNKNOWN), op(2, 3, 'append y', 3)],
    'an unobserved value refuses a setIfAbsent': [
      op(0, 1, 'set a', UNKNOWN),
      op(2, 3, 'setIfAbsent b', false),
    ],
    'a definite error has no effect': [op(0, 1, 'set a', FAILED), op(2, 3, 'get', null)],
    'an increment of text is refused': [
      op(0, 1, 'set a'),
      op(2, 3, 'increment', false),
      op(4, 5, 'get', 'a'),
    ],
    'compareAndSet is refused spuriously': [
      op(0, 1, 'set a'),
      op(2, 3, 'compareAndSet a b', false),
      op(4, 5, 'compareAndSet a c'),
    ],
    'a lock changes hands': [
      op(0, 1, 'lock a', granted(1)),
      op(2, 3, 'lock b', false),
      op(4, 7, 'release a'),
      op(5, 6, 'lock c', granted(2)),
    ],
  };
  for (const [name, history] of Object.entries(histories)) t.equal(checkKey(history), undefined, name);
});

t.test('wrong histories fail with the right reason', async (t) => {
  const NOT_LINEARIZABLE = /^not linearizable/;
  const cases: [name: string, reason: RegExp, ...history: Operation[]][] = [
    ['a stale read', NOT_LINEARIZABLE, op(0, 1, 'set a'), op(2, 3, 'set b'), op(4, 5, 'get', 'a')],
    ['a lost increment', NOT_LINEARIZABLE, op(0, 3, 'increment', 1), op(1, 2, 'increment', 1)],
    [
      'an increment counted twice',
      /increment\(\) -> 1\] took effect twice/,
      op(0, 1, 'increment', 1),
      op(2, 3, 'get', '2'),
    ],
    [
      'an unknown increment counted twice',
      /took effect twice/,
      op(0, 1, 'increment', UNKNOWN),
      op(2, 3, 'get', '2'),
    ],
    [
      'an append applied twice',
      /append\("X"\).* twice/,
      op(0, 9, 'append X', 3),
      op(1, 2, 'append y', 2),
      op(10, 11, 'get', 'XyX'),
    ],
    [
      'a late getAndDelete',
      /getAndDelete.*"not done"/,
      op(0, 1, 'getAndDelete', null),
      op(2, 3, 'set a'),
      op(4, 5, 'get', null),
    ],
    [
      'a late setIfAbsent',
      /"not done"/,
      op(0, 1, 'set a'),
      op(2, 3, 'setIfAbsent b', false),
      op(4, 5, 'delete'),
      op(6, 7, 'get', 'b'),
    ],
    [
      'a refused compareAndSet that wrote',
      /"not done"/,
      op(0, 1, 'set a'),
      op(2, 3, 'compareAndSet a b', false),
      op(4, 5, 'get', 'b'),
    ],
    ['a false definite error', /despite a definite error/, op(0, 1, 'set a', FAILED), op(2, 3, 'get', 'a')],
    ['an effect before its request', NOT_LINEARIZABLE, op(0, 1, 'get', 'a'), op(2, 3, 'set a', UNKNOWN)],
    [
      'one value taken twice',
      NOT_LINEARIZABLE,
      op(0, 1, 'set a'),
      op(2, 5, 'getAndDelete', 'a'),
      op(3, 4, 'getAndDelete', 'a'),
    ],
    [
      'two winners of compareAndSet',
      NOT_LINEARIZABLE,
      op(0, 1, 'set a'),
      op(2, 5, 'compareAndSet a b'),
      op(3, 4, 'compareAndSet a c'),
    ],
    ['setIfPresent on an absent key', NOT_LINEARIZABLE, op(0, 1, 'setIfPresent a')],
    [
      'two holders of a lock',
      NOT_LINEARIZABLE,
      op(0, 3, 'lock a', granted(1)),
      op(1, 2, 'lock b', granted(2)),
    ],
    [
      'a lock lost by its holder',
      NOT_LINEARIZABLE,
      op(0, 1, 'lock a', granted(1)),
      op(2, 3, 'release a', false),
    ],
    [
      'a repeated fencing token',
      /^fencing token 7/,
      op(0, 1, 'lock a', granted(7)),
      op(2, 3, 'release a'),
      op(4, 5, 'lock b', granted(7)),
    ],
  ];
  for (const [name, reason, ...history] of cases)
    t.matchStrict(checkKey(history)?.reason ?? 'passed', reason, name);
});

t.test('a search that exceeds its budget is not a pass', async (t) => {
  const history = [op(0, 5, 'set a'), op(1, 4, 'set b'), op(6, 7, 'get', 'a')];
  t.equal(checkKey(history), undefined);
  t.equal(checkKey(history, 2)?.reason, 'the search was inconclusive');
});

t.test('many unknown appends that no client observed stay cheap', async (t) => {
  const unknown = Array.from({ length: 30 }, (_, i) => op(0, 1, `append x${i + 10}`, UNKNOWN));
  t.equal(checkKey([...unknown, op(2, 3, 'append y', 46)], 1000), undefined);
});

t.test('the search agrees with the register checker on random histories', async (t) => {
  const verdicts = Array.from({ length: 400 }, (_, seed) => {
    const random = new SeededRandom(seed);
    const history = registerHistory(random, { operations: 30, clients: 4, unknown: 0.15 });
    // One read gets the value of a neighbour, which is wrong about half of the time.
    const at = history.findIndex(({ kind }, i) => kind === 'read' && i > 10);
    if (at >= 0) history[at] = { ...history[at]!, value: history[at - random.below(6)]!.value };
    return {
      seed,
      expected: isLinearizable(history),
      found: checkKey(history.map(fromRegister)) === undefined,
    };
  });
  t.strictSame(
    verdicts.filter(({ expected, found }) => expected !== found),
    [],
  );
  const wrong = verdicts.filter(({ expected }) => !expected).length;
  t.ok(wrong > 40 && wrong < 360, `${wrong} of 400 histories are wrong`);
});

function fromRegister({ kind, value, calledAt, returnedAt }: RegisterOperation): Operation {
  const call = kind === 'read' ? 'get' : value === '' ? 'delete' : `set ${value}`;
  const reply = kind === 'read' ? value || null : true;
  return op(calledAt, returnedAt, call, returnedAt === Infinity ? UNKNOWN : reply);
}

t.test('availability is judged separately between and during faults', async (t) => {
  const episodes = [{ description: 'pause', startMs: 10_000, endMs: 20_000 }];
  const problemsOf = (make: (atMs: number) => Operation, everyMs = 10) => {
    const history = Array.from({ length: 30_000 / everyMs }, (_, i) => make(i * everyMs));
    return checkAvailability(history, episodes, { startMs: 0, endMs: 30_000 }).problems.join('\n');
  };
  const failing = (fromMs: number, toMs: number) => (atMs: number) =>
    op(atMs, atMs + 1, 'set a', atMs >= fromMs && atMs < toMs ? FAILED : true);
  const onlyReading = (atMs: number) =>
    atMs > 11_000 && atMs < 17_000 ? op(atMs, atMs + 1, 'get', null) : op(atMs, atMs + 1, 'set a');
  t.equal(problemsOf(failing(0, 100)), '', '0.5 % errors between faults');
  t.equal(problemsOf(failing(11_000, 13_000)), '', '20 % errors during faults');
  t.matchStrict(problemsOf(failing(0, 300)), /^error rate above 1 %: 30 of \d+ between faults/);
  t.matchStrict(problemsOf(failing(11_000, 14_000)), /^error rate above 25 %: 300 of \d+ during faults/);
  t.equal(problemsOf(onlyReading), 'no write was acknowledged from 11.001 to 17.001');
  t.matchStrict(problemsOf(failing(0, 0), 1000), /^only \d+ operations ran between faults/);
});

t.test('a seed fixes the fault schedule, and each round has every fault', async (t) => {
  const scheduleOf = (seed: number) => {
    const schedule = faultSchedule(new SeededRandom(seed));
    return Array.from({ length: 13 }, () => schedule.next().value.description);
  };
  t.strictSame(scheduleOf(1), scheduleOf(1));
  t.strictNotSame(scheduleOf(1), scheduleOf(2));
  const verbs = [...new Set(scheduleOf(1).map((description) => description.split(' ')[0]))].sort();
  t.strictSame(verbs, ['delay', 'drop', 'hold', 'join', 'kill', 'leave', 'pause', 'reset', 'wipe']);
});

t.test('errors of transactions count against availability, and conflicts do not', async (t) => {
  const problemsAfter = (end: (transaction: RecordedTransaction) => void) => {
    const transaction = new RecordedTransaction('c', () => 1);
    end(transaction);
    return checkTransactionErrors([transaction], [], { startMs: 0, endMs: 2 }).problems;
  };
  t.strictSame(
    problemsAfter((transaction) => transaction.conflicted()),
    [],
  );
  t.matchStrict(
    problemsAfter((transaction) => transaction.failed('BUSY', true)).join(),
    /1 of 1 between faults\n.* -> BUSY$/,
  );
});
