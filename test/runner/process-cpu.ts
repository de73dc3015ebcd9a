/** The CPU time of this process and its descendants. Without `/proc`, descendants are left out. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const TICK_MS = 10;

export function processTreeCpuMs(): number {
  if (!existsSync('/proc/self/stat')) {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }
  const processes = readdirSync('/proc').map(Number).filter(Number.isInteger).flatMap(readStat);
  const tree = processes.filter(({ pid }) => pid === process.pid);
  for (const { pid } of tree) tree.push(...processes.filter(({ parent }) => parent === pid));
  return tree.reduce((sum, { ticks }) => sum + ticks * TICK_MS, 0);
}

/** Empty if the process has just exited. The ticks include those of its exited children; see proc(5). */
function readStat(pid: number): { pid: number; parent: number; ticks: number }[] {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)!.split(' ').map(Number);
    return [{ pid, parent: fields[1]!, ticks: fields.slice(11, 15).reduce((sum, ticks) => sum + ticks) }];
  } catch {
    return [];
  }
}
