/** What counts as a step of this log, and what as one that was lost. */
import t from 'tap';
import { ANY_STEPS, LogHistory } from '../../src/replication/recovery/log-history.ts';

/** A run that takes so many steps after its first, on what an earlier one has left. */
function run(name: string, steps: number, on?: LogHistory, explained = 0): LogHistory {
  const history = new LogHistory(on?.encode(), name, explained);
  for (let i = 0; i < steps; i++) history.advance();
  return history;
}

const last = ({ run: name, step }: LogHistory) => ({ run: name, step });

t.test('the log history continues across runs', async (t) => {
  const first = run('r1', 3);
  const second = run('r2', 2, first);
  t.strictSame([first.step, second.step], [4, 7]);
  for (const history of [first, second]) t.ok(second.has(last(history)));
  t.notOk(first.has(last(second)));
});

t.test('a rollback to a copy is detected, however often and long the copy has run', async (t) => {
  const copied = run('r1', 3);
  const lost = [run('r1', 5), run('r2', 0, copied), run('r3', 0, run('r2', 0, copied))];
  let copy = copied;
  for (let i = 0; i < 10; i++) {
    copy = run(`again-${i}`, 10, copy);
    for (const history of lost) t.notOk(copy.has(last(history)), `${history.run} in start ${i}`);
  }
  t.ok(copy.has(last(copied)));
});

t.test('a loss that is being recovered is not reported again', async (t) => {
  const copied = run('r1', 3);
  const lost = run('r3', 5, run('r2', 5, copied));
  const copy = run('r4', 0, copied);
  copy.skipTo(last(lost));
  t.ok(copy.has(last(lost)));
  t.ok(copy.has({ run: 'r2', step: 6 }));
  t.ok(run('r5', 0, copy).has(last(lost)), 'nor after the next start');
  t.ok(copy.step > lost.step, 'what comes now is told apart from it');
});

t.test('a known loss accounts for the steps that are missing', async (t) => {
  const stored = run('r1', 3);
  const next = run('r2', 0, stored, 3);
  t.ok(next.has({ run: 'r1', step: stored.step + 3 }));
  t.notOk(next.has({ run: 'r1', step: stored.step + 30 }), 'a minute is more than that');
  t.ok(run('r2', 0, stored, ANY_STEPS).has({ run: 'r1', step: stored.step + 30 }));
  t.notOk(next.has({ run: 'later', step: stored.step + 1 }), 'a lost tail never includes the start of a run');
});

t.test('the stored history stays small, and a malformed one counts as absent', async (t) => {
  let history = run('r0', 1);
  const first = last(history);
  for (let i = 1; i < 500; i++) history = run(`r${i}`, 1, history);
  t.ok(history.encode().length < 1500);
  t.ok(history.has(first));
  t.equal(new LogHistory(Uint8Array.of(1, 2, 3), 'r', 0).step, 1);
});
