/**
 * The memory limit of the container or service that this process runs in: the lowest limit of its cgroup and the
 * cgroups above it. `memory.high` counts too, because the kernel stalls a process that exceeds it.
 *
 * `process.constrainedMemory()` does not fit. It returns a soft limit if that is lower, such as Docker's
 * `--memory-reservation`, and in newer versions `ulimit -v`. It also misses the limit of a parent, such as a systemd slice.
 */
import { totalmem } from 'node:os';
import { readText } from './text-file.ts';

/** It has the lowest limit of the parents, whose own files a container cannot see. */
const V1_STATISTICS = 'memory.stat';

/** Undefined without a limit, or if the limit is above the machine's memory. Under lxcfs, the two are equal. */
export function containerMemoryLimit(read = readText, machineBytes = totalmem()): number | undefined {
  const limits = limitFiles(read('/proc/self/cgroup') ?? '').map((file) => limitIn(file, read(file)));
  // "No limit" is `max` in cgroup v2, and nearly 2^63 in v1.
  const lowest = Math.min(...limits.filter((limit) => limit > 0));
  return lowest <= machineBytes ? lowest : undefined;
}

/** The container's limit, less what `--memory-reserve` leaves to other processes in it. That is at most half. */
export function ownShareOfContainer(
  reserveBytes: number,
  containerBytes = containerMemoryLimit(),
): number | undefined {
  return containerBytes && Math.max(containerBytes - reserveBytes, Math.ceil(containerBytes / 2));
}

export function canReadCgroups(): boolean {
  return readText('/proc/self/cgroup') !== undefined;
}

export function machineMemory(): number {
  return totalmem();
}

/** The container's limit, or else the machine's memory. */
export function hostMemory(): number {
  return containerMemoryLimit() ?? totalmem();
}

function limitIn(file: string, text: string | undefined): number {
  return Number(
    file.endsWith(V1_STATISTICS) ? /^hierarchical_memory_limit (\d+)$/m.exec(text ?? '')?.[1] : text,
  );
}

/** Includes the root of the mount, which in a container is the container's own cgroup. */
function limitFiles(cgroups: string): string[] {
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(cgroups)?.[1];
  const path = v1 ?? /^0::(.*)$/m.exec(cgroups)?.[1];
  if (path === undefined) return [];
  const [mount, ...files] =
    v1 === undefined
      ? ['/sys/fs/cgroup', 'memory.max', 'memory.high']
      : ['/sys/fs/cgroup/memory', 'memory.limit_in_bytes', V1_STATISTICS];
  const names = path.split('/').filter((name) => name !== '');
  return Array.from({ length: names.length + 1 }, (_, depth) =>
    files.map((file) => [mount, ...names.slice(0, depth), file].join('/')),
  ).flat();
}
