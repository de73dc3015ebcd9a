/** Measures how a killed node rebuilds its Merkle trees while it serves. */
import { processCpuUs } from '../../servers/process-cpu.ts';
import type { HealingBench } from './bench.ts';
import { between } from './monitor.ts';
import { cpuResult, type TreesResult } from './result.ts';

const BUILD_MS_MAX = 240_000;

export async function measureTrees(bench: HealingBench, limitMs = BUILD_MS_MAX): Promise<TreesResult> {
  const { monitor, settings, target, targetIndex, cluster } = bench;
  await monitor.untilIdle();
  const quiet = await monitor.quiet(settings.quietS);
  await target.kill();
  const upAfterS = await bench.startTarget();
  const startMs = monitor.nowMs();
  const upCpuUs = processCpuUs(target.pid);
  const isBuilt = await monitor.until(
    ({ states }) => states[targetIndex]?.antiEntropy.slotsUnbuilt === 0,
    limitMs,
  );
  const state = monitor.latest.states[targetIndex];
  const seconds = (monitor.nowMs() - startMs) / 1000;
  const quietCores = quiet.cores === null ? null : quiet.cores / cluster.nodes.length;
  return {
    quiet,
    upAfterS,
    upCpuUs: upCpuUs ?? null,
    builtAfterS: isBuilt ? seconds : null,
    recordsRead: state?.antiEntropy.recordsRead ?? 0,
    cpu: cpuResult(between(upCpuUs, processCpuUs(target.pid)), seconds, quietCores),
    treeBytes: state?.antiEntropy.treeBytes ?? 0,
    rssBytes: state?.rssBytes ?? 0,
  };
}
