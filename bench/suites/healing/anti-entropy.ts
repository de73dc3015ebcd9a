/**
 * Measures anti-entropy on a replica that has diverged without hints. The node gets back an older copy of its data directory,
 * after writes with W = 3 that left no hints. Both shutdowns are graceful, so its Merkle trees match its data.
 */
import { cp, rename, rm } from 'node:fs/promises';
import { messageOf } from '../../../src/base/errors.ts';
import { connect, type RepairView } from '../../../src/client/index.ts';
import type { HealingBench } from './bench.ts';
import { between, growth, type Sample } from './monitor.ts';
import { HealingProgress } from './progress.ts';
import { type AntiEntropyResult, cpuResult } from './result.ts';

const HEAL_MS_MAX = 180_000;

export async function measureAntiEntropy(bench: HealingBench, differing: number): Promise<AntiEntropyResult> {
  const { monitor, settings, cluster, target, shell } = bench;
  const copy = `${target.data}-before`;
  await monitor.untilIdle();
  await target.stop(shell);
  await cp(target.data, copy, { recursive: true });
  await bench.startTarget();
  await monitor.untilIdle();
  await bench.write(differing, cluster.addresses, cluster.nodes.length);
  await monitor.untilIdle();
  const quiet = await monitor.quiet(settings.quietS);
  await target.stop(shell);
  await rm(target.data, { recursive: true });
  await rename(copy, target.data);
  await bench.startTarget();
  const start = await monitor.sample();
  const { length: others } = bench.others;
  const healing = new HealingProgress({ start, targetIndex: bench.targetIndex, others, differing });
  const isEqual = await monitor.until((sample) => healing.onSample(sample), HEAL_MS_MAX);
  const { first, last } = healing;
  const secondsTo = (sample: Sample) => (sample.atMs - start.atMs) / 1000;
  return {
    quiet,
    differing,
    equalAfterS: isEqual ? secondsTo(last) : null,
    firstExchangeAfterS: first === undefined ? null : secondsTo(first),
    keysMoved: growth(start, last, (state) => state.antiEntropy.keysMoved),
    bytesMoved: growth(start, last, (state) => state.antiEntropy.bytes),
    cpu: cpuResult(between(start.cpuUs, last.cpuUs), secondsTo(last), quiet.cores),
    ...(await verify(bench)),
  };
}

/** Runs a full repair of the target node. */
export async function verify(
  bench: HealingBench,
): Promise<Pick<AntiEntropyResult, 'slotsDifferingAfter' | 'problems'>> {
  const client = await connect(bench.cluster.addresses);
  try {
    const repair: RepairView = await client.repair(bench.target.name);
    return { slotsDifferingAfter: repair.slotsDiffering, problems: repair.problems };
  } catch (error) {
    return { slotsDifferingAfter: null, problems: [`the repair failed: ${messageOf(error)}`] };
  } finally {
    await client.close();
  }
}
