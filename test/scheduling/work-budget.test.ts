/** How the work budget shares turns, on its own. */
import t from 'tap';
import { spend } from '../../src/base/work-meter.ts';
import { pause } from '../../src/ports/pause.ts';
import { POSTPONED, Ticket, WORK_LIMITS, WorkBudget } from '../../src/scheduling/work-budget.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const { atomicSteps, turnSteps } = WORK_LIMITS;

function rig() {
  const clock = new VirtualClock();
  const work = new WorkBudget(clock);
  const counts = { done: 0, refused: 0 };
  const start = (count: number, run: () => void): void => {
    for (let i = 0; i < count; i++)
      work.run(run).then(
        () => counts.done++,
        () => counts.refused++,
      );
  };
  const until = (isDone: () => boolean) => clock.runUntil(clock.monotonicMs() + 100_000, isDone);
  return { clock, work, counts, start, until };
}

t.test('endless runs take a turn each, and all are refused', async (t) => {
  const { work, counts, start, until } = rig();
  start(100, () => {
    for (;;) spend(10_000);
  });
  await until(() => counts.refused === 100);
  t.matchStrict(work.status(), { refusals: 100, waiting: 0 });
  t.ok(work.counters.turnStepsMax <= atomicSteps + 2 * turnSteps);
});

t.test('many short runs are spread over turns', async (t) => {
  const { work, counts, start, until } = rig();
  start(1000, () => spend(work.trialSteps));
  await until(() => counts.done === 1000);
  t.equal(counts.done, 1000);
  t.ok(work.counters.turnStepsMax <= turnSteps + work.trialSteps);
});

t.test('a cheap run does not wait behind long or short ones', async (t) => {
  const { work, start } = rig();
  start(10, () => spend(turnSteps));
  start(100, () => spend(work.trialSteps));
  t.not(
    work.attempt(new Ticket('read'), () => spend(1000)),
    POSTPONED,
  );
});

t.test('a run that catches the error is refused all the same', async (t) => {
  const running = rig().work.run(() => t.throws(() => spend(atomicSteps + 1)));
  await t.rejects(running, { code: 'TOO_LARGE', definite: true });
});

t.test('a long run may be repeated during the rest that it has caused', async (t) => {
  const { clock, work } = rig();
  const attempt = (ticket: Ticket) => work.attempt(ticket, () => spend(atomicSteps));
  const ticket = new Ticket('transaction');
  attempt(ticket);
  await clock.settle();
  t.equal(attempt(new Ticket('transaction')), POSTPONED);
  t.not(attempt(ticket), POSTPONED);
});

t.test('a request that is slow to load its keys is not starved by a backlog', async (t) => {
  const { clock, work, counts, start, until } = rig();
  start(2000, () => spend(turnSteps / 2));
  const ticket = new Ticket('write');
  let hasRun = false;
  void (async () => {
    while (work.attempt(ticket, () => spend(turnSteps)) === POSTPONED) {
      await new Promise<void>((resolve) => work.wait(ticket, resolve));
      await pause(clock, 301);
    }
    hasRun = true;
  })();
  await until(() => hasRun);
  t.ok(hasRun && counts.done < 1000, `after ${counts.done} others`);
});
