/** The slack of expiry windows follows adjustments of the wall clock, and nothing else. */
import t from 'tap';
import { writeOf } from '../support/transaction-history.ts';
import { History } from './history.ts';

for (const { name, pauseMs, stepMs, slackMs } of [
  { name: 'a pause between two readings adds no slack', pauseMs: 80, stepMs: 0, slackMs: 1 },
  { name: 'a step forward adds its size', pauseMs: 0, stepMs: 50, slackMs: 51 },
  { name: 'a step back adds its size', pauseMs: 0, stepMs: -50, slackMs: 51 },
])
  t.test(name, async (t) => {
    const clock = { nowMs: 0, pauseMs: 0, stepMs: 0 };
    const history = new History({
      monotonicMs: () => clock.nowMs,
      wallMs() {
        clock.nowMs += clock.pauseMs;
        return 1e12 + clock.nowMs + clock.stepMs;
      },
    });
    history.beginTransaction('c').succeeded([writeOf('k', 'v', 100)]);
    Object.assign(clock, { pauseMs, stepMs });
    history.nowMs();
    t.hasStrict(history.timedTransactions[0]!.accesses[0], {
      window: { from: 100 - slackMs, to: 100 + slackMs },
    });
  });
