import t from 'tap';
import { parseState } from '../../bench/servers/node-state.js';
import { between, growth, type Sample } from '../../bench/suites/healing/monitor.js';
import { HealingProgress } from '../../bench/suites/healing/progress.js';
import { cpuResult } from '../../bench/suites/healing/result.js';

interface Round {
  readonly at: number;
  readonly peer: string;
  readonly slotsDiffering: number;
}

const NO_ROUND: Round = { at: 0, peer: '', slotsDiffering: 0 };

/** A sample with these numbers of transferred keys, and this latest round. */
function sampleOf(atMs: number, moved: readonly (number | undefined)[], lastRound = NO_ROUND): Sample {
  const states = moved.map((keysSent) =>
    keysSent === undefined ? undefined : parseState({ antiEntropy: { totals: { keysSent }, lastRound } }),
  );
  return { atMs, cpuUs: atMs * 10, states };
}

const moved = (state: { antiEntropy: { keysMoved: number } }) => state.antiEntropy.keysMoved;

t.test('growth is summed over the nodes, and a restarted node counts from zero', async (t) => {
  const before = sampleOf(0, [5, 10, undefined]);
  t.equal(growth(before, sampleOf(1, [7, 10, 3]), moved), 2 + 0 + 3);
  t.equal(growth(before, sampleOf(1, [7, 4, undefined]), moved), 2 + 4);
});

t.test('convergence needs enough transfers, and then a clean round with every peer', async (t) => {
  const progress = new HealingProgress({
    start: sampleOf(0, [0, 0, 0]),
    targetIndex: 2,
    others: 2,
    differing: 10,
  });
  const clean = (at: number, peer: string): Round => ({ at, peer, slotsDiffering: 0 });
  const steps: [done: boolean, sample: Sample][] = [
    [false, sampleOf(1, [0, 0, 0], clean(1, 'n1'))],
    [false, sampleOf(2, [4, 0, 0], { at: 2, peer: 'n2', slotsDiffering: 3 })],
    [false, sampleOf(3, [4, 8, 0], { at: 2, peer: 'n2', slotsDiffering: 3 })],
    [false, sampleOf(4, [4, 8, 0], clean(4, 'n2'))],
    [false, sampleOf(5, [4, 8, 0], clean(5, 'n2'))],
    [true, sampleOf(6, [4, 8, 0], clean(6, 'n1'))],
  ];
  for (const [done, sample] of steps) t.equal(progress.onSample(sample), done, `at ${sample.atMs}`);
  t.strictSame([progress.first?.atMs, progress.last.atMs], [2, 3]);
});

t.test('a node without any transfer has not converged', async (t) => {
  const start = sampleOf(0, [0, 0]);
  const progress = new HealingProgress({ start, targetIndex: 1, others: 1, differing: 1 });
  t.notOk(progress.onSample(sampleOf(1, [0, 0], { at: 1, peer: 'n1', slotsDiffering: 0 })));
  t.equal(progress.first, undefined);
});

t.test('idle CPU use is subtracted', async (t) => {
  t.strictSame(cpuResult(5_000_000, 4, 0.25), {
    seconds: 4,
    grossUs: 5_000_000,
    quietUs: 1_000_000,
    netUs: 4_000_000,
  });
  t.equal(cpuResult(undefined, 4, 0.25), null);
  t.equal(cpuResult(5, 4, null), null);
  t.equal(between(2, 5), 3);
  t.equal(between(undefined, 5), undefined);
});
