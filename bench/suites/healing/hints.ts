/** Measures hint replay to a node that was down. It shuts down gracefully, so that no Merkle tree rebuild adds to the CPU time. */
import { pause } from '../../../src/ports/pause.ts';
import type { HealingBench } from './bench.ts';
import { between, growth, type Sample } from './monitor.ts';
import { cpuResult, type HintsResult } from './result.ts';

const DRAIN_MS_MAX = 180_000;
/** Long enough for the peers to detect that the node is down. */
const DETECTION_MS = 2000;

export async function measureHints(bench: HealingBench, limitMs = DRAIN_MS_MAX): Promise<HintsResult> {
  const { monitor, settings, others, target, shell } = bench;
  await monitor.untilIdle();
  const quiet = await monitor.quiet(settings.quietS);
  await target.stop(shell);
  await pause(shell.clock, DETECTION_MS);
  const addresses = others.map(({ address }) => address);
  const writing = await monitor.measure(quiet, () => bench.write(settings.hints, addresses, 0));
  await monitor.untilLowCpu();
  const hints = hintsIn(await monitor.sample());
  const upAfterS = await bench.startTarget();
  const start = await monitor.sample();
  const isDrained = await monitor.until((sample) => hintsIn(sample) === 0, limitMs);
  const last = monitor.latest;
  const seconds = (last.atMs - start.atMs) / 1000;
  const hintsLeft = hintsIn(last);
  return {
    quiet,
    hints,
    writing,
    upAfterS,
    drainedAfterS: isDrained ? seconds : null,
    hintsLeft,
    hintsPerSecond: seconds === 0 ? 0 : (hintsIn(start) - hintsLeft) / seconds,
    cpu: cpuResult(between(start.cpuUs, last.cpuUs), seconds, quiet.cores),
    keysByAntiEntropy: growth(start, last, (state) => state.antiEntropy.keysMoved),
  };
}

function hintsIn(sample: Sample): number {
  return sample.states.reduce((sum, state) => sum + (state?.hints ?? 0), 0);
}
