import t from 'tap';
import { CutOver, type Verdict } from '../../../../cli/transfer/migration/follow/cut-over.ts';

const QUIET = { changed: [], isComplete: true, hasFailures: false, isPassRunning: false };
const ROUNDS = {
  quiet: QUIET,
  change: { ...QUIET, changed: [{ database: 0, name: 'k' }] },
  failure: { ...QUIET, hasFailures: true },
  pass: { ...QUIET, isComplete: false, isPassRunning: true },
  incomplete: { ...QUIET, isComplete: false },
};

/** The request comes at 0, the timeout is 10 s, and a round takes 10 ms. */
const CASES: Record<string, readonly (readonly [startedMs: number, keyof typeof ROUNDS, Verdict])[]> = {
  'the last writes are followed by a quiet second': [
    [0, 'change', 'wait'],
    [1000, 'quiet', 'wait'],
    [1010, 'quiet', 'done'],
  ],
  'a late first round does not shorten that second': [
    [3000, 'change', 'wait'],
    [3100, 'quiet', 'wait'],
    [4010, 'quiet', 'done'],
  ],
  'a later change asks for five seconds': [
    [0, 'quiet', 'wait'],
    [500, 'change', 'still changing'],
    [600, 'failure', 'wait'],
    [5500, 'quiet', 'wait'],
    [5510, 'quiet', 'done'],
  ],
  'changes that last end the run': [
    [0, 'quiet', 'wait'],
    [100, 'change', 'still changing'],
    [10_100, 'change', 'give up'],
  ],
  'failures that last end the run': [
    [0, 'failure', 'wait'],
    [9999, 'failure', 'wait'],
    [10_000, 'failure', 'give up'],
  ],
  'a comparison may outlast the timeout': [
    [0, 'failure', 'wait'],
    [20_000, 'pass', 'wait'],
    [30_000, 'incomplete', 'wait'],
    [30_100, 'quiet', 'wait'],
    [31_010, 'quiet', 'done'],
  ],
};

for (const [name, rounds] of Object.entries(CASES))
  t.test(name, async (t) => {
    const cutOver = new CutOver(0, 10_000);
    t.strictSame(
      rounds.map(([startedMs, kind]) => cutOver.onRound(ROUNDS[kind], startedMs, startedMs + 10)),
      rounds.map(([, , verdict]) => verdict),
    );
  });
