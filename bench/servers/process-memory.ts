/** Reads a process's memory from `/proc`, because a node's status would miss a peak while the node is busy. */
import { readFileSync, writeFileSync } from 'node:fs';

/** `RssAnon` is what `--max-memory` limits, and `VmHWM` is the peak of `VmRSS`. */
export type MemoryField = 'RssAnon' | 'RssFile' | 'VmRSS' | 'VmHWM' | 'VmSize';

/** Undefined where there is no `/proc`, or no such process. */
export function processBytes(pid: number, field: MemoryField): number | undefined {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1');
    return Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)![1]) * 1024;
  } catch {
    return undefined;
  }
}

/** For reports. 0 if the process has ended, which its clients notice. */
export function processMib(pid: number, field: MemoryField): number {
  return (processBytes(pid, field) ?? 0) / 1024 / 1024;
}

/** Sets `VmHWM` to the current resident size. */
export function resetPeakMemory(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}
