/** Measures one situation at one size. Linux only. */

import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import type { Shell } from '../../harness/shell.ts';
import { processGroupCpuUs } from '../../servers/process-cpu.ts';
import { processMib, resetPeakMemory } from '../../servers/process-memory.ts';
import { type ProbeResult, startProbe } from './probe.ts';
import { openScene, type Situation } from './situation.ts';

const QUIET_MS = 200;
/** Of one core, per server. An idle node needs about a third of this. */
const QUIET_SHARE = 0.05;
const SETTLE_MS_MAX = 60_000;

export interface Servers {
  /** All clients use this one. */
  readonly address: Address;
  readonly pids: readonly number[];
}

export interface Measurement extends ProbeResult {
  readonly elapsedUs: number;
  /** Of all servers, including their cleanup after the reply. */
  readonly cpuUs: number;
  /** Of the largest server, without the pages of mapped files, which a memory limit does not count. */
  readonly peakMib: number;
}

/** @throws if the situation or its check fails. */
export async function measure(
  situation: Situation,
  name: string,
  size: number,
  { address, pids }: Servers,
  host: Host,
): Promise<Measurement> {
  const { clock } = host.shell;
  const step = await situation.prepare(await openScene(name, size, address, host));
  await settle(pids, host.shell);
  const stopProbe = await startProbe(address, host);
  pids.forEach(resetPeakMemory);
  // They only grow from here, so the peak is not understated.
  const filesMib = pids.map((pid) => processMib(pid, 'RssFile'));
  const [startMs, startCpuUs] = [clock.monotonicMs(), cpuUsOf(pids)];
  const check = await step();
  const elapsedUs = 1000 * (clock.monotonicMs() - startMs);
  const probed = await stopProbe();
  const cpuUs = (await settle(pids, host.shell)) - startCpuUs;
  const peakMib = Math.max(...pids.map((pid, i) => processMib(pid, 'VmHWM') - filesMib[i]!));
  await check();
  return { elapsedUs, cpuUs, peakMib, ...probed };
}

/** Waits until the servers are idle. @returns their CPU time when they became so. */
async function settle(pids: readonly number[], { clock }: Shell): Promise<number> {
  const quietUs = 1000 * QUIET_MS * QUIET_SHARE * pids.length;
  for (let waitedMs = 0; ; waitedMs += QUIET_MS) {
    const beforeUs = cpuUsOf(pids);
    await pause(clock, QUIET_MS);
    if (cpuUsOf(pids) - beforeUs <= quietUs || waitedMs >= SETTLE_MS_MAX) return beforeUs;
  }
}

/** In ticks of 10 ms, because the precise figure omits threads that have ended. */
function cpuUsOf(pids: readonly number[]): number {
  const cpuUs = processGroupCpuUs(pids);
  if (cpuUs === undefined) throw new Error('a server ended');
  return cpuUs;
}
