/** Reads CPU time and I/O from `/proc`, because a paused node returns no status and a killed one loses its counters. */
import { readdirSync, readFileSync } from 'node:fs';

/** USER_HZ is 100, whatever the kernel's own tick rate. */
const US_PER_TICK = 10_000;

/** From `/proc/PID/stat`. */
export interface CpuTicks {
  readonly own: number;
  /** The total of all reaped descendants. */
  readonly exitedChildren: number;
}

/** Undefined for a malformed line. */
export function parseStat(line: string): CpuTicks | undefined {
  // The second field is the program's name in parentheses, and may hold anything.
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
  const [user, system, childUser, childSystem] = fields.slice(11, 15).map(Number);
  if (user === undefined || system === undefined || childUser === undefined || childSystem === undefined)
    return undefined;
  const ticks = { own: user + system, exitedChildren: childUser + childSystem };
  return Number.isFinite(ticks.own + ticks.exitedChildren) ? ticks : undefined;
}

/** CPU time of one process so far, in microseconds; undefined where there is no `/proc`, or no such process. */
export function processCpuUs(pid: number): number | undefined {
  const ticks = read(pid);
  return ticks && ticks.own * US_PER_TICK;
}

/** The CPU time of these running nodes and of all children of this process that have exited, in microseconds. */
export function serverCpuUs(pids: readonly number[]): number | undefined {
  const self = read('self');
  if (self === undefined) return undefined;
  let sum = self.exitedChildren;
  for (const pid of pids) sum += read(pid)?.own ?? 0;
  return sum * US_PER_TICK;
}

/** In microseconds; undefined if a process is gone. Includes exited children, because Redis rewrites its log in them. */
export function processGroupCpuUs(pids: readonly number[]): number | undefined {
  let sum = 0;
  for (const pid of pids) {
    const ticks = read(pid);
    if (ticks === undefined) return undefined;
    sum += ticks.own + ticks.exitedChildren;
  }
  return sum * US_PER_TICK;
}

/**
 * As {@link processGroupCpuUs}, but to the microsecond where the kernel keeps scheduler statistics, for work that lasts
 * only a few ticks. It suits only processes whose threads do not exit, because a thread takes its statistics along.
 */
export function preciseGroupCpuUs(pids: readonly number[]): number | undefined {
  let sum = 0;
  for (const pid of pids) {
    const ticks = read(pid);
    if (ticks === undefined) return undefined;
    sum += (threadsCpuUs(pid) || ticks.own * US_PER_TICK) + ticks.exitedChildren * US_PER_TICK;
  }
  return sum;
}

/** The bytes written to files and sockets; undefined if the kernel does not count them. */
export function groupWrittenBytes(pids: readonly number[]): number | undefined {
  try {
    const countOf = (pid: number) =>
      Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))![1]);
    return pids.reduce((sum, pid) => sum + countOf(pid), 0);
  } catch {
    return undefined;
  }
}

/** 0 without scheduler statistics. The first field of `schedstat` is the time on a CPU, in nanoseconds. */
function threadsCpuUs(pid: number): number {
  try {
    const nsOf = (thread: string) =>
      Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10);
    return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nsOf(thread), 0) / 1000;
  } catch {
    return 0;
  }
}

function read(pid: number | 'self'): CpuTicks | undefined {
  try {
    return parseStat(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return undefined; // Not Linux, or the process has exited.
  }
}
